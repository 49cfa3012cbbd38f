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

// A file or a socket that got the number of a closed standard stream would
// receive what is meant for that stream. Opened the wrong way round, input and
// output still fail as closed ones do: data that go nowhere are no success.
void open_standard_streams() {
  constexpr int modes[] = {O_WRONLY, O_RDONLY, O_RDWR};
  for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; ++fd)
    if (fcntl(fd, F_GETFD) < 0 && open("/dev/null", modes[fd]) != fd)
      std::_Exit(exit_code::bug);
}

std::terminate_handler default_terminate = nullptr;

/// Takes the place of a `catch` in main(), which would unwind the stack: an
/// actor system that got only some of its threads hangs in its destructor.
void end_for_exception() {
  try {
    if (auto thrown = std::current_exception())
      std::rethrow_exception(thrown);
  } catch (const std::bad_alloc&) {
    fail_at_once(exit_code::shortage, process::explain_shortage(ENOMEM));
  } catch (const std::system_error& x) {
    // This machine lacks something: folders, threads, descriptors.
    std::string text = x.what();
    auto code = exit_code_of(x);
    if (code == exit_code::shortage || ::gettid() == ::getpid())
      fail_at_once(code, text.substr(0, text.rfind(x.code().message()))
                           + process::explain_shortage(x.code().value()));
  } catch (const std::exception& x) {
    if (::gettid() == ::getpid())
      fail_at_once(exit_code::bug, x.what());
  } catch (...) {
    // The default names its type.
  }
  default_terminate();
}

} // namespace

void prepare_process() {
  obey_signals_as_init();
  open_standard_streams();
  // A reader that went away (| head) ends the output, not with a message.
  std::signal(SIGPIPE, SIG_DFL);
  // What "ulimit -f" refuses is an error of write().
  std::signal(SIGXFSZ, SIG_IGN);
  default_terminate = std::set_terminate(end_for_exception);
}

void run_and_exit(const std::function<int()>& command) {
  // A thread may still be connecting to a server that does not answer, with
  // libraries that exit() would clean up under it.
  try {
    std::_Exit(finish_output(command()));
  } catch (const command_failed& x) {
    std::_Exit(finish_output(x.exit_code));
  }
}

} // namespace leasehold::app
