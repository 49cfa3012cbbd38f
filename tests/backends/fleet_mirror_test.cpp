// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend/fleet_mirror.hpp"

#include <boost/test/unit_test.hpp>

using namespace leasehold;

namespace {

struct mirror_fixture {
  mirror_fixture() {
    for (auto* id : {"leasehold:wish/1", "leasehold:wish/2"}) {
      auto& x = server.rows.emplace_back();
      x.work_id = id;
      x.state = "old";
    }
    BOOST_TEST(calls() == "whole ");
    BOOST_TEST(calls() == "changes ");
  }

  /// Lets a second pass, lists through the mirror, and returns the calls that
  /// this made to the server.
  std::string calls() {
    server.now_us += 1'000'000;
    std::string asked;
    auto got = mirror.list(
      {.prefix = std::string{internal::wish_prefix}, .with_state = true},
      [&] {
        asked += "whole ";
        return server;
      },
      [&](const internal::change_query& query) {
        asked += "changes ";
        auto result = changes_in(server, query);
        result.recent.code = answer;
        return result;
      });
    BOOST_TEST((is_outage(answer) ? got.code == answer : got == server));
    return asked;
  }

  backend::listing server;
  ec answer = ec::none;
  internal::fleet_mirror mirror;
};

} // namespace

BOOST_FIXTURE_TEST_SUITE(fleet_mirror_suite, mirror_fixture)

BOOST_AUTO_TEST_CASE(a_write_that_commits_late_is_not_missed) {
  server.rows[0].updated_us = server.now_us - 100'000;
  BOOST_TEST(calls() == "changes ");
  server.rows[1].updated_us = server.now_us - 900'000;
  BOOST_TEST(calls() == "changes whole ");
}

BOOST_AUTO_TEST_CASE(a_deletion_or_an_undated_edit_is_not_missed) {
  server.rows[0].state = "new";
  BOOST_TEST(calls() == "changes whole ");
  server.rows.pop_back();
  BOOST_TEST(calls() == "changes whole ");
}

BOOST_AUTO_TEST_CASE(an_outage_is_not_answered_from_the_copy) {
  answer = ec::unavailable;
  BOOST_TEST(calls() == "changes ");
}

BOOST_AUTO_TEST_CASE(a_server_that_cannot_tell_changes_is_asked_rarely) {
  answer = ec::store_failed;
  BOOST_TEST(calls() == "changes whole ");
  answer = ec::none;
  for (int i = 0; i < 600; ++i)
    BOOST_TEST(calls() == "whole ");
  BOOST_TEST(calls() == "changes ");
}

BOOST_AUTO_TEST_SUITE_END()
