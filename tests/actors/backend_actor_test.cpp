// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend/router.hpp"
#include "leasehold/backend/store_requests.hpp"
#include "leasehold/backend_actor.hpp"

#include "support/lease_world.hpp"

#include <boost/test/unit_test.hpp>

namespace backend_actor_test {

using namespace leasehold;
using namespace std::chrono_literals;

struct fixture : test::lease_world {
  using script_ptr = std::shared_ptr<test::store_script>;

  backend_actor session(const script_ptr& log) {
    return spawn<internal::backend_serializer>(
      std::make_unique<test::scripted_store>(data.share(), log));
  }

  store_request claim(std::string work_id, actor_time not_after = 0) {
    return {{backend::operation::acquire(std::move(work_id), "a", 30s)},
            not_after};
  }

  actor_time in(caf::actor_clock::duration_type x) {
    auto when = base::now() + x;
    return std::chrono::nanoseconds{when.time_since_epoch()}.count();
  }

  /// A client that sends one request and counts the good outcomes.
  void send(const backend_actor& to, store_request request) {
    spawn_fn([this, to, request](caf::event_based_actor* me) {
      post(me, request)
        .request(to, 1min)
        .then(
          [this](const store_reply& reply) {
            for (auto& got : reply.outcomes) {
              ++answers;
              granted += got.ok() ? 1 : 0;
              last = got;
            }
          },
          [this](const caf::error&) { ++failures; });
      return caf::behavior{[](int) {}};
    });
  }

  int answers = 0;
  int granted = 0;
  int failures = 0;
  backend::outcome last;
};

/// An actor that handles a message of another machine.
struct far_call {
  struct place {
    int number;

    int node() const {
      return number;
    }

    const place* operator->() const {
      return this;
    }

    bool operator!() const {
      return false;
    }
  };

  place system() const {
    return {1};
  }

  place current_sender() const {
    return {2};
  }

  std::chrono::steady_clock clock() const {
    return {};
  }
};

/// A store that breaks its promise not to throw.
struct throwing_store : backend::store {
  std::vector<backend::outcome>
  execute(std::span<const backend::operation>) override {
    throw std::runtime_error("driver bug: password=hunter2");
  }

  backend::listing list(const backend::list_query&) override {
    throw std::runtime_error("no memory");
  }

  backend::sweep_result sweep(const backend::sweep_query&) override {
    throw std::runtime_error("no memory");
  }

