// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend_actor.hpp"
#include "leasehold/blocking.hpp"
#include "leasehold/fleet_actor.hpp"

#include <boost/test/unit_test.hpp>

#include <future>
#include <thread>

namespace fleet_calls_test {

using namespace leasehold;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_SUITE(fleet_calls_suite)

BOOST_AUTO_TEST_CASE(clients_find_a_holder_and_hand_its_work_over) {
  backend::store_source source{"memory:"};
  blocking::client a{source, {.holder_id = "a", .contact = "host:1"}};
  blocking::client b{source, {.holder_id = "b", .contact = "host:2"}};
  std::promise<void> began;
  std::promise<release_reason> told;
  auto serve = [&](std::stop_token stop, blocking::client* who) {
    auto work = [&](blocking::work_context& job) {
      if (who == &a)
        began.set_value();
      job.wait_for(1h);
      if (who == &a)
        told.set_value(job.stop_reason());
      return blocking::succeeded();
    };
    (void)who->run_pool({"w"}, work, {.stop = stop, .fleet = {.poll = 50ms}});
  };
  std::jthread first{serve, &a};
  began.get_future().wait();
  BOOST_TEST(b.find_holder("w").value().contact == "host:1");
  std::jthread second{serve, &b};
  BOOST_TEST(b.hand_over({{"w"}}).value().units.at(0).from == "a");
  BOOST_TEST((told.get_future().get() == release_reason::handover));
  std::stop_source enough;
  auto changed = [&](const fleet::holder_info& x) {
    if (x.contact == "host:2")
      enough.request_stop();
  };
  BOOST_TEST(a.watch_holder("w", changed, enough.get_token()).ok());
}

BOOST_AUTO_TEST_CASE(a_pause_by_message_applies_to_blocking_runs) {
  backend::store_source source{"memory:"};
  blocking::client leases{source, {.holder_id = "a"}};
  auto nightly = [&] {
    return leases.run("w", [](auto&) { return blocking::succeeded(); },
                      {.at_most_every = 20h});
  };
  internal::config_base<caf::id_block::leasehold> cfg;
  caf::actor_system sys{cfg};
  auto admin = *spawn_fleet(sys, spawn_backend(sys, source.open()));
  caf::scoped_actor self{sys};
  post(self, fleet::pause_request{"w", "ann"})
    .request(admin, caf::infinite)
    .receive([](const fleet::pause_report&) {},
             [](const caf::error& err) { BOOST_ERROR(render(err)); });
  BOOST_TEST(leases.read_view().value().wishes.at(0).by == "ann");
  BOOST_TEST(nightly().matches(ec::paused));
  leases.resume({"w"}).value();
  BOOST_TEST(nightly().ok());
  BOOST_TEST(nightly().matches(ec::not_due));
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace fleet_calls_test
