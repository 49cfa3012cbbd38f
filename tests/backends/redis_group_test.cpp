// SPDX-License-Identifier: Apache-2.0
// Redis behind Sentinels or as a cluster, with or without TLS. A case runs on
// the groups that it applies to.
#include "leasehold/redis/redis_group.hpp"
#include "leasehold/support/text.hpp"

#include "support/redis.hpp"

#include <array>
#include <atomic>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <future>
#include <thread>

using namespace leasehold;
using namespace leasehold::backend;
using namespace std::chrono_literals;

namespace {

namespace fs = std::filesystem;
using internal::replace_all;
using std::chrono::steady_clock;
using test::redis_url;
using test::side_connection;

#define SAYS(text, part)                                                       \
  do {                                                                         \
    const std::string said = (text);                                           \
    BOOST_TEST(said.find(part) != std::string::npos, said);                    \
  } while (false)

auto only_if(bool (*applies)()) {
  return boost::unit_test::precondition([=](auto) { return applies(); });
}

bool has_tls() {
  return redis_url().starts_with("rediss:");
}

bool has_sentinels() {
  return !test::is_redis_cluster();
}

void eventually(const std::function<bool()>& holds, duration limit = 60s) {
  for (auto end = steady_clock::now() + limit; !holds();
       std::this_thread::sleep_for(10ms))
    BOOST_TEST_REQUIRE((steady_clock::now() < end));
}

std::string folder() {
  return test::environment("LEASEHOLD_TEST_REDIS_FOLDER");
}

void group(const std::string& command) {
  test::run_server("LEASEHOLD_TEST_GROUP_SERVER", command);
}

int primary() {
  return std::stoi(fs::read_symlink(folder() + "/socket"));
}

side_connection node(int n) {
  return side_connection{std::to_string(n) + "/socket",
                         n >= 3 && has_sentinels()};
}

std::string port_of(int n) {
  return node(n).run({"CONFIG", "GET", has_tls() ? "tls-port" : "port"});
}

/// The URL of the group with server `n` as its only host.
std::string url_of(int n) {
  auto url = redis_url();
  auto hosts = url.find('@') + 1;
  return url.replace(hosts, url.find('/', hosts) - hosts,
                     "localhost:" + port_of(n));
}

class frozen {
public:
  explicit frozen(int n) {
    std::ifstream{folder() + '/' + std::to_string(n) + "/pid"} >> pid_;
    BOOST_TEST_REQUIRE(pid_ > 0);
    ::kill(pid_, SIGSTOP);
    eventually([this] {
      std::string stat;
      std::getline(std::ifstream{"/proc/" + std::to_string(pid_) + "/stat"},
                   stat);
      return stat.find(") T ") != std::string::npos;
    });
  }

  ~frozen() {
    ::kill(pid_, SIGCONT);
  }

private:
  pid_t pid_ = 0;
};

/// Moves the default table's hash slot to another node of the cluster, step by
/// step.
class slot_move {
public:
  slot_move(int from, int to)
    : from_(node(from)), to_(node(to)), port_(port_of(to)) {
    to_.run({"CLUSTER", "SETSLOT", slot_, "IMPORTING",
             from_.run({"CLUSTER", "MYID"})});
    from_.run({"CLUSTER", "SETSLOT", slot_, "MIGRATING", id_});
  }

  void move(const std::string& key) {
    from_.run(
      {"MIGRATE", "127.0.0.1", port_, key, "0", "60000", "AUTH", "lease"});
  }

  void finish() {
    while (from_.run({"CLUSTER", "COUNTKEYSINSLOT", slot_}) != "0")
      move(from_.run({"CLUSTER", "GETKEYSINSLOT", slot_, "1"}));
    for (auto* each : {&to_, &from_})
      each->run({"CLUSTER", "SETSLOT", slot_, "NODE", id_});
    // Wait until all nodes know the new epoch, because the next move needs a
    // higher one.
    for (int n = 0; n < 6; ++n)
      eventually([&] { return epoch_seen_by(node(n)) == epoch_seen_by(to_); });
  }

private:
  std::string epoch_seen_by(auto&& viewer) const {
    auto nodes = viewer.run({"CLUSTER", "NODES"});
    return internal::split(nodes.substr(nodes.find(id_ + " 127.")), ' ').at(6);
  }

