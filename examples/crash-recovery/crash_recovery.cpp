// SPDX-License-Identifier: Apache-2.0
//
// A process is killed in the middle of its work. Once its lease has lapsed, the
// successor reads the exit `expired` and continues from the last checkpoint.
#include "leasehold/blocking.hpp"

#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <iostream>
#include <system_error>

using namespace leasehold::blocking;
using namespace std::chrono_literals;

namespace {

void send_invoices(const char* url, const std::string& name, bool crashes) {
  client leases{url,
                {.holder_id = name,
                 .ttl = crashes ? 2s : 30s, // how long a crash goes unnoticed
                 .schema = leasehold::backend::schema_policy::apply}};
  auto work = [&](work_context& job) {
    auto done = std::stoi(job.found().state.value_or("0"));
    std::cout << name << " finds exit " << to_string(job.found().exit)
              << " and " << done << " invoices done\n";
    while (done < 5) {
      std::cout << name << " sends invoice " << ++done << '\n';
      // No checkpoint follows this step, so the successor repeats it.
      if (crashes && done == 3)
        std::raise(SIGKILL);
      if (auto stored = job.checkpoint(std::to_string(done)); !stored.ok())
        return failed(render(stored.why()));
    }
    return completed(""); // clears the checkpoint: the next run starts anew
  };
  leases.run("invoices", work, {.wait = true}).value();
}

} // namespace

int main(int argc, char** argv) try {
  const auto* url = argc > 1 ? argv[1] : "sqlite:leases.db";
  std::cout << std::unitbuf; // a killed process flushes nothing
  // A client has threads, so fork before there is one.
  auto child = fork();
  if (child == 0) {
    send_invoices(url, "child", true);
    return 0;
  }
  auto status = 0;
  if (child < 0 || waitpid(child, &status, 0) < 0)
    throw std::system_error{errno, std::generic_category(), "child process"};
  if (!WIFSIGNALED(status))
    return WEXITSTATUS(status); // the child has printed its error
  std::cout << "child is killed by signal " << WTERMSIG(status) << '\n';
  send_invoices(url, "parent", false);

} catch (const std::exception& e) {

  std::cerr << e.what() << '\n';
  return 1;
}
