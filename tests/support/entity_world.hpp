// SPDX-License-Identifier: Apache-2.0
//
// A test fixture that extends `fleet_world` with processes that serve entities.
#pragma once

#include "leasehold/entities.hpp"
#include "leasehold/entity_records/shards.hpp"
#include "leasehold/worker.hpp"

#include "support/fleet_world.hpp"
#include "support/observer.hpp"

#include <deque>
#include <map>
#include <stdexcept>

namespace entities_test {

using namespace leasehold;
using namespace std::chrono_literals;

using counter_actor = actor_with<caf::result<int>(int)>;

struct response {
  std::optional<int> value;
  caf::error error;
  int count = 0;
  duration took{0};
};

struct entity_world : test::fleet_world {
  struct failures : test::observer {
    std::vector<std::string> all;

    void hear(const event_view& x) override {
      if (x.kind == event_kind::entity_failed)
        all.push_back(std::string{x.work_id} + ' ' + to_string(x.result.code));
    }
  };

  ~entity_world() override {
    for (auto& [holder, lease] : leases)
      caf::anon_send_exit(lease, caf::exit_reason::user_shutdown);
    for (auto& x : regions)
      post_anon(x, stop_entities{stop_mode::now});
    advance(1min);
    end_all();
  }

  /// An entity that adds numbers and stores the sum. Strings are orders to
  /// misbehave.
  caf::behavior counter(caf::event_based_actor* me, const assignment& job) {
    ++starts;
    auto sum = std::make_shared<int>(std::stoi(job.found.state.value_or("0")));
    auto open = std::make_shared<caf::typed_response_promise<int>>();
    // Drop the promise when the actor ends, since it holds a reference to the
    // actor.
    me->attach_functor([open] { *open = {}; });
    return {
      [open](bool) { std::exchange(*open, {}).deliver(-1); },
      [=, this](int n) {
        handled[entity_id(job)].push_back(n);
        *sum += n;
        return store_then(me, job, std::to_string(*sum), *sum);
      },
      [=, this](const std::string& order) -> caf::result<int> {
        if (order == "throw")
          throw std::runtime_error{"as ordered"};
        if (order == "give up") {
          me->quit(fail(ec::not_delivered));
          return caf::delegated<int>{};
        }
        if (order == "hang") {
          hanging = caf::actor{me};
          return *open = me->make_response_promise<int>();
        }
        if (order == "quit")
          me->quit();
        else if (order == "retire")
          finish(me, job, retired("7"));
        else if (order == "relay")
          return fail(ec::not_delivered, "another was not reached");
        else
          return post(me, 1).delegate(entity<counter_actor>(job, order));
        return 0;
      },
    };
  }

  worker_factory counters() {
    return worker_from(
      [this](caf::event_based_actor* me, const assignment& job) {
        return counter(me, job);
      });
  }

  region_actor serve(const std::string& holder, bool makes = true) {
    auto own = options;
    own.lease = leases[holder] = node(holder);
    own.random = options_for(holder).random;
    if (!makes || !own.make)
      own.make = makes ? counters() : nullptr;
    regions.push_back(track(*spawn_entities(sys, own)));
    run();
    return regions.back();
  }

  /// Sends a request without waiting for the answer.
  template <class T>
  const response& call(const caf::actor& whom, T what) {
    auto& x = answers.emplace_back();
    auto began = elapsed();
    auto count = [&x, began, this] {
      ++x.count;
      x.took = std::chrono::duration_cast<duration>(elapsed() - began);
    };
    spawn_fn([&x, count, whom, what](caf::event_based_actor* me) {
      post(me, what)
        .request(whom, caf::infinite)
        .then(
          [&x, count](int n) {
            x.value = n;
            count();
          },
          [&x, count](const caf::error& why) {
            x.error = why;
            count();
          });
    });
    run();
    return x;
  }

  template <class T>
  const response& call(const region_actor& via, const std::string& id, T what) {
    return call(entity(via, id), std::move(what));
  }

  /// Lets time pass until the answer is there.
  const response& await(const response& x) {
    for (int i = 0; i < 6000 && x.count == 0; ++i)
      advance(10ms);
    BOOST_TEST_REQUIRE(x.count == 1);
    return x; // NOLINT(bugprone-return-const-ref-from-parameter)
  }

  template <class... Ts>
  int value(Ts... xs) {
    auto& x = await(call(std::move(xs)...));
    BOOST_TEST_REQUIRE(x.value.has_value(), render(x.error));
    return *x.value;
  }

  backend::row record(const std::string& id) {
    return row_of(fleet::entity_work_id("n", id)).value();
  }

  /// How many records begin with "leasehold.entity/n" and `rest`.
  std::size_t rows(const std::string& rest) {
    return data.list({.prefix = "leasehold.entity/n" + rest}).rows.size();
  }

  /// Ends a server without letting it reach the store, as a crash does.
  void kill(const std::string& holder) {
    refuse(ec::unavailable, ec::none,
           [holder](auto& op) { return op.holder_id == holder; });
    caf::anon_send_exit(leases[holder], caf::exit_reason::kill);
    run();
  }

  /// Answers the last request that an entity was ordered to leave open.
  void finish_hanging() {
    post_anon(hanging, true);
    run();
  }

  std::shared_ptr<failures> failed = std::make_shared<failures>();
  entity_options options{.type = "n", .shards = 4, .observer = failed};
  std::map<std::string, lease_actor> leases;
  std::vector<region_actor> regions;
  std::deque<response> answers;
  std::map<std::string, std::vector<int>> handled;
  caf::actor hanging;
  int starts = 0;
};

inline bool says(const response& x, ec code, std::string_view text) {
  BOOST_TEST_INFO(render(x.error));
  return code_of(x.error) == code
         && detail_of(x.error).find(text) != std::string::npos;
}

using order = std::string;

} // namespace entities_test
