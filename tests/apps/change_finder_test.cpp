// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend/memory.hpp"
#include "leasehold/store/change_finder.hpp"

#include <boost/test/unit_test.hpp>

#include <map>
#include <random>

using namespace leasehold;
using namespace std::chrono_literals;

namespace {

/// A memory store that counts what it lists, and can fail.
struct counting_store : backend::store {
  std::int64_t now_us = 1'800'000'000'000'000;
  backend::memory_store real{[this] { return now_us; }};
  std::size_t rows_listed = 0;
  int lists_until_failure = -1;

  std::vector<backend::outcome>
  execute(std::span<const backend::operation> ops) override {
    return real.execute(ops);
  }

  backend::listing list(const backend::list_query& query) override {
    backend::listing got;
    if (lists_until_failure-- == 0)
      got.code = ec::unavailable;
    else
      got = real.list(query);
    rows_listed += got.rows.size();
    return got;
  }

  backend::sweep_result sweep(const backend::sweep_query& query) override {
    return real.sweep(query);
  }
};

struct digesting_store final : counting_store, internal::digest_source {
  std::optional<std::vector<internal::digest>>
  digests(std::span<const std::string> bounds) override {
    BOOST_TEST(!(bounds.front() < internal::entity_prefix
                 && internal::entity_prefix < bounds.back()));
    std::vector<internal::digest> result(bounds.size() - 1);
    for (auto& x : real.list({.after = bounds.front()}).rows)
      if (auto pos = std::ranges::lower_bound(bounds, x.work_id);
          pos != bounds.end())
        result[static_cast<std::size_t>(pos - bounds.begin() - 1)].add(x,
                                                                       now_us);
    return result;
  }
};

/// Changes a store at random, and keeps a copy of it from what the finder
/// reports.
template <class Store>
struct mirror {
  Store store;
  std::minstd_rand random{7};
  std::map<std::string, app::seen_row> copy;
  app::change_finder finder{store, "w", [this](auto* before, auto* after) {
                              auto pos = copy.find(
                                (before ? before : after)->row.work_id);
                              if ((before == nullptr) != (pos == copy.end())
                                  || (before && before->row != pos->second.row))
                                BOOST_FAIL("it does not remember what it told");
                              if (after)
                                copy[after->row.work_id] = *after;
                              else
                                copy.erase(pos);
                            }};

  void change(const std::string& work_id, std::size_t how) {
    auto op
      = backend::operation::acquire(work_id, "h" + std::to_string(random() % 3),
                                    random() % 50 == 0 ? 1s : 1h);
    op.contact = how % 2 == 0 ? "" : "host:1";
    if (auto found = store.real.list({.work_id = work_id}).rows;
        !found.empty() && how > 0) {
      auto tok = internal::token_access::make(work_id, found[0].holder_id,
                                              found[0].number, 0);
      op = how == 1   ? backend::operation::forget(tok)
           : how == 2 ? backend::operation::checkpoint(tok, 1h, "state")
           : how == 3 ? backend::operation::release(tok, exit_mode::retired)
                      : backend::operation::release(tok, exit_mode::finished);
    }
    store.execute({&op, 1});
  }

  void fill() {
    for (int i = 10'000; i < 16'000; ++i)
      change("w" + std::to_string(i), 0);
  }

  void look_and_compare() {
    BOOST_TEST_REQUIRE((finder.find_changes().code == ec::none));
    auto all = store.real.list({.prefix = "w"}).rows;
    BOOST_TEST_REQUIRE(copy.size() == all.size());
    for (auto& x : all) {
      auto& seen = copy.at(x.work_id);
      if (seen.row.number != x.number || seen.row.exit != x.exit
          || (seen.row.expires_us >= seen.at_us)
               != (x.expires_us >= store.now_us))
        BOOST_FAIL("it has missed a change of " << x.work_id);
    }
  }

  void run_at_random() {
    fill();
    for (int round = 0; round < 25; ++round) {
      look_and_compare();
      store.now_us += 400'000;
      // Change a few records or a whole range. The prefixes below also produce
      // IDs that sort before and after all others.
      auto first = 9'500 + random() % 7'000;
      auto how = random() % 5;
      for (auto i = random() % (round % 3 == 0 ? 900 : 5); i > 0; --i)
        change("w" + std::to_string(first + i) + (round % 2 == 0 ? "" : "x"),
               how);
      for (auto prefix : {"a", "w", "w1", "z"})
        change(prefix + std::to_string(random() % 6'000), random() % 5);
      store.lists_until_failure = static_cast<int>(random() % 4);
      finder.find_changes();
      store.lists_until_failure = -1;
    }
    for (auto& x : store.real.list({}).rows)
      change(x.work_id, 1);
    look_and_compare();
  }
};

} // namespace

BOOST_AUTO_TEST_SUITE(change_finder_suite)

BOOST_FIXTURE_TEST_CASE(finds_every_change_by_reading, mirror<counting_store>) {
  run_at_random();
}

BOOST_FIXTURE_TEST_CASE(finds_every_change_by_digests,
                        mirror<digesting_store>) {
  run_at_random();
}

BOOST_FIXTURE_TEST_CASE(reads_little_more_than_has_changed,
                        mirror<digesting_store>) {
  fill();
  look_and_compare();
  store.rows_listed = 0;
  change("w13000", 4);
  look_and_compare();
  BOOST_TEST(store.rows_listed < 1100u);
}

BOOST_FIXTURE_TEST_CASE(passes_over_entities, mirror<digesting_store>) {
  for (int i = 10'000; i < 13'000; ++i)
    for (auto prefix : {"a", "leasehold.entity/a:", "leasehold.entity/b:",
                        "leasehold.entity/c:", "w"})
      change(prefix + std::to_string(i), 0);
  std::map<std::string, exit_mode> seen;
  app::change_finder all{store, "", [&](auto*, auto* after) {
                           seen[after->row.work_id] = after->row.exit;
                         }};
  all.find_changes();
  BOOST_TEST(seen.size() == 6000u);
  BOOST_TEST(store.rows_listed <= 6000u + backend::history_page_rows);
  for (auto id : {"a11000", "a12999", "w10000", "w12000"}) {
    store.rows_listed = 0;
    change(id, 4);
    all.find_changes();
    BOOST_TEST((seen.at(id) == exit_mode::finished));
    BOOST_TEST(store.rows_listed < 2500u);
  }
  BOOST_TEST(seen.size() == 6000u);
}

BOOST_AUTO_TEST_SUITE_END()
