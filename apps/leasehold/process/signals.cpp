// SPDX-License-Identifier: Apache-2.0
#include "leasehold/process/signals.hpp"

#include "leasehold/process/descriptor.hpp"

#include <fcntl.h>
#include <sys/epoll.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstring>
#include <system_error>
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
  for (auto number = SIGRTMIN; number <= SIGRTMAX; ++number)
    result.push_back(number);
  return result;
}

sigset_t signal_set(const std::vector<int>& signals) noexcept {
  sigset_t result;
  sigemptyset(&result);
  for (auto number : signals)
    sigaddset(&result, number);
  return result;
}

process::descriptor open_signalfd(const sigset_t& signals) noexcept {
  return process::above_stdio(
    process::descriptor{signalfd(-1, &signals, SFD_CLOEXEC | SFD_NONBLOCK)});
}

std::string signal_name(int number) {
  auto* name = sigabbrev_np(number);
  return name != nullptr ? name : "RTMIN+" + std::to_string(number - SIGRTMIN);
}

void ignore_failed_writes() {
  std::signal(SIGPIPE, SIG_IGN);
  std::signal(SIGXFSZ, SIG_IGN);
}

bool is_signal_ignored(int number) {
  struct sigaction action {};

  sigaction(number, nullptr, &action);
  return action.sa_handler == SIG_IGN;
}

void obey_signals_as_init() {
  if (getpid() != 1)
    return;
  for (auto number : {SIGTERM, SIGINT, SIGQUIT, SIGHUP})
    if (!is_signal_ignored(number))
      std::signal(number, [](int caught) { _exit(128 + caught); });
}

signal_loop::signal_loop(const std::vector<int>& signals,
                         std::function<void(int)> on_signal) {
  auto set = signal_set(signals);
  signals_ = open_signalfd(set);
  auto on_readable = [this, on_signal = std::move(on_signal)](auto) {
    signalfd_siginfo info{};
    if (read(signals_.get(), &info, sizeof(info)) <= 0)
      return;
    origin_ = info.ssi_code;
    on_signal(static_cast<int>(info.ssi_signo));
  };
  if (signals_)
    watch_ = loop_.add(signals_.get(), EPOLLIN, std::move(on_readable));
  if (!watch_)
    throw std::system_error(errno, std::generic_category(), "signalfd");
  sigaddset(&set, SIGCHLD);
  pthread_sigmask(SIG_BLOCK, &set, nullptr);
  ignore_failed_writes();
}

hangup_watch::hangup_watch()
  : is_watched_(!is_signal_ignored(SIGHUP) && has_terminal()) {
  // nop
}

bool hangup_watch::is_gone() const {
  for (auto attempts = 0; is_watched_ && attempts < 10; ++attempts) {
    if (!has_terminal())
      return true;
    std::this_thread::sleep_for(50ms);
  }
  return false;
}

} // namespace leasehold::app
