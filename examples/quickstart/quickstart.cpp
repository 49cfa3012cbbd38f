// SPDX-License-Identifier: Apache-2.0
//
// quickstart URL HOLDER: a lease actor, a pool of two units, and a worker.
// Kill it and start it again: it goes on where it was.
#include "leasehold/leasehold.hpp"

#include <cstdio>

using namespace leasehold;

void step(const assignment& job, std::size_t n) {
  std::printf("%s: step %zu\n", job.tok.work_id().c_str(), n + 1);
}

int main(int argc, char** argv) {
  lease_system sys;
  lease_options holder{.holder_id = argc > 2 ? argv[2] : ""};
  auto me = open_lease(sys, argc > 1 ? argv[1] : "", holder);
  auto work = worker_from_steps(3, step, retired());
  return pool_main(sys, me, {"eu", "us"}, work);
}
