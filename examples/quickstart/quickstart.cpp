// SPDX-License-Identifier: Apache-2.0
//
// quickstart URL HOLDER: a lease actor, a pool of two units, and a worker.
// Kill it and start it again: it goes on where it was.
#include "leasehold/leasehold.hpp"

#include <cstdio>

using namespace leasehold;

void count_to_3(caf::event_based_actor* self, const assignment& job) {
  auto done = std::stoi(job.found.state.value_or("0"));
  if (done >= 3)
    return finish(self, job, retired());
  std::printf("%s: step %d\n", job.tok.work_id().c_str(), ++done);
  finish(self, job, succeeded(std::to_string(done)));
}

int main(int argc, char** argv) {
  lease_system sys;
  lease_options holder{.holder_id = argc > 2 ? argv[2] : ""};
  auto me = open_lease(sys, argc > 1 ? argv[1] : "", holder);
  return pool_main(sys, me, {"eu", "us"}, worker_from(count_to_3));
}