  side_connection from_;
  side_connection to_;
  std::string port_;
  std::string id_ = to_.run({"CLUSTER", "MYID"});
  std::string slot_ = to_.run({"CLUSTER", "KEYSLOT", "leasehold_leases"});
};

store_source source(const std::string& url = redis_url(),
                    duration timeout = 20s) {
  store_options options;
  options.timeout = timeout;
  return test::redis_source(url, options);
}

std::string problem(const std::string& url) {
  return source(url).check_schema().detail;
}

outcome run(store& on, const operation& op) {
  return on.execute({&op, 1}).front();
}

/// Repeats the operation through an outage, as a holder does.
outcome insist(store& on, const operation& op) {
  outcome got;
  eventually([&] {
    got = run(on, op);
    BOOST_TEST_INFO(got.detail);
    return got.code != ec::unavailable && got.code != ec::unknown_outcome;
  });
  return got;
}

token take(store& on, const std::string& work_id) {
  auto got = insist(on, operation::acquire(work_id, "ann", 1h, 7));
  BOOST_TEST_REQUIRE(got.ok(), got.detail);
  return internal::token_access::make(work_id, "ann", got.number, 0);
}

struct ear {
  explicit ear(store& on)
    : link(on.listen([this](auto ids) { ++(ids.empty() ? gaps : releases); })) {
    eventually([this] { return gaps > 0; });
  }

  std::atomic<int> gaps{0};
  std::atomic<int> releases{0};
  std::unique_ptr<listener> link;
};

constexpr std::int64_t day_us = 86'400'000'000;

struct group_fixture {
  group_fixture() {
    side_connection{}.run({"FLUSHALL"});
  }

  store_ptr st = source().open();
  const std::string stem = test::redis_stem("leasehold_leases");
};

} // namespace

BOOST_FIXTURE_TEST_SUITE(redis_group_suite, group_fixture)

BOOST_AUTO_TEST_CASE(a_frozen_first_host_does_not_block_the_others) {
  frozen first{has_sentinels() ? 3 : 5};
  BOOST_TEST(problem(redis_url()) == "");
}

BOOST_AUTO_TEST_CASE(nothing_is_confirmed_that_too_few_replicas_have) {
  auto url = replace_all(redis_url(), "replicas=1", "replicas=2");
  auto tok = take(*st, "job");
  auto grant = operation::acquire("next", "ann", 1h, 9);
  auto is_unconfirmed
    = [](const std::string& at, const std::vector<operation>& ops) {
        // Each attempt opens a new connection, so that no earlier write of the
        // same connection can be what makes it wait for the replicas.
        outcome got;
        auto limit = 100ms;
        eventually([&] {
          got = source(at, limit *= 2).open()->execute(ops).front();
          return got.ok() || got.detail.find("replicas=2") != std::string::npos;
        });
        return got.code == ec::unknown_outcome;
      };
  {
    frozen replica{(primary() + 1) % 3};
    BOOST_TEST(!source(url, 300ms).inspect().ok());
    BOOST_TEST(source(redis_url()).inspect().ok());
    BOOST_TEST(is_unconfirmed(url, {grant}));
    BOOST_TEST(is_unconfirmed(url, {grant}));
    BOOST_TEST(is_unconfirmed(url + "&layout=locks&prefix={l}", {grant}));
    BOOST_TEST(is_unconfirmed(url, {operation::checkpoint(tok, 1h, "x")}));
    BOOST_TEST(is_unconfirmed(url, std::vector(20, operation::renew(tok, 1h))));
    BOOST_TEST(run(*st, operation::renew(tok, 1h)).ok());
    BOOST_TEST(source(url).open()->list({}).rows.size() == 2u);
  }
  BOOST_TEST(run(*source(url).open(), grant).ok());
}

BOOST_AUTO_TEST_CASE(a_full_primary_still_confirms_renewals) {
  auto tok = take(*st, "job");
  side_connection{}.run({"CONFIG", "SET", "maxmemory", "1"});
  BOOST_TEST(run(*st, operation::renew(tok, 1h)).detail == "");
  SAYS(run(*st, operation::acquire("next", "ann", 1h)).detail, "no memory");
  side_connection{}.run({"CONFIG", "SET", "maxmemory", "0"});
}

BOOST_AUTO_TEST_CASE(a_key_of_another_program_is_found) {
  side_connection{}.run({"SET", stem + "lease:theirs", "x"});
  SAYS(st->list({}).detail, stem + "lease:theirs");
}

