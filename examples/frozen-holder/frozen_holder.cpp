// SPDX-License-Identifier: Apache-2.0
//
// Holder a is frozen with three steps still in its worker's mailbox. Holder b
// takes the lease, which fences a. When a is thawed, a down message ends its
// worker, and none of the three steps runs there.
#include "leasehold/leasehold.hpp"

#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <iostream>

using namespace leasehold;
using namespace std::chrono_literals;

namespace {

// README.md shows this function.
caf::behavior do_steps(caf::event_based_actor* self, const assignment& job) {
  self->attach_functor([name = job.tok.holder_id()](const caf::error& why) {
    if (why)
      std::cout << name << " is down: " << to_string(code_of(why)) << '\n';
  });
  for (auto n = std::stoi(job.found.state.value_or("0")); n < 6;)
    post(self, ++n).send(caf::actor{self});
  return {[=](int step) {
    std::cout << job.tok.holder_id() << ": step " << step << '\n';
    if (step == 6)
      return finish(self, job, completed());
    checkpoint(self, job, std::to_string(step)).await([](confirmation) {});
  }};
}

void run_once(const char* url, lease_options holder, worker_factory work) {
  holder.ttl = 3s;
  holder.margin = 500ms;
  lease_system sys;
  runner_options options;
  options.afresh = true; // The run after a success starts at step 1.
  options.lease = *open_lease(sys, url, holder);
  options.work = std::move(work);
  caf::scoped_actor self{sys};
  post(self, run_work{.work_id = "report", .wait = true})
    .request(*spawn_runner(sys, options), caf::infinite)
    .receive([&](run_result) { std::cout << holder.holder_id << " is done\n"; },
             [](const caf::error&) { /* the worker has printed the reason */ });
}

void holder_a(const char* url) {
  lease_options holder;
  holder.holder_id = "a";
  // SIGSTOP stands in for a paused virtual machine, or for heavy swapping.
  auto freeze_after_step_3 = [checkpoints = 0](const event_view& x) mutable {
    if (x.kind == event_kind::checkpoint && ++checkpoints == 3)
      std::raise(SIGSTOP);
  };
  holder.observer = stream_events_to({freeze_after_step_3});
  run_once(url, holder, worker_from(do_steps));
}

void holder_b(const char* url, pid_t a) {
  lease_options holder;
  holder.holder_id = "b";
  auto work = worker_from([a](caf::event_based_actor* self, assignment job) {
    std::cout << "b has the lease, and a is fenced\na is thawed\n";
    kill(a, SIGCONT);
    waitpid(a, nullptr, 0); // Keeps the output of a and b in a fixed order.
    return do_steps(self, job);
  });
  run_once(url, holder, work);
}

} // namespace

int main(int argc, char** argv) try {
  const auto* url = argc > 1 ? argv[1] : "sqlite:leases.db";
  std::cout << std::unitbuf;
  // An actor system has threads, so fork before there is one.
  auto a = fork();
  if (a == 0) {
    holder_a(url);
    return 0;
  }
  auto status = 0;
  if (a < 0 || waitpid(a, &status, WUNTRACED) < 0 || !WIFSTOPPED(status))
    return 1; // Holder a has failed, or had too few steps left to freeze.
  std::cout << "a is frozen\n";
  holder_b(url, a);

} catch (const std::exception& e) {

  std::cerr << e.what() << '\n';
  return 1;
}
