// SPDX-License-Identifier: Apache-2.0
//
// Sends 100 invoices once a day, without actors. Kill it and start it again: it
// goes on where it was.
#include "leasehold/blocking.hpp"

#include <cstdio>

using namespace leasehold::blocking;

int main(int argc, char** argv) try {
  client leases{argc > 1 ? argv[1] : "sqlite:leases.db",
                {.holder_id = "node-a",
                 .schema = leasehold::backend::schema_policy::apply}};
  auto send_invoices = [](work_context& job) {
    auto done = std::stoi(job.found().state.value_or("0"));
    while (done < 100) {
      if (job.stop_requested())
        return stopped();
      ++done; // one invoice
      if (auto stored = job.checkpoint(std::to_string(done)); !stored.ok())
        return failed(render(stored.why()));
    }
    return completed();
  };
  auto got = leases.run("invoices", send_invoices, {.every = "day"});
  if (!got.matches(leasehold::ec::not_due))
    got.value(); // throws if something went wrong
  std::puts("today's invoices are sent");

} catch (const std::exception& why) {

  std::fprintf(stderr, "%s\n", why.what());
  return 1;
}
