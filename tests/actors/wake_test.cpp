// SPDX-License-Identifier: Apache-2.0
//
// Releases of one process that wake another one, through a real server. Waits
// are for events; polls are so rare that none comes due.
#include "leasehold/blocking.hpp"

#include "support/postgres.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>
#include <condition_variable>
#include <deque>
#include <future>
#include <mutex>

using namespace leasehold;
using namespace std::chrono_literals;

namespace {

using test::postgres_source;
using test::postgres_url;

// Only reached when something is broken.
constexpr auto patience = 30s;

/// What a listener was told, in order; "*" for "any lease".
class heard {
public:
  backend::on_freed sink() {
    return [this](std::span<const std::string> ids) {
      std::lock_guard guard{mtx_};
      if (ids.empty())
        all_.push_back("*");
      all_.insert(all_.end(), ids.begin(), ids.end());
      changed_.notify_all();
    };
  }

  std::string next() {
    std::unique_lock lock{mtx_};
    BOOST_TEST_REQUIRE(
      changed_.wait_for(lock, patience, [this] { return !all_.empty(); }));
    auto result = all_.front();
    all_.pop_front();
    return result;
  }

private:
  std::mutex mtx_;
  std::condition_variable changed_;
  std::deque<std::string> all_;
};

struct fixture {
  test::side_connection admin;
  heard told;
  backend::store_source source = with_table("wake_leases");
  backend::store_ptr store = source.open();

  fixture() {
    admin.run("drop table if exists wake_leases, wake_others");
    BOOST_TEST_REQUIRE(source.apply_schema().ok());
  }

  static std::string url(const std::string& more) {
    auto base = postgres_url();
    return base + (base.find('?') == std::string::npos ? "?" : "&") + more;
  }

  static backend::store_source with_table(const std::string& table,
                                          const std::string& more = {}) {
    return postgres_source(url("table=" + table + more));
  }

  static std::vector<backend::outcome>
  run(backend::store& on, const std::vector<backend::operation>& ops) {
    auto result = on.execute(ops);
    for (auto& got : result)
      BOOST_TEST_REQUIRE(got.ok(), got.detail);
    return result;
  }

  static token take(backend::store& on, const std::string& work_id) {
    auto got = run(on, {backend::operation::acquire(work_id, "a", 1h)}).front();
    return internal::token_access::make(work_id, "a", got.number,
                                        got.expires_us);
  }

  void release(backend::store& on, const token& tok) {
    run(on, {backend::operation::release(tok, exit_mode::finished)});
  }

  std::unique_ptr<backend::listener> listen() {
    auto result = store->listen(told.sink());
    BOOST_TEST_REQUIRE(result != nullptr);
    BOOST_TEST(told.next() == "*");
    return result;
  }
};

} // namespace

BOOST_FIXTURE_TEST_SUITE(wake_suite, fixture)

BOOST_AUTO_TEST_CASE(hears_what_makes_a_lease_free_and_nothing_else) {
  auto listener = listen();
  auto w = take(*store, "w");
  run(*store, {backend::operation::renew(w, 1h)});
  run(*store, {backend::operation::checkpoint(w, 1h, "state")});
  release(*store, w);
  BOOST_TEST(told.next() == "w");
  // Refused: it is no release.
  BOOST_TEST(!store
                ->execute(std::vector{
                  backend::operation::release(w, exit_mode::finished)})
                .front()
                .ok());
  run(*store, {backend::operation::forget(take(*store, "x"))});
  BOOST_TEST(told.next() == "x");
  run(*store, {backend::operation::fence(take(*store, "y"))});
  BOOST_TEST(told.next() == "y");
}

BOOST_AUTO_TEST_CASE(hears_nothing_of_what_the_same_call_acquires) {
  auto listener = listen();
  auto w = take(*store, "w");
  run(*store, {backend::operation::release(w, exit_mode::finished),
               backend::operation::acquire("w", "b", 1h)});
  release(*store, take(*store, "x"));
  BOOST_TEST(told.next() == "x");
}

