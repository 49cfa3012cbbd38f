// SPDX-License-Identifier: Apache-2.0
#include "leasehold/caf_extensions/virtual_time.hpp"

#include "support/lease_world.hpp"

#include <boost/test/unit_test.hpp>

#include <chrono>
#include <thread>

namespace virtual_time_test {

BOOST_FIXTURE_TEST_SUITE(virtual_time_suite, leasehold::test::lease_world)

// Such an actor would use the test scheduler's queue without a lock.
BOOST_AUTO_TEST_CASE(no_actor_has_a_thread_of_its_own) {
  // CAF joins and counts an ended actor's thread in the background.
  auto limit = std::chrono::steady_clock::now() + std::chrono::seconds{30};
  while (sys.detached_actors() > 0 && std::chrono::steady_clock::now() < limit)
    std::this_thread::yield();
  BOOST_TEST(sys.detached_actors() == 0u);
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace virtual_time_test
