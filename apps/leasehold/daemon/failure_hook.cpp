// SPDX-License-Identifier: Apache-2.0
#include "leasehold/daemon/failure_hook.hpp"

#include "leasehold/child_worker/child_environment.hpp"
#include "leasehold/child_worker/child_worker.hpp"

#include <deque>
#include <mutex>

namespace leasehold::app {

namespace {

/// Queues and runs the `on-failure` commands of one pool. Thread-safe.
class alert_queue : public std::enable_shared_from_this<alert_queue> {
public:
  struct alert {
    std::shared_ptr<const config::pool> settings;
    token tok;
    run_note last;
    std::optional<fleet::schedule> times;
    bool lacks_directory = false;
    bool lacks_file = false;
  };

  alert_queue(const pool_context& context, std::atomic<std::size_t>& busy)
    : context_(context), busy_(busy) {
    // nop
  }

  void add(alert x) {
    ++busy_;
    {
      std::lock_guard guard{mtx_};
      waiting_.push_back(std::move(x));
    }
    start_waiting();
  }

private:
  static constexpr std::size_t most_at_once = 4;

  void start(const alert& x) {
    auto spec = spec_of(*x.settings, x.settings->on_failure, x.tok.work_id());
    add_failure_variables(spec, x.tok, x.last, x.times);
    spec.label += " on-failure";
    spec.stop_command.clear();
    spec.stop_before = spec.kill_before = std::chrono::milliseconds{100};
    if (x.lacks_directory)
      spec.directory = "/";
    if (x.lacks_file && spec.output == process::output_mode::file)
      spec.output = process::output_mode::prefix;
    spec.set_time_limit(on_failure_limit);
    process::child_events events;
    events.on_exit
      = std::bind_front(&alert_queue::on_exit, shared_from_this(), x);
    context_.children.start(std::move(spec), std::move(events));
  }

  void on_exit(alert x, const process::child_exit& how) {
    // Whatever made the unit fail, such as a missing mount, may also keep this
    // command from starting. Try again without the working directory or the
    // output file.
    if (how.how == process::child_exit::kind::not_started
        && !std::exchange(how.step == process::start_step::directory
                            ? x.lacks_directory
                            : x.lacks_file,
                          true))
      return start(x);
    if (auto got = result_of(how, {}); got.code != ec::none)
      context_.log.write(log_level::error, "on_failure_failed",
                         {{"pool", x.settings->name},
                          {"work", x.tok.work_id()},
                          {"detail", got.detail}});
    --running_;
    start_waiting();
    --busy_;
    context_.has_updates();
  }

  /// Starts waiting commands up to the limit. When the process is stopping, all
  /// start at once, so that none is dropped or delays the stop.
  void start_waiting() {
    std::unique_lock lock{mtx_};
    while (!waiting_.empty()
           && (running_ < most_at_once || context_.is_stopping)) {
      auto next = std::move(waiting_.front());
      waiting_.pop_front();
      ++running_;
      lock.unlock();
      start(next);
      lock.lock();
    }
  }

  const pool_context& context_;
  std::atomic<std::size_t>& busy_;
  std::mutex mtx_;
  std::deque<alert> waiting_;
  std::atomic<std::size_t> running_{0};
};

} // namespace

event_reader failure_hook(const pool_context& context, live_settings_ptr live,
                          std::atomic<std::size_t>& busy) {
  return [queue = std::make_shared<alert_queue>(context, busy),
          live = std::move(live)](const event_view& x) {
    auto settings = x.kind == event_kind::slot_gave_up ? live->get() : nullptr;
    if (settings && !settings->on_failure.empty())
      queue->add({settings, x.tok, *x.note, live->schedule()});
  };
}

} // namespace leasehold::app
