// SPDX-License-Identifier: Apache-2.0
//
// The parts of the store kubernetes: that need no server.
#include "leasehold/kubernetes/cluster.hpp"
#include "leasehold/kubernetes/http_channel.hpp"
#include "leasehold/support/text.hpp"

#include <boost/test/unit_test.hpp>

#include <regex>
#include <set>

namespace {

using namespace leasehold;
using namespace leasehold::internal::kubernetes;

constexpr std::int64_t second = 1'000'000;
constexpr std::int64_t noon = 1'800'000'000 * second;

/// A lease of 30 s that was written at `noon` plus `offset`.
lease_object written(std::uint64_t write_id, std::int64_t offset = 0) {
  lease_object x{.work_id = "w"};
  x.rec.number = 7;
  x.rec.holder_id = "ann";
  x.rec.expires_us = x.ends_us = noon + offset * second + 30 * second;
  x.lasts_us = 30 * second;
  x.write_id = write_id;
  return x;
}

struct watcher {
  lease_cache cache;

  /// Reads `x` so many seconds after noon, with clocks that are that far ahead.
  bool sees_held(const lease_object& x, std::int64_t at, std::int64_t wall = 0,
                 std::int64_t date = 0) {
    const moment now{noon + (at + date) * second, (1000 + at) * second};
    auto surely_us = noon + (at + std::min(wall, date)) * second;
    return cache.note(x, now, surely_us).record_at(now).is_held(now.now_us);
  }
};

std::string problem_of(const std::string& url) {
  auto got = backend::store_source::parse(url);
  auto* why = std::get_if<backend::failure>(&got);
  return why != nullptr ? why->detail : "";
}

} // namespace

BOOST_AUTO_TEST_SUITE(kubernetes_suite)

// contract 509
BOOST_AUTO_TEST_CASE(at_first_sight_both_clocks_must_be_past_the_expiry) {
  BOOST_TEST(watcher{}.sees_held(written(1), 32));
  BOOST_TEST(!watcher{}.sees_held(written(1), 34));
  BOOST_TEST(watcher{}.sees_held(written(1), 1, 3600, 0));
  BOOST_TEST(watcher{}.sees_held(written(1), 1, 0, 3600));
  BOOST_TEST(watcher{}.sees_held(written(1), 3600, 0, -3600 - noon / second));
}

// contract 509
BOOST_AUTO_TEST_CASE(a_lease_that_was_seen_alive_lapses_by_no_wall_clock) {
  watcher one;
  BOOST_TEST(one.sees_held(written(1), 0));
  BOOST_TEST(one.sees_held(written(1), 10, 3600, 3600));
  BOOST_TEST(one.sees_held(written(2, -3600), 15));
  BOOST_TEST(one.sees_held(written(2, -3600), 45));
  BOOST_TEST(!one.sees_held(written(2, -3600), 46));
  watcher other;
  BOOST_TEST(other.sees_held(written(1, 3600), 0));
  BOOST_TEST(!other.sees_held(written(1, 3600), 31));
}

BOOST_AUTO_TEST_CASE(each_table_and_work_id_has_a_valid_name_of_its_own) {
  const std::regex valid{R"(([a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?\.?){2,3})"};
  std::set<std::string> names;
  for (const auto& table : {"a_b", "A_b", "_a_b", "a_b_", "_"})
    for (const std::string& work_id :
         {std::string(63, 'x'), std::string(64, 'x'), std::string{"x"},
          std::string{"X"}, std::string{"x.y"}, std::string{"-"},
          std::string{"\xc3\xa4"}}) {
      auto name = name_of(table, work_id);
      BOOST_TEST(std::regex_match(name, valid), name);
      BOOST_TEST(names.insert(name).second, name);
    }
  BOOST_TEST(name_of("leasehold_leases", "shard-7")
             == "leasehold-leases.shard-7");
}

