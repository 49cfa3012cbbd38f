// SPDX-License-Identifier: Apache-2.0
//
// Units that have the same fencing token, as after a restore.
#include "leasehold/protocol/invariant.hpp"
#include "leasehold/renewal/renewal.hpp"

#include "simulation/weak_store.hpp"
#include "support/lease_world.hpp"

#include <boost/test/unit_test.hpp>

namespace shared_token_test {

using namespace leasehold;
using namespace std::chrono_literals;

struct fixture : test::lease_world {
  fixture() {
    auto own
      = std::make_unique<proof::weak_store>([this] { return store_now(); });
    records = own.get();
    store = spawn<test::gate>(
      backend_actor{spawn<internal::backend_serializer>(std::move(own))},
      line_is_up);
    lease = node("node-a");
    for (const auto* unit : {"a", "b", "c"})
      held.push_back(acquire(lease, unit));
    BOOST_TEST_REQUIRE(held[0].tok.number() == held[2].tok.number());
  }

  ~fixture() override {
    internal::on_broken_invariant = nullptr;
    end_all();
  }

  proof::weak_store* records;
  lease_actor lease;
  std::vector<grant> held;
};

BOOST_FIXTURE_TEST_SUITE(shared_token_suite, fixture)

// contract 348
BOOST_AUTO_TEST_CASE(each_is_renewed_released_and_lost_by_itself) {
  advance(5min);
  for (auto& x : held)
    BOOST_TEST(x.window->held());
  ask<confirmation>(lease, release_request{held[0].tok, exit_mode::finished});
  auto end = watch(held[1].hold);
  auto fence = backend::operation::fence(held[1].tok);
  BOOST_TEST_REQUIRE(records->execute({&fence, 1}).front().ok());
  BOOST_TEST(
    (ask_error<confirmation>(lease, renew_request{held[1].tok}) == ec::fenced));
  advance(5min);
  BOOST_TEST((end->reason.value() == ec::fenced));
  BOOST_TEST(seen->count("lost fenced") == 1u);
  BOOST_TEST(held[2].window->held());
}

// contract 348
BOOST_AUTO_TEST_CASE(each_gets_its_note_after_an_outage) {
  *line_is_up = false;
  advance(1min);
  BOOST_TEST(seen->count("lost lease_window_exhausted") == 3u);
  *line_is_up = true;
  acquire(lease, "d");
  auto rows = records->copy();
  for (auto& x : held)
    BOOST_TEST((internal::decode_note(rows.at(x.tok.work_id()).note).ending
                == run_ending::lost));
}

// contract 349
BOOST_AUTO_TEST_CASE(a_lease_that_would_be_forgotten_is_ended_and_named) {
  std::vector<std::string> reports;
  internal::on_broken_invariant = [&](auto& text) { reports.push_back(text); };
  auto options = internal::filled_in(options_for("node-a"));
  options.store_timeout = 5s;
  auto terms = std::make_shared<const internal::lease_terms>(
    internal::default_terms(options));
  auto renewal = spawn<internal::renewal>(store, lease.address(), options);
  auto end = watch(held[0].hold);
  // Ask the RENEWAL to keep two leases under one HOLD, which breaks an
  // invariant.
  for (auto& x : {held[0], held[1]})
    post_anon(renewal, internal::keep{x.tok, held[0].hold, x.window, terms});
  run();
  BOOST_TEST_REQUIRE(reports.size() == 1u);
  BOOST_TEST(reports[0].starts_with("the work on \"a\" is ended"));
  BOOST_TEST(!held[0].window->held());
  BOOST_TEST(detail_of(end->reason.value()) == reports[0]);
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace shared_token_test
