// SPDX-License-Identifier: Apache-2.0
// docs/guides/locks.md: one process at a time, and no progress to hand
// over.
#include "leasehold/lock.hpp"

#include <cstdio>
#include <mutex>

using namespace leasehold;

int main(int argc, char** argv) try {
  lock_manager locks{argc > 1 ? argv[1] : "sqlite:leases.db",
                     {.expiration = std::chrono::seconds{30}},
                     backend::schema_policy::apply};
  named_lock nightly{locks, "nightly"};
  std::unique_lock held{nightly, std::chrono::seconds{10}};
  if (!held)
    return 75; // somebody else has it
  for (int step = 0; step < 100; ++step)
    if (!nightly.locked())
      return 79; // lost: perhaps somebody else has it now
  std::puts("nightly ran alone");

} catch (const std::exception& why) {

  std::fprintf(stderr, "%s\n", why.what());
  return 1;
}
