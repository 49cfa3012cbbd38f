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

constexpr int last_step = 6;

// Puts all steps into its mailbox at once. It never looks at its lease.
caf::behavior do_steps(caf::event_based_actor* self, const assignment& job,
                       const caf::actor& freezer) {
  for (auto n = std::stoi(job.found.state.value_or("0")); n < last_step;)
    post(self, ++n).send(caf::actor{self});
  return {[=](int step) {
    std::cout << job.tok.holder_id() << ": step " << step << '\n';
    checkpoint(self, job, std::to_string(step)).await([=](confirmation) {
      if (step == last_step)
        finish(self, job, retired());
      else if (step == 3 && freezer)
        post(self, step).request(freezer, caf::infinite).await([] {});
    });
  }};
}

// Stands in for a long pause: of a virtual machine, or for swapping.
caf::behavior freeze_process() {
  return {[](int) { std::raise(SIGSTOP); }};
}

void run_once(caf::actor_system& sys, const char* url, const char* holder,
              worker_factory work) {
  lease_options who;
  who.holder_id = holder;
  who.ttl = 3s;
  who.margin = 500ms;
  runner_options options;
  options.lease = *open_lease(sys, url, who);
  options.work = std::move(work);
  caf::scoped_actor self{sys};
  post(self, run_work{.work_id = "report", .wait = true})
    .request(*spawn_runner(sys, options), caf::infinite)
    .receive([&](run_result) { std::cout << holder << " is done\n"; },
             [](const caf::error&) { /* the down message has said why */ });
}

void holder_a(const char* url) {
  lease_system sys;
  auto work = worker_from([&sys](caf::event_based_actor* self, assignment job) {
    self->attach_functor([](const caf::error& why) {
      std::cout << "a: the worker is down: " << to_string(code_of(why)) << '\n';
    });
    return do_steps(self, job, sys.spawn(freeze_process));
  });
  run_once(sys, url, "a", work);
}

void holder_b(const char* url, pid_t a) {
  lease_system sys;
  auto work = worker_from([a](caf::event_based_actor* self, assignment job) {
    std::cout << "b has the lease, and a is fenced\na is thawed\n";
    kill(a, SIGCONT);
    waitpid(a, nullptr, 0); // Only so that the lines of both keep their order.
    return do_steps(self, job, nullptr);
  });
  run_once(sys, url, "b", work);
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
    return 1; // It has printed its error, or found no steps left.
  std::cout << "a is frozen\n";
  holder_b(url, a);

} catch (const std::exception& e) {

  std::cerr << e.what() << '\n';
  return 1;
}
