// SPDX-License-Identifier: Apache-2.0
// `released_steps WORK TOTAL` runs worker_from_steps once for WORK in
// LEASEHOLD_STORE, and prints each step that it does. It exits with 0 after a
// success, and with 3 if the work was done before.
#include "leasehold/leasehold.hpp"

#include <iostream>

using namespace leasehold;

int main(int argc, char** argv) {
  if (argc != 3)
    return 64;
  auto step = [](const assignment&, std::size_t n) { std::cout << n << '\n'; };
  lease_system sys;
  auto lease = open_lease(sys, {});
  if (!lease) {
    std::cerr << render(lease.error()) << '\n';
    return 69;
  }
  runner_options options;
  options.lease = *lease;
  options.work = worker_from_steps(std::stoul(argv[2]), step);
  auto runner = spawn_runner(sys, options);
  int code = 0;
  caf::scoped_actor self{sys};
  post(self, run_work{.work_id = argv[1], .once = true})
    .request(*runner, caf::infinite)
    .receive([](const run_result&) {},
             [&](const caf::error& why) {
               std::cerr << render(why) << '\n';
               code = matches(why, ec::not_due) ? 3 : 1;
             });
  return code;
}