BOOST_AUTO_TEST_CASE(hears_every_work_id_as_it_is) {
  auto listener = listen();
  for (auto& id : {std::string{"it's \"odd\""}, std::string{"two\nlines\t"},
                   std::string{"caf\u00e9 \U0001F600"}, std::string(512, 'x'),
                   std::string{"\\ $1 %s"}}) {
    release(*store, take(*store, id));
    BOOST_TEST(told.next() == id);
  }
}

BOOST_AUTO_TEST_CASE(hears_all_of_a_large_batch) {
  auto listener = listen();
  constexpr std::size_t count = 600;
  std::vector<backend::operation> ops;
  std::vector<std::string> ids;
  for (std::size_t i = 0; i < count; ++i) {
    ids.push_back("w" + std::to_string(i));
    ops.push_back(backend::operation::acquire(ids.back(), "a", 1h));
  }
  auto got = run(*store, ops);
  ops.clear();
  for (std::size_t i = 0; i < count; ++i)
    ops.push_back(backend::operation::release(
      internal::token_access::make(ids[i], "a", got[i].number, 0),
      exit_mode::finished));
  run(*store, ops);
  std::vector<std::string> seen;
  while (seen.size() < count)
    seen.push_back(told.next());
  std::sort(seen.begin(), seen.end());
  std::sort(ids.begin(), ids.end());
  BOOST_TEST(seen == ids);
}

BOOST_AUTO_TEST_CASE(tables_do_not_disturb_each_other) {
  auto others = with_table("wake_others");
  BOOST_TEST_REQUIRE(others.apply_schema().ok());
  auto other = others.open();
  auto listener = listen();
  release(*other, take(*other, "not this one"));
  release(*store, take(*store, "this one"));
  BOOST_TEST(told.next() == "this one");
}

BOOST_AUTO_TEST_CASE(may_be_switched_off) {
  auto silent = with_table("wake_leases", "&wake=poll").open();
  BOOST_TEST(silent->listen(told.sink()) == nullptr);
  auto listener = listen();
  release(*silent, take(*silent, "not announced"));
  release(*store, take(*store, "announced"));
  BOOST_TEST(told.next() == "announced");
  auto wrong = backend::store_source::parse(url("wake=never"));
  BOOST_TEST_REQUIRE(std::holds_alternative<backend::failure>(wrong));
  BOOST_TEST(std::get<backend::failure>(wrong).detail.find("notify or poll")
             != std::string::npos);
}

BOOST_AUTO_TEST_CASE(listens_again_after_its_session_was_ended) {
  auto listener = listen();
  admin.run("select count(pg_terminate_backend(pid)) from pg_stat_activity"
            " where query like '/*%*/ listen %'");
  // Whatever was announced meanwhile is lost: anything may be free.
  BOOST_TEST(told.next() == "*");
  release(*store, take(*store, "w"));
  BOOST_TEST(told.next() == "w");
}

BOOST_AUTO_TEST_CASE(a_listener_ends_while_it_waits) {
  auto listener = listen();
  listener.reset();
  release(*store, take(*store, "w"));
  auto again = listen();
  release(*store, take(*store, "x"));
  BOOST_TEST(told.next() == "x");
}

BOOST_AUTO_TEST_CASE(a_release_wakes_who_waits_in_another_process) {
  blocking::client_options options;
  options.ttl = 1h;
  options.sessions = 2;
  options.holder_id = "a";
  blocking::client a{source, options};
  options.holder_id = "b";
  blocking::client b{source, options};
  auto held = a.acquire("w");
  BOOST_TEST_REQUIRE(held.ok());
  auto waiting = std::async(std::launch::async, [&] {
    blocking::acquire_options wait;
    wait.wait = true;
    wait.poll = 1h;
    return b.acquire("w", wait).ok();
  });
  // So that it waits, and listens, before there is something to hear: its
  // listener begins with "anything may be free", which is a look, too.
  while (admin.run("select count(*) from pg_stat_activity"
                   " where query like '/*%*/ listen %'")
         == "0")
    std::this_thread::yield();
  BOOST_TEST(held->release(exit_mode::finished).ok());
  BOOST_TEST_REQUIRE((waiting.wait_for(patience) == std::future_status::ready));
  BOOST_TEST(waiting.get());
}

BOOST_AUTO_TEST_SUITE_END()
