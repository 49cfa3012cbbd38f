// SPDX-License-Identifier: Apache-2.0
// What can go wrong with a Redis server.
#include "support/redis.hpp"
#include "support/tcp_proxy.hpp"
#include "support/times.hpp"

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdlib>
#include <filesystem>
#include <mutex>
#include <new>
#include <optional>
#include <ostream>
#include <thread>
#include <vector>

using namespace leasehold;
using namespace leasehold::backend;
using namespace std::chrono_literals;

namespace leasehold {

// For BOOST_TEST.
inline std::ostream& operator<<(std::ostream& out, ec code) {
  return out << to_string(code);
}

} // namespace leasehold

namespace {

using std::chrono::steady_clock;
using test::flow;

/// From then on this thread gets no memory.
thread_local auto memory_ends = steady_clock::time_point::max();

thread_local std::size_t allocations = 0;

bool has(const std::string& text, std::string_view part) {
  return text.find(part) != std::string::npos;
}

struct fixture {
  fixture() {
    side.run({"FLUSHALL"});
    st = source().open();
  }

  static store_source source(duration timeout = 20s,
                             std::string url = test::redis_url()) {
    store_options options;
    options.timeout = timeout;
    return test::redis_source(url, options);
  }

  /// The server's URL with another port.
  static std::string through(const test::tcp_proxy& proxy,
                             std::string url = test::redis_url()) {
    auto begin = url.rfind(':') + 1;
    return url.replace(begin, url.rfind('/') - begin,
                       std::to_string(proxy.port()));
  }

  static std::uint16_t port() {
    auto url = test::redis_url();
    return static_cast<std::uint16_t>(
      std::stoi(url.substr(url.rfind(':') + 1)));
  }

  static outcome run(store& on, const operation& op) {
    auto result = on.execute({&op, 1}).front();
    if (!result.detail.empty())
      BOOST_TEST_MESSAGE(result.detail);
    return result;
  }

  outcome acquire(const std::string& work_id, std::int64_t request = 0) {
    return run(*st, operation::acquire(work_id, "ann", 60s, request));
  }

  static token take(store& on, const std::string& work_id) {
    auto got = run(on, operation::acquire(work_id, "ann", 60s));
    BOOST_TEST_REQUIRE(got.code == ec::none);
    return internal::token_access::make(work_id, "ann", got.number, 0);
  }

  token take(const std::string& work_id) {
    return take(*st, work_id);
  }

  ec renew(const token& tok) {
    return run(*st, operation::renew(tok, 60s)).code;
  }

  /// A setting of the server, put back at the end.
  struct setting {
    setting(fixture& home, std::string its_name, const std::string& value)
      : side(home.side), name(std::move(its_name)) {
      side.run({"CONFIG", "SET", name, value});
    }

    ~setting() {
      side.run({"CONFIG", "SET", name, name == "appendonly" ? "yes" : "0"});
      side.run({"CONFIG", "SET", "maxmemory-policy", "noeviction"});
    }

    test::side_connection& side;
    std::string name;
  };

  /// Another server, which copies the first one until it is told otherwise.
  struct replica {
    replica(test::side_connection& of, std::uint16_t port) : first(of) {
      first.run({"CONFIG", "SET", "repl-diskless-sync-delay", "0"});
      shell("mkdir replica.d; ${LEASEHOLD_TEST_REDIS_PROGRAM:-redis-server} "
            "--port 0 --unixsocket "
            + folder + "/replica --dir " + folder + "/replica.d --pidfile "
            + folder
            + "/replica.pid --appendonly yes --requirepass lease --masterauth "
              "lease --daemonize yes --replicaof 127.0.0.1 "
            + std::to_string(port) + " >log.replica");
      for (auto end = steady_clock::now() + 20s; !side;)
        try {
          side.emplace("replica");
        } catch (const std::runtime_error&) {
          BOOST_TEST_REQUIRE((steady_clock::now() < end));
        }
    }

    ~replica() {
      first.run({"REPLICAOF", "NO", "ONE"});
      // It would not listen to anything milder while it writes its first log.
      shell("kill -KILL $(cat replica.pid)");
    }

    void shell(const std::string& command) const {
      BOOST_TEST(std::system(("cd " + folder + " && " + command).c_str()) == 0);
    }

