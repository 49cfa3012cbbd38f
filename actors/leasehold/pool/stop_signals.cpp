// SPDX-License-Identifier: Apache-2.0
#include "leasehold/pool/stop_signals.hpp"

#include "leasehold/slot/finishing.hpp"
#include "leasehold/support/immovable.hpp"

#include <linux/futex.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <climits>
#include <csignal>
#include <memory>
#include <mutex>
#include <utility>

namespace leasehold::internal {

namespace {

std::atomic<unsigned> signals_caught{0};

/// Incremented to wake the waiting threads. It is used as a futex, because a
/// signal handler may not call atomic::notify_all.
std::atomic<unsigned> signal_futex{0};

void wake_signal_waiters() {
  auto saved = errno;
  ++signal_futex;
  syscall(SYS_futex, &signal_futex, FUTEX_WAKE_PRIVATE, INT_MAX);
  errno = saved;
}

void count_signal(int) {
  ++signals_caught;
  wake_signal_waiters();
}

void replace_handlers(void (*from)(int), void (*to)(int)) {
  for (auto number : {SIGTERM, SIGINT, SIGQUIT}) {
    struct sigaction action {};

    if (sigaction(number, nullptr, &action) != 0 || action.sa_handler != from)
      continue;
    action.sa_handler = to;
    action.sa_flags = SA_RESTART;
    sigaction(number, &action, nullptr);
  }
}

/// The signal handlers are installed while any object of this class lives.
class signal_claim : immovable {
public:
  signal_claim() {
    std::lock_guard guard{mtx_};
    ++count_;
    replace_handlers(SIG_DFL, count_signal);
  }

  ~signal_claim() {
    std::lock_guard guard{mtx_};
    if (--count_ == 0)
      replace_handlers(count_signal, SIG_DFL);
  }

private:
  static inline std::mutex mtx_;
  static inline int count_ = 0;
};

} // namespace

stop_signals::stop_signals(std::function<bool()> on_signal) {
  auto wait
    = [fn = std::move(on_signal)](const std::stop_token& stop, unsigned seen,
                                  std::unique_ptr<signal_claim>) {
        for (auto bell = signal_futex.load(); !stop.stop_requested();
             bell = signal_futex.load()) {
          auto caught = signals_caught.load();
          if (std::exchange(seen, caught) != caught && !fn())
            return;
          syscall(SYS_futex, &signal_futex, FUTEX_WAIT_PRIVATE, bell, nullptr);
        }
      };
  auto seen = signals_caught.load();
  thread_ = std::jthread{wait, seen, std::make_unique<signal_claim>()};
}

stop_signals::~stop_signals() {
  thread_.request_stop();
  wake_signal_waiters();
}

std::function<bool()> stop_in_steps(caf::actor_system& sys,
                                    std::function<void(stop_mode)> stop) {
  return [&sys, stop = std::move(stop),
          first = std::optional<caf::actor_clock::time_point>{}]() mutable {
    auto now = sys.clock().now();
    // A terminal and a wrapper script may each pass on the same signal, so a
    // repeat within a second does not count.
    auto is_second = first && now - *first >= std::chrono::seconds{1};
    first = first.value_or(now);
    stop(is_second ? stop_mode::now : stop_mode::stop);
    return !is_second;
  };
}

worker_factory stopped_by(std::stop_token stop, worker_factory work,
                          std::optional<duration> finish) {
  if (!work)
    return nullptr;
  return [stop = std::move(stop), finish,
          work = std::move(work)](caf::actor_system& sys, assignment job) {
    const finish_rule rule{finish, job.control->spec.get(), job.found};
    auto pass_on = [control = job.control, tok = job.tok, rule] {
      if (!rule.lets_go_on(tok))
        control->request_stop(release_reason::stop);
    };
    job.hold->attach_functor(
      [until_then = std::make_shared<std::stop_callback<decltype(pass_on)>>(
         stop, pass_on)] {});
    return work(sys, std::move(job));
  };
}

} // namespace leasehold::internal
