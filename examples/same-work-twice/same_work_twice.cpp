// SPDX-License-Identifier: Apache-2.0
//
// Two holders want the same unit of work. While one has the lease, the other is
// refused. A holder that stalls is replaced, and its late write is fenced.
#include "leasehold/blocking.hpp"

#include <iostream>

using namespace leasehold::blocking;
using namespace std::chrono_literals;
using leasehold::exit_mode;

int main(int argc, char** argv) try {
  const auto* url = argc > 1 ? argv[1] : "sqlite:leases.db";
  client ann{
    url,
    {.holder_id = "ann", .schema = leasehold::backend::schema_policy::apply}};
  client bob{url, {.holder_id = "bob"}};
  client slow{url, {.holder_id = "slow", .ttl = 2s}};

  auto first = ann.acquire("invoices").value();
  std::cout << "ann holds the lease\n";
  auto refused = bob.acquire("invoices");
  std::cout << "bob tries too: " << to_string(refused.why().code) << '\n';
  first.release(exit_mode::finished).value();
  std::cout << "ann releases it\n";

  // After stop_renewal, the client neither renews nor watches the lease. A
  // client that watched it would refuse the late write before the store could.
  auto stalled = slow.acquire("invoices").value();
  stalled.stop_renewal();
  std::cout << "slow holds the lease, and stalls\n";
  auto second = bob.acquire("invoices", {.wait = true}).value();
  std::cout << "bob takes over: " << second.found().holder_id << "'s lease "
            << to_string(second.found().exit) << '\n';
  second.checkpoint("written by bob").value();

  // The store compares fencing tokens, and bob's token is newer.
  auto late = stalled.checkpoint("written by slow");
  std::cout << "slow wakes up and writes: " << to_string(late.why().code)
            << '\n';
  std::cout << "the checkpoint is: " << second.read().value().state.value_or("")
            << '\n';
  second.release(exit_mode::finished).value();

} catch (const std::exception& e) {

  std::cerr << e.what() << '\n';
  return 1;
}
