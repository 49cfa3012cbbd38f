// SPDX-License-Identifier: Apache-2.0
//
// A migration that each tenant needs once. One tenant fails in the first pass.
// The second pass resumes it at the failed step, and skips the others.
#include "leasehold/blocking.hpp"

#include <array>
#include <iostream>

using namespace leasehold::blocking;

namespace {

constexpr std::array steps{"add column", "fill column", "add index"};

work_result migrate(work_context& job, bool disk_is_full) {
  auto next = std::stoul(job.found().state.value_or("0"));
  while (next < steps.size()) {
    if (job.stop_requested())
      return stopped();
    if (disk_is_full && next == 1)
      return failed("the disk is full");
    std::cout << ' ' << steps[next++] << ';';
    if (auto stored = job.checkpoint(std::to_string(next)); !stored.ok())
      return failed(render(stored.why()));
  }
  return completed();
}

} // namespace

int main(int argc, char** argv) try {
  client leases{argc > 1 ? argv[1] : "sqlite:leases.db",
                {.holder_id = "migrator",
                 .schema = leasehold::backend::schema_policy::apply}};
  for (auto pass : {1, 2}) {
    std::cout << "pass " << pass << '\n';
    for (std::string tenant : {"acme", "globex", "initech"}) {
      std::cout << "  " << tenant << ':';
      // The version is part of the work ID, so the next migration starts anew.
      auto work = [&](work_context& job) {
        return migrate(job, pass == 1 && tenant == "globex");
      };
      auto got = leases.run("migrate-v2/" + tenant, work, {.once = true});
      if (got.matches(leasehold::ec::work_failed))
        std::cout << " failed: " << got.why().detail << '\n';
      else if (got.matches(leasehold::ec::not_due))
        std::cout << " done already\n";
      else
        std::cout << ' ' << to_string(got.value().exit) << '\n';
    }
  }

} catch (const std::exception& e) {

  std::cerr << e.what() << '\n';
  return 1;
}
