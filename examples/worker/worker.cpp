// SPDX-License-Identifier: Apache-2.0
//
// Counts to 100 in an actor that stores each step, as one run of one unit.
#include "leasehold/leasehold.hpp"

#include <cstdio>

using namespace leasehold;

namespace {

// docs/guides/embed.md shows this function.
auto count_to_100(caf::event_based_actor* self, assignment job) {
  post(self, std::stoi(job.found.state.value_or("0"))).send(caf::actor{self});
  return caf::behavior{[=](int done) {
    if (done == 100)
      return finish(self, job, retired());
    checkpoint(self, job, std::to_string(++done)).then([=](confirmation) {
      post(self, done).send(caf::actor{self});
    });
  }};
}

} // namespace

int main(int argc, char** argv) try {
  lease_system sys;
  runner_options options;
  options.lease
    = *open_lease(sys, argc > 1 ? argv[1] : "sqlite:leases.db", "node-a");
  options.work = worker_from(count_to_100);
  auto runner = *spawn_runner(sys, options);
  caf::error failure;
  caf::scoped_actor self{sys};
  post(self, run_work{"eu"})
    .request(runner, caf::infinite)
    .receive(
      [](const run_result& x) {
        std::printf("eu is %s\n", to_string(x.exit).c_str());
      },
      [&](const caf::error& why) { failure = why; });
  caf::anon_send_exit(runner, caf::exit_reason::user_shutdown);
  if (failure)
    throw std::runtime_error{render(failure)};

} catch (const std::exception& why) {

  std::fprintf(stderr, "%s\n", why.what());
  return 1;
}
