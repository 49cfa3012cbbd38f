// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend/snapshot_reader.hpp"
#include "leasehold/caf_extensions/inbox.hpp"

#include "support/fleet_world.hpp"
#include "support/observer.hpp"

#include <boost/test/unit_test.hpp>

namespace snapshot_reader_test {

using namespace leasehold;
using namespace std::chrono_literals;

/// Counts the requests that list the fleet's records, and can hold their
/// replies back.
struct fixture : test::fleet_world {
  fixture() {
    store = caf::actor_cast<backend_actor>(internal::inbox::make(
      sys, [this, real = caf::actor_cast<caf::strong_actor_ptr>(store)](
             internal::inbox&, internal::envelope& x, internal::executor*) {
        auto* list = internal::content_as<list_request>(x.content);
        if (list != nullptr
            && list->query.prefix.starts_with(internal::reserved_prefix)) {
          ++looks;
          if (std::exchange(holds_next, false)) {
            held_reply = data.list(list->query);
            held = std::move(x);
            return;
          }
        }
        internal::deliver(real, std::move(x));
      }));
  }

  ~fixture() override {
    end_all();
  }

  void add_pool(const std::string& name) {
    next.work_ids = {name};
    join(name);
  }

  void hold_a_look() {
    holds_next = true;
    BOOST_TEST_REQUIRE(run_until([this] { return !holds_next; }));
    run();
  }

  void answer_it() {
    internal::answer_once(held, nullptr, caf::make_message(held_reply),
                          nullptr);
    run();
  }

  int looks_in(duration time) {
    looks = 0;
    advance(time);
    return looks;
  }

  int looks = 0;
  bool holds_next = false;
  internal::envelope held;
  backend::listing held_reply;
};

BOOST_FIXTURE_TEST_SUITE(snapshot_reader_suite, fixture)

BOOST_AUTO_TEST_CASE(pools_that_start_apart_share_one_look_a_second) {
  for (int i = 0; i < 20; ++i) {
    add_pool(std::to_string(i));
    advance(130ms);
  }
  BOOST_TEST(looks_in(10s) == 10);
  fleet::pause(admin, {""}).value();
  advance(1s);
  BOOST_TEST(std::ranges::count(heard->wishes, '+') == 20);
}

BOOST_AUTO_TEST_CASE(runners_share_one_look_a_second) {
  for (int i = 0; i < 20; ++i) {
    call<run_result>(runner_of("r"), run_work{std::to_string(i)});
    advance(130ms);
  }
  BOOST_TEST(starts == 20);
  BOOST_TEST(looks_in(10s) == 10);
}

BOOST_AUTO_TEST_CASE(a_grant_is_not_judged_by_a_look_that_began_before_it) {
  add_pool("other");
  hold_a_look();
  fleet::pause(admin, {"w"}).value();
  auto out = call<run_result>(runner_of("r"), run_work{"w"});
  BOOST_TEST(row_of("w").has_value());
  answer_it();
  BOOST_TEST(matches(out->failed, ec::paused));
  BOOST_TEST(starts == 1);
}

BOOST_AUTO_TEST_CASE(a_lost_look_of_a_pool_that_has_ended_stops_no_other) {
  add_pool("first");
  hold_a_look();
  add_pool("second");
  crash("first");
  advance(7s);
  BOOST_TEST(starts == 2);
  fleet::pause(admin, {""}).value();
  advance(1s);
  answer_it();
  advance(1s);
  BOOST_TEST(heard->wishes == "+pause");
}

BOOST_AUTO_TEST_CASE(a_busy_scheduler_does_not_move_the_end_of_a_look) {
  auto reader = fleet::snapshot_reader_for(sys, store, 5s);
  holds_next = true;
  auto took = duration::max();
  spawn_fn([&](caf::event_based_actor* me) {
    post(me, internal::look_request{})
      .request(reader->actor, caf::infinite)
      .then([&](const internal::look_reply& x) {
        took = x.got->ended - x.got->began;
      });
  });
  advance(1s);
  internal::answer_once(held, nullptr, caf::make_message(held_reply), nullptr);
  set_time(sys.clock().now() + 3s);
  run();
  BOOST_TEST((took == 1s));
}

BOOST_AUTO_TEST_CASE(one_pool_of_a_process_deletes_a_lapsed_member) {
  for (auto* name : {"1", "2", "3", "4"})
    add_pool(name);
  crash("1");
  auto deletions = 0;
  script->filter = [&](const backend::operation& op) {
    deletions += op.kind == backend::op_kind::forget ? 1 : 0;
    return backend::outcome{};
  };
  advance(15s);
  script->filter = nullptr;
  BOOST_TEST(deletions == 1);
}

BOOST_AUTO_TEST_CASE(pools_share_one_copy_of_the_view) {
  struct noting : test::observer {
    void hear(const event_view& x) override {
      if (x.kind == event_kind::fleet_view)
        views.push_back(x.view);
    }

    std::vector<const fleet::view*> views;
  };

  auto noted = std::make_shared<noting>();
  next.fleet.observer = noted;
  add_pool("x");
  add_pool("y");
  advance(5s);
  noted->views.clear();
  advance(1s);
  BOOST_TEST_REQUIRE(noted->views.size() == 2u);
  BOOST_TEST(noted->views[0] == noted->views[1]);
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace snapshot_reader_test