  std::unique_ptr<backend::listener> listen(backend::on_freed) override {
    throw std::runtime_error("no thread");
  }
};

BOOST_FIXTURE_TEST_SUITE(backend_actor_suite, fixture)

BOOST_AUTO_TEST_CASE(what_has_queued_up_shares_one_call) {
  auto aut = session(script);
  run();
  for (int i = 0; i < 50; ++i)
    send(aut, claim("w" + std::to_string(i)));
  run();
  BOOST_TEST(granted == 50);
  BOOST_TEST(script->calls == 1);
}

BOOST_AUTO_TEST_CASE(does_not_start_what_is_already_too_late) {
  auto aut = session(script);
  send(aut, claim("w", in(5s)));
  set_time(base::now() + 6s);
  run();
  BOOST_TEST(answers == 1);
  BOOST_TEST((last.code == ec::deadline_exceeded));
  BOOST_TEST(!row_of("w").has_value());
}

// contract 56
BOOST_AUTO_TEST_CASE(a_checkpoint_that_is_too_late_stores_nothing) {
  auto aut = session(script);
  send(aut, claim("w"));
  run();
  auto tok
    = internal::token_access::make("w", "a", last.number, last.expires_us);
  send(aut, {{backend::operation::checkpoint(tok, 30s, "in time")}, in(5s)});
  run();
  BOOST_TEST(last.ok());
  auto before = row_of("w").value();
  send(aut, {{backend::operation::checkpoint(tok, 30s, "too late")}, in(5s)});
  set_time(base::now() + 6s);
  run();
  BOOST_TEST((last.code == ec::deadline_exceeded));
  BOOST_TEST((row_of("w") == before));
}

// contract 22: a claim that came too late is given back.
BOOST_AUTO_TEST_CASE(gives_back_a_grant_that_came_too_late) {
  auto aut = session(script);
  script->during = [this] { set_time(base::now() + 6s); };
  send(aut, claim("w", in(5s)));
  run();
  BOOST_TEST((last.code == ec::deadline_exceeded));
  BOOST_TEST(!row_of("w"));
}

BOOST_AUTO_TEST_CASE(a_limit_may_be_a_duration) {
  auto aut = session(script);
  send(aut, claim("w", within(5s)));
  run();
  BOOST_TEST(last.ok());
  script->during = [this] { set_time(base::now() + 6s); };
  send(aut, claim("x", within(5s)));
  run();
  BOOST_TEST((last.code == ec::deadline_exceeded));
}

BOOST_AUTO_TEST_CASE(a_point_on_the_clock_of_another_machine_is_no_limit) {
  auto aut = session(script);
  advance(1s);
  send(aut, claim("w", 1));
  run();
  BOOST_TEST((last.code == ec::deadline_exceeded));
  far_call far;
  BOOST_TEST(internal::limit_here(&far, 1) == 0);
  // To there, earlier versions get one that is far away for them.
  BOOST_TEST(within(5s) > in(24h * 365 * 100));
}

BOOST_AUTO_TEST_CASE(a_late_grant_that_is_given_back_leaves_what_it_found) {
  auto aut = session(script);
  send(aut, claim("w"));
  run();
  auto tok
    = internal::token_access::make("w", "a", last.number, last.expires_us);
  send(aut, {{backend::operation::release(tok, exit_mode::retired)}, 0});
  run();
  script->during = [this] { set_time(base::now() + 6s); };
  send(aut, claim("w", in(5s)));
  run();
  BOOST_TEST((last.code == ec::deadline_exceeded));
  BOOST_TEST((row_of("w")->exit == exit_mode::retired));
}

BOOST_AUTO_TEST_CASE(
  a_late_grant_whose_release_may_be_on_its_way_is_not_found) {
  auto aut = session(script);
  store_request request{{backend::operation::acquire("w", "a", 30s, 4711)},
                        in(5s)};
  script->during = [this] {
    set_time(base::now() + 6s);
    script->refuse = ec::unknown_outcome;
    script->only = backend::op_kind::forget;
  };
  send(aut, request);
  run();
  BOOST_TEST((last.code == ec::deadline_exceeded));
  BOOST_TEST((row_of("w")->exit == exit_mode::none));
  request.not_after = 0;
  send(aut, request);
  run();
  BOOST_TEST((last.code == ec::lease_held));
}

BOOST_AUTO_TEST_CASE(a_store_that_throws_costs_an_unknown_outcome_only) {
  auto aut
    = spawn<internal::backend_serializer>(std::make_unique<throwing_store>());
  send(aut, claim("w"));
  run();
  BOOST_TEST((last.code == ec::unknown_outcome));
  BOOST_TEST(last.detail.find("hunter2") == std::string::npos);
  BOOST_TEST((ask<backend::listing>(backend_actor{aut}, list_request{}).code
              == ec::unknown_outcome));
  BOOST_TEST(
    (ask<backend::sweep_result>(backend_actor{aut}, sweep_request{}).code
     == ec::unknown_outcome));
  post(self, watch_freed{}).send(backend_actor{aut});
  send(aut, claim("w"));
  run();
  BOOST_TEST(answers == 2);
  BOOST_TEST(failures == 0);
}

BOOST_AUTO_TEST_CASE(a_router_keeps_renewals_and_lists_apart) {
  auto work = std::make_shared<test::store_script>();
  auto renewals = std::make_shared<test::store_script>();
  auto bulk = std::make_shared<test::store_script>();
  auto aut = spawn<internal::router>(std::vector<backend_actor>{
    session(work), session(work), session(renewals), session(bulk)});
  auto a = ask<store_reply>(backend_actor{aut}, claim("a")).outcomes.front();
  auto tok = internal::token_access::make("a", "a", a.number, a.expires_us);
  auto reply = ask<store_reply>(
    backend_actor{aut},
    store_request{{backend::operation::renew(tok, 30s),
                   backend::operation::acquire("b", "a", 30s),
                   backend::operation::acquire("d", "a", 30s),
                   backend::operation::acquire("c", "a", 30s)},
                  0});
  BOOST_TEST_REQUIRE(reply.outcomes.size() == 4u);
  for (auto& got : reply.outcomes)
    BOOST_TEST(got.ok());
  BOOST_TEST(renewals->seen.size() == 1u);
  BOOST_TEST(work->seen.size() == 4u);
  BOOST_TEST(bulk->seen.empty());
  auto rows = ask<backend::listing>(backend_actor{aut}, list_request{});
  BOOST_TEST(rows.rows.size() == 4u);
  // Unless a renewal must keep its place among the operations on its work ID.
  ask<store_reply>(backend_actor{aut},
                   store_request{{backend::operation::forget(tok),
                                  backend::operation::renew(tok, 30s)}});
  BOOST_TEST(renewals->seen.size() == 1u);
}

BOOST_AUTO_TEST_CASE(a_router_sends_one_work_id_to_one_session) {
  auto first = std::make_shared<test::store_script>();
  auto second = std::make_shared<test::store_script>();
  auto aut = spawn<internal::router>(std::vector<backend_actor>{
    session(first), session(second), session(script), session(script)});
  for (int i = 0; i < 40; ++i)
    ask<store_reply>(backend_actor{aut}, claim("w" + std::to_string(i % 20)));
  BOOST_TEST(!first->seen.empty());
  BOOST_TEST(!second->seen.empty());
  for (auto& op : first->seen)
    for (auto& other : second->seen)
      BOOST_TEST(op.work_id != other.work_id);
}

BOOST_AUTO_TEST_CASE(the_calls_of_one_session_do_not_wait_for_another) {
  std::vector<caf::response_promise> unanswered;
  auto silent = spawn_fn([&](caf::event_based_actor* me) {
    return caf::behavior{[&, me](const store_request&) {
      return unanswered.emplace_back(me->make_response_promise());
    }};
  });
  store = spawn<internal::router>(
    std::vector{session(script), caf::actor_cast<backend_actor>(silent),
                session(script), session(script)});
  auto lease = spawn_lease(options_for("ann"));
  std::vector<grant> grants;
  spawn_fn([&](caf::event_based_actor* me) {
    acquire_request request;
    for (int i = 0; i < 40; ++i) {
      request.work_id = "w" + std::to_string(i);
      post(me, request)
        .request(lease, caf::infinite)
        .then([&](const grant& got) { grants.push_back(got); },
              [](const caf::error&) {});
    }
  });
  run();
  BOOST_TEST(unanswered.size() == 1u);
  BOOST_TEST(!grants.empty());
  BOOST_TEST(grants.size() == script->seen.size());
}

BOOST_AUTO_TEST_CASE(answers_everybody_when_it_is_shut_down) {
  auto aut = session(script);
  run();
  send(aut, claim("w"));
  while (answers == 0 && step())
    if (script->seen.empty())
      self->send_exit(aut, caf::exit_reason::user_shutdown);
  run();
  BOOST_TEST(answers + failures == 1);
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace backend_actor_test
