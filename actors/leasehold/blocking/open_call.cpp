// SPDX-License-Identifier: Apache-2.0
#include "leasehold/blocking/open_call.hpp"

#include "leasehold/blocking/host.hpp"

#include <poll.h>

#include <cerrno>
#include <csignal>

namespace leasehold::blocking {

namespace {

/// Sleeps, and returns whether this thread has handled SIGINT or SIGTERM
/// meanwhile. It needs no handler of its own, because it blocks all other
/// signals during the sleep and checks for EINTR.
bool sleep_detects_stop_signal(std::chrono::nanoseconds pause) {
  sigset_t own;
  sigset_t mask;
  ::pthread_sigmask(SIG_BLOCK, nullptr, &own);
  ::sigfillset(&mask);
  for (auto number : {SIGINT, SIGTERM})
    if (::sigismember(&own, number) == 0)
      ::sigdelset(&mask, number);
  timespec time{pause.count() / std::nano::den, pause.count() % std::nano::den};
  return ::ppoll(nullptr, 0, &time, &mask) < 0 && errno == EINTR;
}

class releases_call : public open_call {
public:
  explicit releases_call(host& owner)
    : owner_(owner),
      over_(owner.send(leasehold::internal::await_releases{}, answered_)) {
    // nop
  }

  std::optional<answer> wait_for(duration limit) override {
    auto is_early = owner_.system().clock().now() < began_ + signal_echo;
    if (over_.wait_for(is_early ? limit : duration::zero())
        == std::future_status::ready)
      return prior{};
    if (is_early || !sleep_detects_stop_signal(limit))
      return std::nullopt;
    give_up();
    return cancelled("a signal has ended the wait for releases");
  }

  std::stop_token answered() const override {
    return answered_.get_token();
  }

  void give_up() override {
    owner_.send(leasehold::internal::await_releases{.gives_up = true});
  }

private:
  host& owner_;
  std::stop_source answered_;
  const host::later over_;
  const caf::actor_clock::time_point began_ = owner_.system().clock().now();
};

} // namespace

open_call_ptr open_call::for_releases(host& owner) {
  return std::make_shared<releases_call>(owner);
}

open_call_ptr open_call::for_releases(client& owner) {
  return for_releases(*owner.impl_);
}

open_call_ptr open_call::for_close(client& owner) {
  owner.impl_->begin_end();
  return for_releases(owner);
}

bool open_call::wait_for_all(const std::vector<open_call_ptr>& calls) {
  auto goes_on = true;
  for (auto& x : calls)
    if (goes_on)
      goes_on = x->wait().ok();
    else
      x->give_up();
  return goes_on;
}

open_call::answer open_call::wait() {
  for (;;)
    if (auto got = wait_for(step))
      return std::move(*got);
}

} // namespace leasehold::blocking
