// SPDX-License-Identifier: Apache-2.0
#include "leasehold/run/foreground.hpp"

#include "leasehold/process/file_id.hpp"
#include "leasehold/process/signals.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>

namespace leasehold::app {

namespace {

bool is_pipe(int fd) {
  return S_ISFIFO(process::status_of(fd).st_mode);
}

bool is_gone(pid_t group) {
  return kill(-group, 0) != 0 && errno == ESRCH;
}

} // namespace

foreground::foreground()
  : terminal_(process::above_stdio(
    process::descriptor{open("/dev/tty", O_RDWR | O_CLOEXEC | O_NOCTTY)})) {
  has_modes_ = terminal_ && tcgetattr(terminal_.get(), &modes_) == 0;
}

int foreground::for_child() const {
  // Only the controlling terminal answers tcgetpgrp.
  auto alone = tcgetpgrp(STDIN_FILENO) == getpgrp() && !is_pipe(STDOUT_FILENO)
               && !is_pipe(STDERR_FILENO);
  return terminal_ && alone ? terminal_.get() : -1;
}

bool foreground::ended(bool by_itself) noexcept {
  auto had_it = is_child_foreground();
  if (had_it) {
    take_back();
    if (!by_itself && has_modes_)
      tcsetattr(terminal_.get(), TCSADRAIN, &modes_);
  }
  group_ = 0;
  return had_it;
}

void foreground::follow_child(int number) {
  auto group = group_.load();
  if (group == 0 || !terminal_)
    return;
  auto needs_terminal = number == SIGTTIN || number == SIGTTOU;
  if (needs_terminal && is_foreground()) {
    tcsetpgrp(terminal_.get(), group);
    kill(-group, SIGCONT);
  } else if (needs_terminal || number == SIGTSTP || is_child_foreground()) {
    // Any other stop is meant for the child alone, not for our job.
    suspend(needs_terminal ? number : SIGTSTP);
  }
}

void foreground::suspend(int number) {
  auto group = group_.load();
  take_back();
  auto one = signal_set({number});
  std::signal(number, SIG_DFL);
  // To the whole process group, as the terminal would have sent it. The kernel
  // ignores it in an orphaned group.
  kill(0, number);
  pthread_sigmask(SIG_UNBLOCK, &one, nullptr);
  pthread_sigmask(SIG_BLOCK, &one, nullptr);
  if (group == 0)
    return;
  if (is_foreground())
    tcsetpgrp(terminal_.get(), group);
  kill(-group, SIGCONT);
}

bool foreground::is_foreground() const noexcept {
  return terminal_ && tcgetpgrp(terminal_.get()) == getpgrp();
}

// A group that is gone leaves a terminal without a foreground.
bool foreground::is_child_foreground() const noexcept {
  auto group = group_.load();
  if (!terminal_ || group == 0)
    return false;
  auto front = tcgetpgrp(terminal_.get());
  return front == group || front == 0 || (front > 0 && is_gone(front));
}

void foreground::take_back() noexcept {
  if (is_child_foreground())
    tcsetpgrp(terminal_.get(), getpgrp());
}

} // namespace leasehold::app