// This is the stored format, which later versions must go on reading.
BOOST_AUTO_TEST_CASE(a_lease_has_its_record_and_keeps_what_others_have_added) {
  BOOST_TEST(name_of("leasehold_leases", "db#1")
             == "leasehold-leases.db-1.002b85f86e07e0e7ba752f57");
  BOOST_TEST(selector_of("leasehold_leases", "db#")
             == "leasehold/table=leasehold-leases,"
                "leasehold/group=7bdc25d1694ef984782a16f6");
  auto got = read_answer(R"({"kind": "Lease", "metadata": {
    "name": "leasehold-leases.w", "uid": "u", "resourceVersion": "9",
    "finalizers": ["theirs"], "annotations": {"by": "hand", "leasehold/work": "w",
    "leasehold/record": ")"
                         "1 stored 0000000000000001 30000000 1800000030000000 "
                         "TEgxMzphbm4xOjcxOjAxOjAxNjoxODAwMDAwMDMwMDAwMDAwMTowM"
                         "TowMDoxOjAxOjAwOjE6MDE6MDA6MTowMTowMTowMDowOjA6MTow"
                         R"("}}})");
  BOOST_TEST_REQUIRE(got.leases.size() == 1u);
  const auto& x = got.leases.front();
  BOOST_TEST(x.damage == "");
  BOOST_TEST((x.rec == written(1).rec && x.lasts_us == 30 * second));
  auto text = to_json("leasehold_leases", x);
  for (const auto* part : {R"("by":"hand")", R"(["theirs"])", R"("uid":"u")",
                           R"("holderIdentity":"ann")"})
    BOOST_TEST(text.find(part) != text.npos, text);
  BOOST_TEST((read_answer(text).leases.at(0).rec == x.rec));
}

BOOST_AUTO_TEST_CASE(a_reply_may_arrive_byte_by_byte_and_in_chunks) {
  const std::string whole
    = "HTTP/1.1 429 Slow\r\nretry-after: 3\r\nTransfer-Encoding: chunked\r\n"
      "Date: Fri, 15 Jan 2027 08:00:00 "
      "GMT\r\n\r\n2\r\nab\r\n1\r\nc\r\n0\r\n\r\n";
  auto in = make_reply_reader();
  std::string bytes;
  http_reply got;
  for (auto c : whole) {
    BOOST_TEST(got.status == 0);
    got = in(bytes += c).value_or(http_reply{});
  }
  BOOST_TEST((got.status == 429 && got.body == "abc" && !got.is_last));
  BOOST_TEST((got.retry_after_seconds == 3 && got.date_us == noon));
  bytes = "SSH-2.0-OpenSSH\r\n\r\n";
  BOOST_CHECK_THROW(make_reply_reader()(bytes), std::runtime_error);
}

// contract 512
BOOST_AUTO_TEST_CASE(a_url_is_read_or_refused_with_the_right_form) {
  for (auto [url, shown] :
       {std::pair{"kubernetes:", "kubernetes:"},
        {"K8S://", "kubernetes:"},
        {"kubernetes:///jobs/", "kubernetes:jobs"},
        {"kubernetes:jobs?token-offset=5", "kubernetes:jobs?token-offset=5"},
        {"kubernetes://:secret@[::1]:6443/jobs",
         "kubernetes://:***@[::1]:6443/jobs"}})
    BOOST_TEST(backend::store_source{url}.display() == shown);
  for (auto [url, advice] :
       {std::pair{"kubernetes://jobs", "kubernetes:NAMESPACE"},
        {"kubernetes:?namespace=jobs", "comes before the ?"},
        {"kubernetes:Jobs", "does not allow"},
        {"kubernetes://https://host/jobs", "scheme before"},
        {"kubernetes:?ssl-ca=ca.pem", "no host"},
        {"kubernetes://admin@host/jobs", "no user"},
        {"kubernetes:?history=11", "at most 10"},
        {"kubernetes:?token-offset=-1", "date +%s"},
        {"kubernetes:?layout=locks", "remove it"}})
    BOOST_TEST(problem_of(url).find(advice) != std::string::npos,
               url << ": " << problem_of(url));
}

BOOST_AUTO_TEST_SUITE_END()
