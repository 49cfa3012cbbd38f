// SPDX-License-Identifier: Apache-2.0
//
// Ends the process some time after TERM. A host such as Python cannot do that
// itself, since its handlers do not run during a long call into C.
#include "calls.hpp"

#include <unistd.h>

#include <atomic>
#include <csignal>
#include <ctime>

namespace {

std::atomic<void (*)(int)> hosts_handler{nullptr};
std::atomic<std::int64_t> microseconds_to_live{0};

void on_term(int number, siginfo_t* info, void*) {
  if (info->si_code == SI_TIMER) {
    std::signal(number, SIG_DFL);
    std::raise(number);
    // The kernel drops the signal for process 1.
    ::_exit(128 + number);
  }
  auto saved = errno;
  sigevent event{};
  event.sigev_notify = SIGEV_SIGNAL;
  event.sigev_signo = number;
  auto left = microseconds_to_live.load();
  const itimerspec when{{}, {left / 1'000'000, left % 1'000'000 * 1000}};
  if (timer_t timer{}; ::timer_create(CLOCK_MONOTONIC, &event, &timer) == 0)
    ::timer_settime(timer, 0, &when, nullptr);
  errno = saved;
  hosts_handler.load()(number);
}

} // namespace

int leasehold_die_after_term(double seconds) {
  using namespace leasehold;
  return c::guarded([&] {
    microseconds_to_live = c::seconds("seconds", seconds, duration{1}).count();
    struct sigaction action {};
    ::sigaction(SIGTERM, nullptr, &action);
    if (action.sa_sigaction == on_term)
      return;
    if (action.sa_handler == SIG_DFL || action.sa_handler == SIG_IGN
        || (action.sa_flags & SA_SIGINFO) != 0)
      c::refuse("SIGTERM has no plain handler; set one first");
    hosts_handler = action.sa_handler;
    action.sa_sigaction = on_term;
    action.sa_flags |= SA_SIGINFO | SA_NODEFER;
    ::sigaction(SIGTERM, &action, nullptr);
  });
}
