// SPDX-License-Identifier: Apache-2.0
#include "leasehold/process/interrupt_witness.hpp"

#include "leasehold/process/guard/descendants.hpp"

#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <csignal>

namespace leasehold::process {

interrupt_witness::interrupt_witness() noexcept {
  auto ends = make_line();
  if (!ends)
    return;
  line_ = std::move(ends->read);
  pid_ = ::_Fork();
  if (pid_ != 0)
    return;
  // The supervisor's thread blocks all signals, so an INT stays pending here.
  ::prctl(PR_SET_NAME, "lease-ctrl-c");
  ::dup2(ends->write.get(), STDIN_FILENO);
  close_from(STDIN_FILENO + 1);
  char byte = 0;
  ::recv(STDIN_FILENO, &byte, 1, 0);
  sigset_t pending;
  if (::sigpending(&pending) == 0 && ::sigismember(&pending, SIGINT) == 1)
    ::send(STDIN_FILENO, &byte, 1, 0);
  ::_exit(0);
}

void interrupt_witness::join(pid_t group) const noexcept {
  ::setpgid(pid_, group);
}

bool interrupt_witness::end() noexcept {
  char byte = 0;
  // It is alive as long as its end of the line is open, and may be suspended.
  if (::send(line_.get(), &byte, 1, MSG_NOSIGNAL) == 1)
    ::kill(pid_, SIGCONT);
  return ::recv(line_.get(), &byte, 1, 0) == 1;
}

} // namespace leasehold::process