// The permissions are those that docs/reference/redis.md lists.
BOOST_AUTO_TEST_CASE(a_user_needs_no_more_than_the_manual_says) {
  auto grant = [](const std::string& rules) {
    for (int n = 0; n < (has_sentinels() ? 3 : 6); ++n)
      node(n).run(internal::split("ACL SETUSER pool " + rules, ' '));
  };
  auto url = replace_all(redis_url(), "default:", "pool:");
  grant("on >lease ~" + stem + "* resetchannels &" + stem
        + "names +@read +@write +eval +evalsha +script +info +time +select "
          "+publish +subscribe");
  SAYS(problem(url), "+wait");
  grant("+wait +asking +cluster|slots");
  auto own = source(url).open();
  ear heard{*own};
  BOOST_TEST(run(*own, operation::forget(take(*own, "job"))).ok());
  eventually([&] { return heard.releases == 1; });
}

BOOST_AUTO_TEST_CASE(a_sentinel_names_its_primaries, *only_if(has_sentinels)) {
  auto bare = replace_all(redis_url(), "sentinel=leases&", "");
  for (auto* login : {"", ":lease@", "pool:lease@"}) {
    auto url = replace_all(bare, "default:lease@", login);
    SAYS(problem(url), "write " + source(url).display() + "&sentinel=leases");
  }
  SAYS(problem(bare + "&sentinel=other"), "watches \"leases\"");
}

BOOST_AUTO_TEST_CASE(a_sentinel_that_missed_a_failover_is_not_believed) {
  internal::redis_group known{internal::redis_settings{}};
  known.note_primary({"new", 1}, 2);
  BOOST_TEST(known.note_primary({"old", 1}, 1).host == "new");
  BOOST_TEST(known.note_primary({"old", 1}, 3).host == "old");
}

BOOST_AUTO_TEST_CASE(sentinels_may_have_a_password, *only_if(has_sentinels)) {
  auto url = replace_all(redis_url(), "default:", "app:");
  side_connection{}.run(
    {"ACL", "SETUSER", "app", "on", ">lease", "~*", "+@all"});
  std::array sentinels{node(3), node(4), node(5)};
  auto require = [&](const std::string& rule) {
    for (auto& each : sentinels)
      each.run({"ACL", "SETUSER", "default", "resetpass", rule});
  };
  require(">lease");
  BOOST_TEST(problem(url) == "");
  require(">own");
  SAYS(problem(url), "sentinel-password");
  BOOST_TEST(problem(url + "&sentinel-password=own") == "");
  std::ofstream{folder() + "/secret"} << "own\r\n";
  BOOST_TEST(problem(url + "&sentinel-password-file=" + folder() + "/secret")
             == "");
  for (auto& each : sentinels)
    each.run({"ACL", "SETUSER", "asker", "on", ">other",
              "+sentinel|get-master-addr-by-name", "+sentinel|master",
              "+sentinel|sentinels"});
  BOOST_TEST(problem(url + "&sentinel-user=asker&sentinel-password=other")
             == "");
  require("nopass");
}

BOOST_AUTO_TEST_CASE(what_a_cluster_cannot_do_has_a_next_step,
                     *only_if(test::is_redis_cluster)) {
  SAYS(problem(redis_url("layout=locks")), "prefix={locks}:");
  SAYS(problem(redis_url("layout=locks&prefix={}")), "prefix={locks}:");
  SAYS(problem(replace_all(redis_url(), "/?", "/1?")), "database number");
}

BOOST_AUTO_TEST_CASE(a_single_address_of_a_group_needs_a_choice_of_replicas) {
  // The parameter is replaced by one that changes nothing.
  auto url = replace_all(redis_url(), "replicas=1", "durability=aof");
  if (auto comma = url.find(','); comma != std::string::npos)
    url.erase(comma, url.find('/', comma) - comma);
  if (has_sentinels()) {
    SAYS(problem(replace_all(url, "sentinel=leases&", "")),
         "sentinel=leases&replicas=1");
    return;
  }
  for (const auto* layout : {"", "&layout=locks&prefix={locks}:"}) {
    auto got = run(*source(url + layout).open(),
                   operation::acquire("job", "ann", 60s));
    BOOST_TEST((got.also == ec::config_invalid));
    SAYS(got.detail, "replicas=1 to the URL, which needs two replicas");
    SAYS(got.detail, "replicas=0, which accepts");
    BOOST_TEST(problem(url + layout + "&replicas=0") == "");
  }
}

