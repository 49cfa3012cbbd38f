// SPDX-License-Identifier: Apache-2.0
//
// Work that outlasts a stop keeps its lease, also after its owner has ended.
#include "leasehold/caf_extensions/relay.hpp"
#include "leasehold/test_kit.hpp"
#include "leasehold/unit/reporter.hpp"

#include "support/printing.hpp"

#include <boost/test/unit_test.hpp>

namespace stuck_work_test {

using namespace leasehold;
using namespace std::chrono_literals;

struct fixture {
  fixture() {
    kit.lease()->attach_functor([ended = has_lease_ended] { *ended = true; });
  }

  /// Starts the work in a pool, a runner or a leader, and returns that.
  caf::actor start_in(const std::string& way, duration limit = {}) {
    auto fill = [this, &way](auto options) {
      options.lease = kit.lease();
      options.work = [this](caf::actor_system&, const assignment& own) {
        slot = own.slot;
        place = own.info.place;
        return caf::actor_cast<caf::actor>(worker);
      };
      if (way == "singleton")
        options.work = reachable(options.work);
      return options;
    };
    auto start = [this](auto owner, auto call) {
      post_anon(kit.track(owner), std::move(call));
      kit.run_until([this] { return static_cast<bool>(slot); });
      return caf::actor_cast<caf::actor>(owner);
    };
    if (way == "leader")
      return start(*spawn_leader(kit.sys, fill(leader_options{})), elect{"w"});
    if (way == "runner") {
      auto options = fill(runner_options{});
      options.time_limit = limit;
      return start(*spawn_runner(kit.sys, options), run_work{"w"});
    }
    auto options = fill(pool_options{});
    options.work_ids = {"w"};
    options.failures.time_limit = limit;
    options.fleet.semaphore = "gate";
    options.fleet.places = 1;
    return start(*spawn_pool(kit.sys, options), run_pool{});
  }

  /// Ends the owner and then the LEASE, as an application does.
  void shut_down(const caf::actor& owner) {
    auto has_ended = std::make_shared<bool>(false);
    owner->attach_functor([has_ended] { *has_ended = true; });
    caf::anon_send_exit(owner, caf::exit_reason::user_shutdown);
    BOOST_TEST_REQUIRE(kit.run_until([&] { return *has_ended; }, 20s));
    caf::anon_send_exit(kit.lease(), caf::exit_reason::user_shutdown);
  }

  void complete() {
    internal::post_as(worker, std::exchange(slot, nullptr), completed("all"));
    internal::inbox::close(worker);
    kit.advance(1s);
  }

  fleet::unit_report report(const std::string& id = "w") {
    list_request request;
    request.query = {.work_id = id, .with_details = true, .with_history = true};
    auto got = kit.ask<backend::listing>(kit.store(), request).value();
    if (got.rows.empty())
      return {};
    const fleet::view nobody{};
    return internal::unit_reporter{nobody}.judge(got.rows.front(), got.now_us);
  }

  test_kit<> kit;
  /// An inbox serves as a stuck worker, because no message ends it.
  caf::strong_actor_ptr worker
    = internal::inbox::make(kit.sys, [](auto&&...) {});
  slot_actor slot;
  token place;
  std::shared_ptr<bool> has_lease_ended = std::make_shared<bool>(false);
};

BOOST_AUTO_TEST_SUITE(stuck_work_suite)

// contract 136, 562
BOOST_AUTO_TEST_CASE(stuck_work_keeps_its_lease_and_its_result_counts) {
  for (const std::string way : {"pool", "runner", "leader", "singleton"}) {
    BOOST_TEST_INFO_SCOPE(way);
    fixture x;
    auto owner = x.start_in(way);
    BOOST_TEST(to_string(x.report().condition) == "running");
    x.shut_down(owner);
    x.kit.advance(1h);
    BOOST_TEST(x.report().holder_id == "a");
    BOOST_TEST(x.report().is_stuck());
    BOOST_TEST(to_string(x.report().condition) == "late");
    if (way == "pool")
      BOOST_TEST(x.report(x.place.work_id()).holder_id == "a");
    BOOST_TEST(!*x.has_lease_ended);
    x.complete();
    BOOST_TEST(to_string(x.report().runs.at(0).ending) == "succeeded");
    BOOST_TEST(!x.report().is_stuck());
    BOOST_TEST((x.kit.state("w") == "all"));
    if (way == "pool")
      BOOST_TEST(x.report(x.place.work_id()).holder_id == "");
    BOOST_TEST(*x.has_lease_ended);
  }
}

// contract 136
BOOST_AUTO_TEST_CASE(a_limit_ends_the_renewals_of_work_that_is_stuck_already) {
  for (const std::string way : {"pool", "runner"}) {
    BOOST_TEST_INFO_SCOPE(way);
    fixture x;
    x.shut_down(x.start_in(way, 10min));
    x.kit.advance(9min);
    BOOST_TEST(x.report().holder_id == "a");
    x.kit.advance(2min);
    BOOST_TEST(x.report().holder_id == "");
    BOOST_TEST(to_string(x.report().runs.at(0).ending) == "failed");
    BOOST_TEST(*x.has_lease_ended);
    x.complete();
  }
}

// contract 562
BOOST_FIXTURE_TEST_CASE(a_loss_ends_the_wait_for_stuck_work, fixture) {
  shut_down(start_in("pool"));
  kit.advance(1min);
  kit.lose("w");
  kit.advance(1min);
  BOOST_TEST(*has_lease_ended);
  complete();
  BOOST_TEST(!kit.state("w"));
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace stuck_work_test
