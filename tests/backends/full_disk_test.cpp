// SPDX-License-Identifier: Apache-2.0
// What a store tells when the disk of its server is full.
// tests/support/small_disk runs this, around the wrapper of a server.
#include "leasehold/backend/open.hpp"

#include "support/any_server.hpp"

#include <boost/test/unit_test.hpp>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <map>
#include <string>
#include <vector>

using namespace leasehold;
using namespace leasehold::backend;
using namespace std::chrono_literals;

namespace {

using std::chrono::steady_clock;

struct fixture {
  fixture() {
    BOOST_TEST_REQUIRE(source.apply_schema().detail == "");
  }

  static store_source make(const std::string& url) {
    store_options options;
    options.table = "full_disk";
    options.timeout = 5s;
    return std::get<store_source>(store_source::parse(url, options));
  }

  outcome run(const operation& op) {
    auto result = st->execute({&op, 1}).front();
    if (!result.ok())
      BOOST_TEST_MESSAGE(to_string(op.kind) << ": " << result.detail);
    return result;
  }

  token take(const std::string& work_id) {
    auto granted = run(operation::acquire(work_id, "ann", 1h));
    BOOST_TEST_REQUIRE(granted.ok());
    return internal::token_access::make(work_id, "ann", granted.number, 0);
  }

  void fill() const {
    std::ofstream file{ballast, std::ios::binary};
    for (std::size_t size : {1024 * 1024, 4096})
      for (std::string block(size, 'x');
           file.write(block.data(), size).flush();)
        ;
  }

  bool answers_within(duration limit) {
    auto end = steady_clock::now() + limit;
    while (st->list({}).code != ec::none)
      if (steady_clock::now() >= end)
        return false;
    return true;
  }

  const test::any_server db;
  const std::string ballast = std::string{std::getenv("TMPDIR")} + "/ballast";
  store_source source = make(db.url_on(db.port()));
  store_ptr st = source.open();
};

} // namespace

BOOST_FIXTURE_TEST_SUITE(full_disk_suite, fixture)

BOOST_AUTO_TEST_CASE(a_full_disk_costs_nothing_that_was_confirmed) {
  std::vector<token> tokens;
  std::map<std::string, std::string> confirmed;
  for (int i = 0; i < 100; ++i)
    tokens.push_back(take("job" + std::to_string(i)));
  auto store_state = [&](std::size_t i, char letter) {
    std::string state(200'000, letter);
    auto result = run(operation::checkpoint(tokens[i], 1h, state));
    if (result.ok())
      confirmed[tokens[i].work_id()] = std::move(state);
    return result.code;
  };
  BOOST_TEST((store_state(0, 'a') == ec::none));
  fill();
  std::size_t next = 0;
  auto code = ec::none;
  while (code == ec::none && next < 1000)
    code = store_state(next++ % tokens.size(), 'b');
  BOOST_TEST((code == ec::unavailable), to_string(code));
  BOOST_TEST(st->list({}).rows.size() == tokens.size());
  // With a little room leases are renewed, until a server that needs another
  // file for its log finds none, and maybe dies of that.
  std::filesystem::resize_file(ballast,
                               std::filesystem::file_size(ballast) - 2'000'000);
  std::vector<operation> renewals;
  for (auto& tok : tokens)
    renewals.push_back(operation::renew(tok, 1h));
  auto rounds = 0;
  auto end = steady_clock::now() + 2s;
  for (code = ec::none; code == ec::none && steady_clock::now() < end; ++rounds)
    code = st->execute(renewals).back().code;
  BOOST_TEST_MESSAGE(rounds << " rounds of renewals: " << to_string(code));
  BOOST_TEST((code == ec::none || code == ec::unavailable
              || code == ec::unknown_outcome));
  std::filesystem::remove(ballast);
  if (!answers_within(3s)) {
    BOOST_TEST_MESSAGE("the server has to be started again");
    db("start");
    BOOST_TEST_REQUIRE(answers_within(30s));
  }
  list_query all;
  all.with_state = true;
  auto rows = st->list(all).rows;
  BOOST_TEST(rows.size() == tokens.size());
  for (auto& x : rows)
    BOOST_TEST((x.state.value_or("") == confirmed[x.work_id]), x.work_id);
  // A server may need a moment to see that there is room again.
  end = steady_clock::now() + 10s;
  do
    code = store_state(1, 'c');
  while (code == ec::unavailable && steady_clock::now() < end);
  BOOST_TEST((code == ec::none), to_string(code));
}

BOOST_AUTO_TEST_SUITE_END()