BOOST_AUTO_TEST_CASE(a_half_moved_slot_renews_leases_and_frees_none,
                     *only_if(test::is_redis_cluster)) {
  auto tok = take(*st, "job");
  BOOST_TEST(run(*st, operation::checkpoint(tok, 1h, "half")).ok());
  auto stale = internal::token_access::make("job", "ann", 1, 0);
  auto rival = operation::acquire("job", "bob", 1h);
  slot_move away{primary(), 3};
  for (auto* key : {"lease:job", "number:server", "records", "names", "number"})
    BOOST_TEST_CONTEXT(key) {
      away.move(stem + key);
      auto got = st->execute(std::vector{rival, operation::renew(stale, 1h),
                                         operation::renew(tok, 1h)});
      BOOST_TEST((got[0].code == ec::unavailable));
      BOOST_TEST((got[1].code == ec::unavailable));
      BOOST_TEST(got[2].expires_us - got[2].now_us == 1h / 1us, got[2].detail);
      BOOST_TEST(
        st->execute(std::vector(20, operation::renew(tok, 1h)))[0].ok());
      SAYS(st->list({}).detail, "being moved");
    }
  away.finish();
  BOOST_TEST((insist(*st, rival).code == ec::lease_held));
  BOOST_TEST(insist(*st, operation::read(tok)).previous.state.value_or("")
             == "half");
  BOOST_TEST(take(*st, "next").number() > tok.number());
  slot_move{3, primary()}.finish();
}

BOOST_AUTO_TEST_CASE(a_slot_moves_under_load,
                     *only_if(test::is_redis_cluster)) {
  std::vector<operation> ops;
  for (int i = 0; i < 50; ++i) {
    auto tok = take(*st, "job" + std::to_string(i));
    ops.push_back(operation::renew(tok, 1h));
    ops.push_back(operation::checkpoint(tok, 1h, "x"));
    ops.push_back(operation::acquire(tok.work_id(), "bob", 1h));
  }
  std::atomic<int> calls{0};
  std::atomic<int> wrong{0};
  std::jthread load{[&](const std::stop_token& stop) {
    for (; !stop.stop_requested(); ++calls) {
      auto got = st->execute(ops);
      for (std::size_t i = 0; i < ops.size(); ++i) {
        auto right
          = ops[i].kind == op_kind::acquire ? ec::lease_held : ec::none;
        wrong += !internal::is_one_of(
          got[i].code, std::array{right, ec::unavailable, ec::unknown_outcome});
      }
    }
  }};
  for (auto [from, to] : {std::pair{primary(), 3}, std::pair{3, primary()}}) {
    slot_move{from, to}.finish();
    eventually([&, before = calls.load()] { return calls > before + 2; });
  }
  load = {};
  BOOST_TEST(wrong == 0);
  BOOST_TEST(insist(*st, ops[1]).ok());
}

BOOST_AUTO_TEST_CASE(tls_verifies_both_sides, *only_if(has_tls)) {
  auto other = folder() + "/other";
  auto script = fs::path{test::environment("LEASEHOLD_TEST_GROUP_SERVER")}
                  .replace_filename("certificates");
  BOOST_TEST(std::system(("'" + script.string() + "' '" + other + "'").c_str())
             == 0);
  auto url = redis_url();
  auto before = [&](const char* part) { return url.substr(0, url.find(part)); };
  auto by_address = replace_all(url, "localhost", "127.0.0.1");
  SAYS(problem(by_address), "another name");
  BOOST_TEST((source(by_address).check_schema().also == ec::config_invalid));
  BOOST_TEST(problem(by_address + "&ssl-name=localhost") == "");
  SAYS(problem(replace_all(url, "/ca.pem", "/other/ca.pem")), "ssl-ca");
  SAYS(problem(replace_all(url, "/ca.pem", "/none.pem")), "none.pem");
  SAYS(problem(before("&ssl-ca")), "ssl-ca");
  SAYS(problem(before("&ssl-cert")), "ssl-cert");
  SAYS(problem(before("&ssl-ca").erase(5, 1)), "write rediss://");
  auto stranger = source(replace_all(url, "/client.", "/other/client."));
  SAYS(stranger.check_schema().detail, "ssl-cert");
  // Replaced certificate files take effect with the next connection.
  for (auto* file : {"/client.pem", "/client.key"}) {
    fs::copy_file(folder() + file, other + "/new");
    fs::rename(other + "/new", other + file);
  }
  BOOST_TEST(stranger.check_schema().detail == "");
}

