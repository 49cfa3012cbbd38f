// SPDX-License-Identifier: Apache-2.0
#include "leasehold/startup/startup.hpp"

#include "leasehold/exit_code.hpp"
#include "leasehold/process/shortage.hpp"
#include "leasehold/process/signals.hpp"
#include "leasehold/text/output.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <exception>
#include <system_error>

namespace leasehold::app {

namespace {

// Opens /dev/null for each closed standard stream, because a file or socket
// that got its number would receive that stream's data. Input is opened for
// writing and output for reading, so that using them still fails: discarded
// output must not count as a success.
void open_standard_streams() {
  constexpr int modes[] = {O_WRONLY, O_RDONLY, O_RDWR};
  for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; ++fd)
    if (fcntl(fd, F_GETFD) < 0 && open("/dev/null", modes[fd]) != fd)
      std::_Exit(exit_code::bug);
}

std::terminate_handler default_terminate = nullptr;

/// Reports an uncaught exception and exits. A `catch` in main() would unwind
/// the stack, and an actor system that got only some of its threads hangs in
/// its destructor.
void end_for_exception() {
  try {
    if (auto thrown = std::current_exception())
      std::rethrow_exception(thrown);
  } catch (const std::bad_alloc&) {
    fail_at_once(exit_code::shortage, process::explain_shortage(ENOMEM));
  } catch (const std::system_error& x) {
    // A system error usually means that this machine lacks something, such as
    // folders, threads or descriptors.
    std::string text = x.what();
    auto code = exit_code_of(x);
    if (code == exit_code::shortage || ::gettid() == ::getpid())
      fail_at_once(code, text.substr(0, text.rfind(x.code().message()))
                           + process::explain_shortage(x.code().value()));
  } catch (const std::exception& x) {
    if (::gettid() == ::getpid())
      fail_at_once(exit_code::bug, x.what());
  } catch (...) {
    // The default handler below prints the type of the exception.
  }
  default_terminate();
}

} // namespace

void run_and_exit(const std::function<int()>& command) {
  obey_signals_as_init();
  open_standard_streams();
  // If the reader of our output goes away, as with `| head`, end silently.
  std::signal(SIGPIPE, SIG_DFL);
  // A write beyond `ulimit -f` then fails with an error, instead of killing the
  // process.
  std::signal(SIGXFSZ, SIG_IGN);
  default_terminate = std::set_terminate(end_for_exception);
  // The exit handlers are skipped. They would clean up libraries that a thread
  // may still be using to connect to an unresponsive server.
  try {
    end_process(finish_output(command()));
  } catch (const command_failed& x) {
    end_process(finish_output(x.exit_code));
  }
}

} // namespace leasehold::app
