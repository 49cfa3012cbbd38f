// SPDX-License-Identifier: Apache-2.0
//
// With `managed = false` nothing renews a lease in the background. Work that
// renews it after each step keeps it only while it makes progress: if a step
// hangs, the lease lapses, and no renewal brings it back.
#include "leasehold/blocking.hpp"

#include <iostream>
#include <thread>

using namespace leasehold::blocking;
using namespace std::chrono_literals;
using leasehold::exit_mode;

int main(int argc, char** argv) try {
  const auto* url = argc > 1 ? argv[1] : "sqlite:leases.db";
  std::cout << std::boolalpha;

  // The ttl must be well above the time of the longest step.
  client steady{url,
                {.holder_id = "steady",
                 .ttl = 60s,
                 .schema = leasehold::backend::schema_policy::apply}};
  auto lease = steady.acquire("export", {.managed = false}).value();
  for (auto step : {1, 2, 3}) {
    lease.renew().value(); // extends the lease to one ttl from now
    std::cout << "step " << step << " renewed; held: " << lease.held() << '\n';
  }
  lease.release(exit_mode::finished).value();

  // This ttl is too short for the step that follows.
  client hasty{url, {.holder_id = "hasty", .ttl = 2s}};
  lease = hasty.acquire("export", {.managed = false}).value();
  std::this_thread::sleep_for(2100ms);
  // `held` reads a clock, and need not ask the store.
  std::cout << "a step outlasts the ttl; held: " << lease.held() << '\n';
  auto late = lease.renew();
  std::cout << "renewing now: " << to_string(late.why().code) << '\n';

  // To go on, a holder has to acquire the lease again.
  lease = steady.acquire("export", {.wait = true}).value();
  std::cout << "the next holder finds exit " << to_string(lease.found().exit)
            << '\n';
  lease.release(exit_mode::finished).value();

} catch (const std::exception& e) {

  std::cerr << e.what() << '\n';
  return 1;
}