BOOST_AUTO_TEST_CASE(a_frozen_primary_is_left_long_before_the_time_limit) {
  // In a cluster, the primary is also the only host that the URL names.
  st = source(has_sentinels() ? redis_url() : url_of(primary()), 5min).open();
  auto tok = take(*st, "job");
  BOOST_TEST(run(*st, operation::checkpoint(tok, 1h, "half")).ok());
  side_connection side;
  side.run({"SET", stem + "last", ""});
  BOOST_TEST(side.run({"WAIT", "2", "60000"}) == "2");
  ear heard{*st};
  group("freeze");
  auto caught = std::async(std::launch::async,
                           [&] { return run(*st, operation::renew(tok, 1h)); });
  group("promote");
  BOOST_TEST((caught.wait_for(60s) == std::future_status::ready));
  caught.get();
  // The limit of 15 s is below the 20 s after which silence alone would be
  // noticed.
  eventually([&] { return heard.gaps > 1; }, 15s);
  BOOST_TEST(insist(*st, operation::read(tok)).previous.state.value_or("")
             == "half");
  BOOST_TEST(take(*st, "next").number() > tok.number());
  eventually([&] {
    insist(*st, operation::forget(take(*st, "brief")));
    return heard.releases > 0;
  });
  group("mend");
}

BOOST_AUTO_TEST_CASE(a_primary_that_is_replaced_while_it_runs_is_left) {
  st = source(
         replace_all(redis_url(), "replicas=1", "replicas=0&tokens=counter"))
         .open();
  auto first = take(*st, "job").number();
  side_connection side;
  side.run({"SET", stem + "last", ""});
  BOOST_TEST(side.run({"WAIT", "2", "60000"}) == "2");
  // Keep the Sentinels from demoting the old primary, as if it were cut off
  // from them.
  side.run({"ACL", "SETUSER", "default", "-slaveof", "-replicaof"});
  group("promote");
  int count = 0;
  eventually([&] {
    return take(*st, std::to_string(++count)).number() > first + day_us;
  });
  side.run({"ACL", "SETUSER", "default", "+@all"});
  group("mend");
}

BOOST_AUTO_TEST_CASE(a_failover_of_a_live_primary_loses_no_confirmed_grant) {
  // The jump of such tokens shows that the new primary is in use.
  st = source(redis_url() + "&tokens=counter").open();
  std::size_t count = 0;
  auto take_next = [&] { return take(*st, std::to_string(++count)).number(); };
  auto first = take_next();
  auto failover = std::async(std::launch::async, group,
                             has_sentinels() ? "switch" : "usurp");
  eventually([&] { return take_next() > first + day_us / 2; });
  failover.get();
  group("mend");
  BOOST_TEST(source().open()->list({}).rows.size() == count);
}

BOOST_AUTO_TEST_CASE(one_frozen_replica_stops_no_write) {
  take(*st, "first");
  frozen replica{(primary() + 1) % 3};
  BOOST_TEST(run(*st, operation::acquire("next", "ann", 1h)).detail == "");
}

BOOST_AUTO_TEST_CASE(an_emptied_group_is_used_again) {
  auto same = source();
  take(*same.open(), "job");
  BOOST_TEST(side_connection{}.run({"EXISTS", stem + "identity"}) == "1");
  side_connection{}.run({"FLUSHALL"});
  take(*source().open(), "by another process");
  take(*same.open(), "job");
}

BOOST_AUTO_TEST_CASE(the_inspection_names_what_a_failover_would_cost) {
  auto with = [](const char* replicas) {
    return source(replace_all(redis_url(), "replicas=1", replicas))
      .inspect()
      .detail;
  };
  eventually([&] { return with("replicas=1").empty(); });
  BOOST_TEST(with("replicas=0") == "");
  SAYS(with("replicas=2"), "while one is down");
  auto replica = node((primary() + 1) % 3);
  replica.run({"CONFIG", "SET", "appendonly", "no"});
  SAYS(with("replicas=1"), "appendonly");
  replica.run({"CONFIG", "SET", "appendonly", "yes"});
}

BOOST_AUTO_TEST_SUITE_END()