    const std::string folder = test::environment("LEASEHOLD_TEST_REDIS_FOLDER");
    test::side_connection& first;
    std::optional<test::side_connection> side;
  };

  test::side_connection side;
  store_ptr st;
};

} // namespace

void* operator new(std::size_t size) {
  ++allocations;
  if (steady_clock::now() < memory_ends)
    if (auto result = std::malloc(size))
      return result;
  throw std::bad_alloc{};
}

// A sanitizer's own version of this form would not call the one above.
void* operator new(std::size_t size, const std::nothrow_t&) noexcept {
  try {
    return operator new(size);
  } catch (const std::bad_alloc&) {
    return nullptr;
  }
}

void operator delete(void* ptr) noexcept {
  std::free(ptr);
}

void operator delete(void* ptr, std::size_t) noexcept {
  std::free(ptr);
}

BOOST_FIXTURE_TEST_SUITE(redis_suite, fixture)

BOOST_AUTO_TEST_CASE(scripts_that_were_flushed_come_back_unseen) {
  auto tok = take("job");
  for (int i = 0; i < 3; ++i) {
    side.run({"SCRIPT", "FLUSH"});
    BOOST_TEST(renew(tok) == ec::none);
  }
}

BOOST_AUTO_TEST_CASE(a_restart_is_survived_by_the_store_and_by_the_leases) {
  auto tok = take("job");
  BOOST_TEST(run(*st, operation::checkpoint(tok, 60s, "half")).ok());
  test::server("stop");
  BOOST_TEST(renew(tok) == ec::unavailable);
  test::server("start");
  // A failed attempt to connect is followed by a pause.
  auto end = steady_clock::now() + 20s;
  while (renew(tok) != ec::none)
    BOOST_TEST_REQUIRE((steady_clock::now() < end));
  BOOST_TEST(run(*st, operation::read(tok)).previous.state.value() == "half");
}

// contract 315
BOOST_AUTO_TEST_CASE(a_stopped_server_holds_nobody_up_and_does_nothing_late) {
  auto quick = source(3s).open();
  auto tok = take("job");
  BOOST_TEST(run(*quick, operation::renew(tok, 60s)).code == ec::none);
  test::server("freeze");
  auto before = steady_clock::now();
  auto got = run(*quick, operation::acquire("late", "bob", 60s, 7));
  BOOST_TEST((steady_clock::now() - before < 3s + test::longest_stall));
  BOOST_TEST(got.code == ec::unknown_outcome);
  // Nobody answers a connect, either.
  before = steady_clock::now();
  BOOST_TEST(run(*quick, operation::renew(tok, 60s)).code == ec::unavailable);
  BOOST_TEST((steady_clock::now() - before < 3s + test::longest_stall));
  test::server("thaw");
  // The server finds the call in its socket, and that it is too late.
  BOOST_TEST(acquire("late").code == ec::none);
  BOOST_TEST(renew(tok) == ec::none);
}

