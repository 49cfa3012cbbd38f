// SPDX-License-Identifier: Apache-2.0
//
// Counts to 100 under a lease, without actors. Kill it and start it again: it
// goes on where it was.
#include "leasehold/blocking.hpp"

#include <cstdio>

using namespace leasehold::blocking;

int main(int argc, char** argv) try {
  client leases{argc > 1 ? argv[1] : "sqlite:leases.db",
                {.holder_id = "node-a",
                 .schema = leasehold::backend::schema_policy::apply}};
  auto got = leases.run("eu", [](work_context& job) {
    auto done = std::stoi(job.found().state.value_or("0"));
    while (done < 100) {
      if (job.stop_requested())
        return stopped();
      ++done; // one step of the work
      if (auto stored = job.checkpoint(std::to_string(done)); !stored.ok())
        return failed(render(stored.why()));
    }
    return retired();
  });
  if (got.matches(leasehold::ec::lease_held))
    std::puts("eu runs elsewhere");
  else // value() throws if something went wrong
    std::printf("eu is %s\n", to_string(got.value().exit).c_str());

} catch (const std::exception& why) {

  std::fprintf(stderr, "%s\n", why.what());
  return 1;
}
