// SPDX-License-Identifier: Apache-2.0
#include "leasehold/process/signals.hpp"

#include "leasehold/process/descriptor.hpp"

#include <fcntl.h>

#include <chrono>
#include <csignal>
#include <cstring>
#include <thread>

namespace leasehold::app {

namespace {

using namespace std::chrono_literals;

bool has_terminal() {
  return static_cast<bool>(
    process::descriptor{open("/dev/tty", O_RDWR | O_NOCTTY | O_CLOEXEC)});
}

} // namespace

std::vector<int> deadly_signals() {
  std::vector<int> result{SIGALRM, SIGVTALRM, SIGPROF, SIGIO,
                          SIGPWR,  SIGSTKFLT, SIGXCPU};
  // The first two are for our own use.
  for (auto number = SIGRTMIN + 2; number <= SIGRTMAX; ++number)
    result.push_back(number);
  return result;
}

std::string signal_name(int number) {
  auto* name = sigabbrev_np(number);
  return name != nullptr ? name : "RTMIN+" + std::to_string(number - SIGRTMIN);
}

void ignore_failed_writes() {
  std::signal(SIGPIPE, SIG_IGN);
  std::signal(SIGXFSZ, SIG_IGN);
}

hangup_watch::hangup_watch() {
  struct sigaction action {};

  sigaction(SIGHUP, nullptr, &action);
  is_watched_ = action.sa_handler != SIG_IGN && has_terminal();
}

bool hangup_watch::is_gone() const {
  for (auto looks = 0; is_watched_ && looks < 10; ++looks) {
    if (!has_terminal())
      return true;
    std::this_thread::sleep_for(50ms);
  }
  return false;
}

} // namespace leasehold::app