BOOST_AUTO_TEST_CASE(a_lost_reply_is_unknown_and_the_call_may_be_repeated) {
  test::tcp_proxy proxy{port()};
  auto far = source(3s, through(proxy)).open();
  auto tok = take("job");
  BOOST_TEST(run(*far, operation::renew(tok, 60s)).code == ec::none);
  proxy.swallow(flow::to_client);
  auto op = operation::acquire("other", "ann", 60s, 4711);
  BOOST_TEST(run(*far, op).code == ec::unknown_outcome);
  proxy.heal();
  auto end = steady_clock::now() + 20s;
  auto got = run(*far, op);
  for (; !got.ok(); got = run(*far, op))
    BOOST_TEST_REQUIRE((steady_clock::now() < end));
  // It was applied the first time.
  BOOST_TEST(got.number == acquire("other", 4711).number);
  BOOST_TEST(acquire("other", 1).code == ec::lease_held);
  // A request that is not sent to the end has no effect.
  proxy.cut_after(flow::to_server, 1000);
  auto large = operation::checkpoint(tok, 60s, std::string(100'000, 'x'));
  auto cut = run(*far, large).code;
  BOOST_TEST((cut == ec::unavailable || cut == ec::unknown_outcome));
  BOOST_TEST(!run(*st, operation::read(tok)).previous.state.has_value());
}

BOOST_AUTO_TEST_CASE(a_reply_that_is_due_is_not_taken_for_the_next_one) {
  test::tcp_proxy proxy{port()};
  auto far = source(2s, through(proxy)).open();
  take("held");
  auto free = operation::acquire("free", "bob", 60s);
  auto held = operation::acquire("held", "bob", 60s);
  BOOST_TEST(run(*far, held).code == ec::lease_held);
  proxy.delay(flow::to_client, 3s);
  auto failed = false;
  memory_ends = steady_clock::now() + 1s;
  try {
    far->execute({&free, 1});
  } catch (const std::bad_alloc&) {
    failed = true;
  }
  memory_ends = steady_clock::time_point::max();
  // What was granted arrives while this call waits.
  BOOST_TEST(run(*far, held).code == ec::unavailable);
  BOOST_TEST(failed);
}

// Another one may have taken its place, and know better.
BOOST_AUTO_TEST_CASE(
  a_server_that_takes_no_writes_does_not_say_who_holds_what) {
  test::tcp_proxy proxy{port()};
  store_ptr leases;
  store_ptr locks;
  auto open = [&] {
    leases = source(20s, through(proxy)).open();
    locks = source(20s, through(proxy) + "?layout=locks").open();
  };
  open();
  auto held = operation::acquire("held", "bob", 60s);
  auto elsewhere = internal::token_access::make("job", "ann", 4711, 0);
  std::vector<operation> ops{held,
                             operation::renew(elsewhere, 60s),
                             operation::release(elsewhere, exit_mode::finished),
                             operation::forget(elsewhere),
                             operation::fence(elsewhere),
                             operation::read(elsewhere),
                             operation::checkpoint(elsewhere, 60s, "x")};
  BOOST_TEST(run(*leases, held).ok());
  BOOST_TEST(run(*locks, held).ok());
  using command = std::vector<std::string>;
  const std::pair<command, command> faults[]
    = {{{"REPLICAOF", "127.0.0.1", "1"}, {"REPLICAOF", "NO", "ONE"}},
       {{"CONFIG", "SET", "min-replicas-to-write", "1"},
        {"CONFIG", "SET", "min-replicas-to-write", "0"}}};
  for (auto& [begin, end] : faults) {
    side.run(begin);
    // Some versions apply the second one to scripts only if we ask, and we see
    // that when a session begins.
    if (has(side.run({"INFO", "server"}), "redis_version:6."))
      open();
    auto sessions = proxy.accepted();
    for (auto& op : ops)
      BOOST_TEST_CONTEXT(begin[0] << ", " << to_string(op.kind)) {
        BOOST_TEST(run(*leases, op).code == ec::unavailable);
        if (op.kind != op_kind::checkpoint)
          BOOST_TEST(run(*locks, op).code == ec::unavailable);
      }
    auto listed = leases->list({});
    BOOST_TEST((listed.is_replica || listed.code == ec::unavailable));
    BOOST_TEST(locks->list({}).code == ec::unavailable);
    // Each time they look for the right one.
    BOOST_TEST(proxy.accepted() >= sessions + 2 * ops.size() - 3);
    side.run(end);
    BOOST_TEST(!leases->list({}).is_replica);
    BOOST_TEST(run(*leases, ops[1]).code == ec::fenced);
    BOOST_TEST(run(*locks, ops[1]).code == ec::fenced);
  }
}

BOOST_AUTO_TEST_CASE(everybody_goes_on_at_a_replica_that_took_over) {
  auto folder = test::environment("LEASEHOLD_TEST_REDIS_FOLDER");
  auto lead_to = [way = folder + "/way"](const char* socket) {
    std::filesystem::remove(way);
    std::filesystem::create_symlink(socket, way);
  };
  lead_to("socket");
  std::vector<store_ptr> clients;
  std::vector<token> copied;
  std::vector<token> missed;
  for (auto id : {"a", "b", "c"}) {
    clients.push_back(
      source(5s, "redis://:lease@/1?socket=" + folder + "/way").open());
    copied.push_back(take(*clients.back(), id));
  }
  // The first server's data gets another name by this.
  replica next{side, port()};
  // Waits for what this connection has written, and all before that.
  side.run({"SET", "last", "1"});
  BOOST_TEST_REQUIRE(side.run({"WAIT", "1", "10000"}) == "1");
  next.side->run({"REPLICAOF", "NO", "ONE"});
  for (auto& client : clients)
    missed.push_back(
      take(*client, "missed by " + std::to_string(missed.size())));
  lead_to("replica");
  side.run({"REPLICAOF", "127.0.0.1", "1"});
  for (std::size_t i = 0; i < clients.size(); ++i) {
    auto& client = *clients[i];
    auto end = steady_clock::now() + 20s;
    while (run(client, operation::renew(copied[i], 60s)).code != ec::none)
      BOOST_TEST_REQUIRE((steady_clock::now() < end));
    auto& tok = missed[i];
    BOOST_TEST(run(client, operation::renew(tok, 60s)).code == ec::fenced);
    BOOST_TEST(take(client, tok.work_id()).number() > tok.number());
    auto& other = copied[(i + 1) % clients.size()];
    BOOST_TEST(run(client, operation::acquire(other.work_id(), "bob", 1s)).code
               == ec::lease_held);
  }
}

BOOST_AUTO_TEST_CASE(a_server_that_would_forget_leases_is_refused) {
  auto found = [](const std::string& more = {}) {
    return source(20s, test::redis_url() + more).check_schema();
  };
  BOOST_TEST(found().ok());
  {
    setting off{*this, "appendonly", "no"};
    auto why = found();
    BOOST_TEST(why.code == ec::store_failed);
    BOOST_TEST(why.also == ec::config_invalid);
    BOOST_TEST(has(why.detail, "config set appendonly yes"));
    BOOST_TEST(has(why.detail, "durability=none"));
    BOOST_TEST(found("?durability=none").ok());
    // Not only where somebody looks first.
    BOOST_TEST(run(*source().open(), operation::acquire("x", "ann", 1s)).code
               == ec::store_failed);
  }
  setting limit{*this, "maxmemory", "100mb"};
  BOOST_TEST(found().ok());
  side.run({"CONFIG", "SET", "maxmemory-policy", "volatile-lru"});
  BOOST_TEST(found().ok());
  side.run({"CONFIG", "SET", "maxmemory-policy", "allkeys-lru"});
  auto why = found("?durability=none");
  BOOST_TEST(why.code == ec::store_failed);
  BOOST_TEST(has(why.detail, "noeviction"));
}

BOOST_AUTO_TEST_CASE(a_full_server_keeps_and_releases_leases_and_adds_none) {
  auto tok = take("job");
  auto other = take("other");
  auto doomed = take("doomed");
  BOOST_TEST(run(*st, operation::checkpoint(tok, 60s, "41")).ok());
  setting limit{*this, "maxmemory", "1"};
  BOOST_TEST(renew(other) == ec::none);
  std::vector<operation> ops{operation::checkpoint(tok, 60s, "142"),
                             operation::acquire("next", "ann", 60s),
                             operation::acquire("job", "bob", 60s),
                             operation::read(tok),
                             operation::renew(other, 60s),
                             operation::checkpoint(tok, 60s, "42"),
                             operation::acquire("next", "ann", 60s),
                             operation::release(other, exit_mode::finished),
                             operation::fence(doomed)};
  auto got = st->execute(ops);
  BOOST_TEST(got[0].code == ec::unavailable);
  BOOST_TEST(got[1].code == ec::unavailable);
  for (auto part : {"OOM", "no memory left for new leases", "maxmemory"})
    BOOST_TEST(has(got[1].detail, part));
  BOOST_TEST(got[2].code == ec::lease_held);
  BOOST_TEST(got[3].previous.state.value() == "41");
  BOOST_TEST(got[4].code == ec::none);
  // It needs no more memory than the one before.
  BOOST_TEST(got[5].code == ec::none);
  BOOST_TEST(got[6].code == ec::unavailable);
  BOOST_TEST(got[7].code == ec::none);
  BOOST_TEST(got[8].code == ec::none);
  BOOST_TEST(renew(doomed) == ec::fenced);
  side.run({"CONFIG", "SET", "maxmemory", "0"});
  BOOST_TEST(acquire("next").code == ec::none);
  BOOST_TEST(run(*st, operation::read(tok)).previous.state.value() == "42");
}

// As docs/guides/stores.md has it.
BOOST_AUTO_TEST_CASE(a_user_of_its_own_needs_no_more_than_the_manual_says) {
  if (has(side.run({"INFO", "server"}), "redis_version:5."))
    return;
  auto url = test::redis_url();
  url.replace(url.find("default:lease@"), 14, "pool@");
  BOOST_TEST(source(20s, url).check_schema().code == ec::store_failed);
  side.run({"ACL", "SETUSER", "pool", "on", "nopass", "~leasehold_leases:*",
            "resetchannels", "&leasehold_leases:names", "+@read", "+@write",
            "+eval", "+evalsha", "+script", "+info", "+time", "+select",
            "+publish", "+subscribe"});
  auto own = source(20s, url).open();
  auto tok = take(*own, "job");
  std::atomic<int> heard{0};
  auto ear = own->listen([&](std::span<const std::string>) { ++heard; });
  for (auto& op : {operation::checkpoint(tok, 60s, "x"), operation::fence(tok),
                   operation::acquire("next", "ann", 1s)})
    BOOST_TEST(run(*own, op).ok());
  BOOST_TEST(own->list({}).rows.size() == 2u);
  for (auto end = steady_clock::now() + 20s; heard == 0;
       std::this_thread::sleep_for(10ms))
    BOOST_TEST_REQUIRE((steady_clock::now() < end));
  // It is that user, and not the one that may do everything.
  url += "?table=other";
  BOOST_TEST(
    has(run(*source(20s, url).open(), operation::acquire("x", "a", 1s)).detail,
        "NOPERM"));
  side.run({"ACL", "DELUSER", "pool"});
}

BOOST_AUTO_TEST_CASE(a_key_of_another_program_is_named_wherever_one_looks) {
  const std::string key = "leasehold_leases:lease:theirs";
  take("good");
  side.run({"SET", key, "by somebody"});
  list_query one;
  one.work_id = "theirs";
  auto listed = st->list(one);
  BOOST_TEST(listed.also == ec::not_a_store);
  BOOST_TEST(has(listed.detail, key));
  BOOST_TEST(has(acquire("theirs").detail, key));
  auto all = st->list({});
  BOOST_TEST(all.code == ec::none);
  BOOST_TEST(all.rows.size() == 1u);
  BOOST_TEST(has(all.detail, key));
  side.run({"DEL", key});
  BOOST_TEST(st->list({}).detail == "");
  BOOST_TEST(st->list(one).code == ec::none);
  BOOST_TEST(st->list(one).rows.empty());
  BOOST_TEST(acquire("theirs").code == ec::none);
  BOOST_TEST(st->list(one).rows.size() == 1u);
}

BOOST_AUTO_TEST_CASE(the_first_list_names_a_key_of_another_program) {
  const std::string key = "leasehold_leases:lease:theirs";
  take("good");
  side.run({"EVAL", "for i = 1, 5000 do redis.call('SET', i, '') end", "0"});
  side.run({"RPUSH", key, "by somebody"});
  auto all = st->list({});
  BOOST_TEST(all.code == ec::none);
  BOOST_TEST(all.rows.size() == 1u);
  BOOST_TEST(has(all.detail, key + "\" holds a list"), all.detail);
  list_query others;
  others.prefix = "g";
  BOOST_TEST(source().open()->list(others).detail == "");
  side.run({"RENAME", key, "leasehold_leases:number"});
  BOOST_TEST(has(st->list({}).detail, "leasehold_leases:number"));
}

BOOST_AUTO_TEST_CASE(a_record_that_cannot_be_used_is_named_and_harms_no_other) {
  const std::string lease = "leasehold_leases:lease:";
  auto tok = take("good");
  take("damaged");
  take("taken");
  side.run({"SET", lease + "taken", "by somebody"});
  side.run({"HSET", "leasehold_leases:records", lease + "damaged", "1 2"});
  side.run({"HDEL", lease + "good", "sequence", "acquired", "previous_exit"});
  for (std::string id : {"damaged", "taken"}) {
    list_query one;
    one.work_id = id;
    auto listed = st->list(one);
    BOOST_TEST(listed.also == ec::not_a_store);
    BOOST_TEST(has(listed.detail, lease + id));
  }
  side.run({"HDEL", "leasehold_leases:records", lease + "taken"});
  for (std::string id : {"damaged", "taken"}) {
    auto got = acquire(id);
    BOOST_TEST(got.also == ec::not_a_store);
    BOOST_TEST(has(got.detail, lease + id));
  }
  BOOST_TEST(run(*st, operation::checkpoint(tok, 60s, "x", 1)).ok());
  auto all = st->list({});
  BOOST_TEST(all.code == ec::none);
  BOOST_TEST_REQUIRE(all.rows.size() == 1u);
  BOOST_TEST(all.rows[0].work_id == "good");
  BOOST_TEST(has(all.detail, lease + "damaged"));
  sweep_query old;
  old.include_expired = true;
  BOOST_TEST(st->sweep(old).code == ec::none);
  side.run({"SET", "leasehold_leases:number", "many"});
  BOOST_TEST(has(acquire("next").detail, "leasehold_leases:number"));
  side.run({"SET", "leasehold_leases:records", "by somebody"});
  BOOST_TEST(has(acquire("next").detail, "leasehold_leases:records"));
  BOOST_TEST(has(st->list({}).detail, "leasehold_leases:records"));
}

BOOST_AUTO_TEST_CASE(a_wrong_password_is_a_matter_for_people) {
  auto url = test::redis_url();
  url.replace(url.find(":lease@"), 7, ":s3cret@");
  auto why = source(20s, url).check_schema();
  BOOST_TEST(why.code == ec::store_failed);
  BOOST_TEST(has(why.detail, "password"));
  BOOST_TEST(!has(why.detail, "s3cret"));
  // The keys of another program.
  side.run({"SET", "leasehold_leases:lease:taken", "by somebody"});
  auto got = acquire("taken");
  BOOST_TEST(got.code == ec::store_failed);
  BOOST_TEST(got.also == ec::not_a_store);
}

BOOST_AUTO_TEST_CASE(what_fails_at_the_names_has_no_effect) {
  const std::string names = "leasehold_leases:names";
  auto tok = take("old");
  side.run({"RENAME", names, "aside"});
  side.run({"SET", names, "by somebody"});
  BOOST_TEST(acquire("new").also == ec::not_a_store);
  BOOST_TEST(run(*st, operation::forget(tok)).also == ec::not_a_store);
  side.run({"RENAME", "aside", names});
  BOOST_TEST(renew(tok) == ec::none);
  BOOST_TEST(acquire("new").code == ec::none);
}

BOOST_AUTO_TEST_CASE(numbers_grow_also_where_the_last_writes_are_lost) {
  auto tok = take("job");
  side.run({"FLUSHDB"});
  BOOST_TEST(take("job").number() > tok.number());
  // And where the clock goes back.
  side.run({"SET", "leasehold_leases:number", "8000000000000000"});
  BOOST_TEST(take("next").number() == 8'000'000'000'000'001);
}

BOOST_AUTO_TEST_CASE(numbers_are_exact_up_to_the_largest) {
  auto tok = take("job");
  const std::string key = "leasehold_leases:number";
  // Lua's numbers end at 9007199254740992.
  side.run({"SET", key, "9007199254740992"});
  BOOST_TEST(take("a").number() == 9'007'199'254'740'993);
  BOOST_TEST(take("b").number() == 9'007'199'254'740'994);
  side.run({"SET", key, "9223372036854775807"});
  for (auto& op :
       {operation::acquire("c", "ann", 60s), operation::fence(tok)}) {
    auto got = run(*st, op);
    BOOST_TEST(got.code == ec::store_failed);
    BOOST_TEST(has(got.detail, "token space exhausted"));
    BOOST_TEST(has(got.detail, key));
  }
  BOOST_TEST(renew(tok) == ec::none);
}

BOOST_AUTO_TEST_CASE(a_server_that_took_over_with_a_slow_clock_goes_on_above) {
  const std::string key = "leasehold_leases:number";
  st = source(20s, test::redis_url() + "?tokens=counter").open();
  take("job");
  auto before = std::stoll(side.run({"GET", key}));
  constexpr std::int64_t hour_us = 3'600'000'000;
  // The other one was an hour ahead, and what it did last is lost.
  side.run({"SET", key, std::to_string(before + hour_us)});
  auto lost = take("lost").number();
  side.run({"SET", key, std::to_string(before)});
  side.run({"SET", key + ":server", "another"});
  auto next = take("next").number();
  BOOST_TEST(next > lost);
  BOOST_TEST(take("one more").number() == next + 1);
}

BOOST_AUTO_TEST_CASE(clock_tokens_survive_a_process_without_the_option) {
  const std::string key = "leasehold_leases:number";
  auto url = test::environment("LEASEHOLD_TEST_REDIS") + "?tokens=clock";
  auto clocked = source(20s, url).open();
  auto draw = [&](const char* work_id) {
    return run(*clocked, operation::acquire(work_id, "ann", 60s)).number;
  };
  draw("first");
  side.run({"SET", key + ":server", "another"});
  take("without the option");
  auto backup = side.run({"GET", key});
  auto lost = draw("lost");
  side.run({"SET", key, backup});
  BOOST_TEST(draw("next") > lost);
}

BOOST_AUTO_TEST_CASE(a_password_that_lags_the_server_is_an_outage) {
  auto is_rotated = std::make_shared<std::atomic<bool>>(false);
  store_options options;
  options.timeout = 20s;
  options.get_credentials = [is_rotated] {
    return credentials{"", *is_rotated ? "second" : "lease"};
  };
  for (auto* layout : {"layout=leases", "layout=locks"}) {
    *is_rotated = false;
    auto own = test::redis_source(test::redis_url(layout), options).open();
    auto op = operation::renew(take(*own, "job"), 60s);
    side.run({"CONFIG", "SET", "requirepass", "second"});
    side.run({"CLIENT", "KILL", "TYPE", "normal"});
    BOOST_TEST(run(*own, op).code == ec::unavailable);
    *is_rotated = true;
    for (auto end = steady_clock::now() + 20s; !run(*own, op).ok();
         std::this_thread::sleep_for(10ms))
      BOOST_TEST_REQUIRE((steady_clock::now() < end));
    side.run({"CONFIG", "SET", "requirepass", "lease"});
  }
}

BOOST_AUTO_TEST_CASE(what_a_hosted_server_hides_is_not_held_against_it) {
  test::tcp_proxy proxy{port()};
  proxy.replace("maxmemory", "something");
  BOOST_TEST(source(20s, through(proxy) + "?layout=locks").check_schema().detail
             == "");
  proxy.heal();
  proxy.replace("\nINFO\r", "\nNOPE\r");
  BOOST_TEST(
    has(source(20s, through(proxy)).check_schema().detail, "needs INFO"));
}

BOOST_AUTO_TEST_CASE(keys_have_a_hash_tag_on_request) {
  take(*source(20s, test::redis_url("hash-tag=on")).open(), "job");
  BOOST_TEST(side.run({"HLEN", "{leasehold_leases}:records"}) == "1");
}

BOOST_AUTO_TEST_CASE(a_single_server_is_not_taken_for_a_group) {
  auto url = test::redis_url("replicas=0");
  url.insert(url.rfind('/'), ",localhost:" + std::to_string(port()));
  BOOST_TEST(
    has(source(20s, url).check_schema().detail, "name only the primary"));
  BOOST_TEST(has(
    source(20s, test::redis_url("sentinel=x&replicas=0")).check_schema().detail,
    "is not a Sentinel"));
}

BOOST_AUTO_TEST_CASE(sessions_share_the_search_while_there_is_no_primary) {
  test::tcp_proxy first{port()};
  test::tcp_proxy second{port()};
  first.refuse();
  second.refuse();
  auto url = through(first, test::redis_url("sentinel=x&replicas=0"));
  url.insert(url.rfind('/'), ",127.0.0.1:" + std::to_string(second.port()));
  auto shared = source(2s, url);
  auto op = operation::acquire("job", "ann", 60s);
  BOOST_TEST(run(*shared.open(), op).code == ec::unavailable);
  for (auto* x : {&first, &second}) {
    x->heal();
    x->swallow();
  }
  auto began = steady_clock::now();
  std::vector<std::jthread> sessions(30);
  for (auto& x : sessions)
    x = std::jthread{[&] { shared.open()->execute({&op, 1}); }};
  sessions.clear();
  auto turns = static_cast<std::size_t>((steady_clock::now() - began) / 400ms);
  BOOST_TEST(first.accepted() > 0u);
  BOOST_TEST(first.accepted() <= turns);
  BOOST_TEST(second.accepted() <= turns);
}

BOOST_AUTO_TEST_CASE(tls_to_a_plain_port_gets_the_other_scheme) {
  auto why = source(500ms, test::redis_url().insert(5, "s")).check_schema();
  BOOST_TEST(has(why.detail, "write redis://"), why.detail);
}

BOOST_AUTO_TEST_CASE(a_unix_socket_will_do) {
  auto path = test::environment("LEASEHOLD_TEST_REDIS_FOLDER") + "/socket";
  auto local = source(20s, "redis://:lease@/1?socket=" + path).open();
  take("job");
  BOOST_TEST(run(*local, operation::acquire("job", "bob", 1s)).code
             == ec::lease_held);
}

BOOST_AUTO_TEST_CASE(renewals_with_mixed_ttls_take_the_fast_path) {
  std::vector<operation> ops;
  for (int i = 0; i < 20; ++i)
    ops.push_back(operation::renew(take("job" + std::to_string(i)),
                                   i % 2 == 0 ? 300h : 200h));
  // The shorter one comes last, and must not undo the longer.
  ops.push_back(ops.front());
  ops.back().ttl = 200h;
  auto got = st->execute(ops);
  for (std::size_t i = 0; i < ops.size(); ++i) {
    BOOST_TEST_REQUIRE(got[i].ok());
    // The general script would answer the last with the later expiry.
    BOOST_TEST(got[i].expires_us == got[i].now_us + ops[i].ttl.count());
    auto stored = st->list({.work_id = ops[i].work_id}).rows.at(0).expires_us;
    BOOST_TEST(stored == got[i % 20].expires_us);
  }
}

BOOST_AUTO_TEST_CASE(a_batch_of_renewals_allocates_nothing_for_each_lease) {
  std::vector<operation> ops;
  while (ops.size() < 256)
    ops.push_back(operation::renew(take(std::to_string(ops.size())), 1h));
  allocations = 0;
  auto got = st->execute(ops);
  auto needed = allocations;
  BOOST_TEST(got.back().ok());
  BOOST_TEST(needed < ops.size() / 2);
}

BOOST_AUTO_TEST_CASE(leases_with_the_same_times_are_still_judged_one_by_one) {
  std::vector<operation> ops;
  while (ops.size() < 20)
    ops.push_back(operation::renew(take(std::to_string(ops.size())), 1h));
  auto renew_with = [&](auto change) {
    BOOST_TEST_REQUIRE(st->execute(ops).back().ok());
    auto changed = ops;
    change(changed.back());
    return st->execute(changed).back().code;
  };
  BOOST_TEST(renew_with([](operation& x) { ++x.number; }) == ec::fenced);
  BOOST_TEST(renew_with([](operation& x) { x.holder_id = "an"; })
             == ec::fenced);
}

BOOST_AUTO_TEST_CASE(who_listens_hears_of_releases_and_of_gaps) {
  std::mutex mtx;
  std::condition_variable changed;
  std::vector<std::string> heard;
  auto tell = [&](std::span<const std::string> ids) {
    std::lock_guard guard{mtx};
    heard.push_back(ids.empty() ? "any" : ids[0]);
    changed.notify_all();
  };
  auto await = [&](std::size_t count) {
    std::unique_lock lock{mtx};
    BOOST_TEST_REQUIRE(
      changed.wait_for(lock, 10s, [&] { return heard.size() >= count; }));
    return heard.at(count - 1);
  };
  auto ear = st->listen(tell);
  BOOST_TEST(await(1) == "any");
  BOOST_TEST(
    run(*st, operation::release(take("a b"), exit_mode::finished)).ok());
  BOOST_TEST(await(2) == "a b");
  BOOST_TEST(run(*st, operation::forget(take("c"))).ok());
  BOOST_TEST(await(3) == "c");
  side.run({"CLIENT", "KILL", "TYPE", "pubsub"});
  BOOST_TEST(await(4) == "any");
}

BOOST_AUTO_TEST_SUITE_END()
