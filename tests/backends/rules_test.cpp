// SPDX-License-Identifier: Apache-2.0
//
// The rules that a user's own store relies on, beyond the conformance suite.
#include "leasehold/backend/rules.hpp"

#include <boost/test/unit_test.hpp>

#include <random>

using namespace leasehold;
using namespace leasehold::backend;
using namespace std::chrono_literals;
using namespace std::string_literals;

namespace {

// These bytes are a released storage format, so they must never change.
const std::string& released_bytes() {
  static const auto bytes
    = "LH13:ann1:72:-21:32:902:102:203:a\0:1:11:43:bob1:01:56:host:11:01:41:6"
      "1:n1:p1:f1:1"s;
  return bytes;
}

} // namespace

BOOST_AUTO_TEST_SUITE(rules_suite)

BOOST_AUTO_TEST_CASE(stored_bytes_stay_readable) {
  auto rec = record_from(released_bytes()).value_or(record{});
  BOOST_TEST(rec.holder_id == "ann");
  BOOST_TEST(rec.expires_us == 90);
  BOOST_TEST((rec.state == "a\0:"s));
  BOOST_TEST((rec.exit == exit_mode::finished));
  BOOST_TEST(rec.details.contact == "host:1");
  BOOST_TEST(to_bytes(rec) == released_bytes());
  rec.standing = "token=7";
  BOOST_TEST(to_bytes(rec) == released_bytes() + "7:token=7");
  BOOST_TEST((record_from(to_bytes(rec) + "5:later") == rec));
}

BOOST_AUTO_TEST_CASE(damaged_bytes_are_no_record) {
  for (std::size_t size = 0; size < released_bytes().size(); ++size)
    BOOST_TEST(!record_from(released_bytes().substr(0, size)), size);
  BOOST_TEST(!record_from(released_bytes() + "x"));
  BOOST_TEST(!record_from("LH118446744073709551615:x"));
}

BOOST_AUTO_TEST_CASE(
  a_refusal_changes_nothing_and_every_record_survives_bytes) {
  std::mt19937 dice{4711};
  auto below = [&](unsigned limit) { return static_cast<int>(dice() % limit); };
  record rec;
  std::int64_t last_number = 0;
  std::int64_t now = 1'000'000;
  auto refusals = 0;
  for (auto i = 0; i < 5000; ++i) {
    operation op;
    op.kind = static_cast<op_kind>(below(7));
    op.work_id = "w";
    op.holder_id = below(8) == 0 ? "bob" : "ann";
    op.number = rec.number - (below(8) == 0 ? 1 : 0);
    op.ttl = 3ms;
    op.state = std::to_string(i);
    op.exit = exit_mode::finished;
    op.due.since_end = below(2) * 9ms;
    auto before = std::pair{rec, last_number};
    if (!apply_operation(rec, last_number, op, now += below(2000)).ok()) {
      ++refusals;
      BOOST_TEST_REQUIRE((before == std::pair{rec, last_number}), i);
    }
    BOOST_TEST_REQUIRE((record_from(to_bytes(rec)) == rec), i);
  }
  BOOST_TEST((refusals > 500 && last_number > 100));
}

BOOST_AUTO_TEST_CASE(a_sweep_spares_a_wish_whose_writer_died) {
  sweep_query query{1us, true};
  record rec;
  BOOST_TEST(is_swept("job", rec, query, 10));
  BOOST_TEST(!is_swept("leasehold:wish/pause/", rec, query, 10));
  rec.exit = exit_mode::retired;
  BOOST_TEST(is_swept("leasehold:wish/pause/", rec, query, 10));
}

BOOST_AUTO_TEST_SUITE_END()
