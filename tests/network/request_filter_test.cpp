// SPDX-License-Identifier: Apache-2.0
//
// What a node refuses, and how clients cope with nodes that fail.
#define LEASEHOLD_WITH_IO

#include "leasehold/backend/memory.hpp"
#include "leasehold/backend/open.hpp"
#include "leasehold/backend_actor.hpp"
#include "leasehold/caf_extensions/inbox.hpp"
#include "leasehold/fleet/completion.hpp"
#include "leasehold/fleet/control.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/fleet/roster.hpp"
#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/member/which_member.hpp"
#include "leasehold/network/client.hpp"
#include "leasehold/network/connect.hpp"
#include "leasehold/network/dialer.hpp"
#include "leasehold/network/node.hpp"
#include "leasehold/network/rules.hpp"
#include "leasehold/session/store_identity.hpp"

#include "network/raw_client.hpp"
#include "support/printing.hpp"

#include <boost/test/unit_test.hpp>

#include <array>
#include <atomic>
#include <random>
#include <set>

using namespace leasehold;
using namespace leasehold::network;
using namespace std::chrono_literals;
using backend::operation;

namespace {

/// A store whose replies a test can hold back.
struct gated_store : backend::store {
  gated_store(backend::store_ptr inner, std::mutex& mtx)
    : real(std::move(inner)), gate(mtx) {
    // nop
  }

  std::vector<backend::outcome>
  execute(std::span<const operation> ops) override {
    auto result = real->execute(ops);
    std::lock_guard lock{gate};
    return result;
  }

  backend::listing list(const backend::list_query& query) override {
    std::lock_guard lock{gate};
    return real->list(query);
  }

  backend::sweep_result sweep(const backend::sweep_query& query) override {
    return real->sweep(query);
  }

  backend::store_ptr real;
  std::mutex& gate;
};

struct io_config : internal::config_base<caf::id_block::leasehold> {
  io_config() {
    // Registers the middleman's types, whichever test ran first.
    basp_session::prepare();
    load<caf::io::middleman>();
  }
};

struct filter_fixture {
  std::unique_ptr<node> serve(node_options options = {}, bool is_gated = true) {
    options.listen = "127.0.0.1:0";
    backend::store_ptr store = root.share();
    if (is_gated)
      store = std::make_unique<gated_store>(std::move(store), gate);
    return std::make_unique<node>(sys, spawn_backend(sys, std::move(store)),
                                  options);
  }

  static backend::store_ptr open(const std::string& hosts,
                                 duration timeout = 60s) {
    enable_node_urls();
    backend::store_options options;
    options.timeout = timeout;
    return backend::store_source{"leasehold://" + hosts, options}.open();
  }

  static backend::outcome run(backend::store& on, const operation& op) {
    return on.execute({&op, 1}).at(0);
  }

  token take(const std::string& work_id, const std::string& holder) {
    auto got = run(root, operation::acquire(work_id, holder, 1h));
    BOOST_REQUIRE(got.ok());
    return internal::token_access::make(work_id, holder, got.number, 0);
  }

  static std::string names(backend::store& on, backend::list_query query) {
    auto got = on.list(query);
    BOOST_REQUIRE(got.code == ec::none && got.now_us > 0);
    std::string result;
    for (auto& row : got.rows)
      if (row.work_id != internal::identity_work_id)
        result.append(row.work_id).append(" ");
    return result;
  }

  /// Writes the records with which a pool becomes a member.
  ec join(backend::store& on, fleet::member x,
          const std::vector<std::string_view>& roster = {}) {
    auto id = "leasehold:member/" + std::to_string(++members);
    x.number = run(on, operation::acquire(id, x.holder_id, 1h)).number;
    x.roster += fleet::encode_roster(roster);
    auto tok = internal::token_access::make(id, x.holder_id, x.number, 0);
    return run(on, operation::checkpoint(tok, 1h, encode(x))).code;
  }

  void store_wish(const fleet::wish& x) {
    auto tok = take(record_id(x), "operator");
    root.execute(std::vector{operation::checkpoint(tok, 1h, encode(x)),
                             operation::release(tok, exit_mode::finished)});
  }

  /// The members with which the pool of `holder` shares work, as seen through
  /// the store `on`.
  static std::string peers(backend::store& on, const std::string& holder) {
    auto all = fleet::to_view_by_group(on.list(fleet::view_query())).members;
    auto self = std::ranges::find(all, holder, &fleet::member::holder_id);
    BOOST_REQUIRE(self != all.end());
    std::string result;
    for (auto& x : all)
      if (&x != &*self && are_peers(x, *self))
        result.append(x.holder_id).append(" ");
    return result;
  }

  int members = 0;
  const node_options group{.rights = {"a-", {"z/", "a/", "a/x"}}};
  const operation claim = operation::acquire("job", "ann", 1h, 7);
  backend::memory_store root;
  std::mutex gate;
  io_config cfg;
  caf::actor_system sys{cfg};
};

} // namespace

BOOST_FIXTURE_TEST_SUITE(request_filter_suite, filter_fixture)

BOOST_AUTO_TEST_CASE(a_subscriber_hears_of_a_release_with_a_foreign_deadline) {
  auto server = serve();
  raw_client peer{*server};
  peer.session.subscribe();
  peer.write(peer.session.take_output());
  BOOST_TEST(peer.expect<freed>().work_ids.empty());
  // The deadline is a time on the sender's clock. It is long past on ours, and
  // must be ignored.
  auto release = operation::release(take("job", "ann"), exit_mode::finished);
  peer.write(peer.frame(store_request{{release}, 1}));
  BOOST_TEST(peer.expect<store_reply>().outcomes.at(0).ok());
  BOOST_TEST(peer.expect<freed>().work_ids.at(0) == "job");
}

BOOST_AUTO_TEST_CASE(only_the_changes_of_the_fleet_can_be_asked_for) {
  take("b/job", "b-1");
  auto server = serve(group);
  raw_client peer{*server};
  peer.write(peer.frame(changes_request{{"b/"}}));
  auto got = peer.expect<changes>().recent;
  BOOST_TEST(got.code == ec::invalid_argument);
  BOOST_TEST(got.rows.empty());
}

BOOST_AUTO_TEST_CASE(other_messages_and_other_receivers_close_the_connection) {
  auto server = serve({.max_silence = 1h});
  raw_client killer{*server};
  killer.write(killer.frame(caf::exit_msg{nullptr, caf::exit_reason::kill}));
  BOOST_TEST(killer.next().empty());
  raw_client stray{*server};
  auto bytes = stray.frame(store_request{{claim}});
  // Address the message to another actor: byte 31, the last of CAF's header, is
  // part of the receiver's ID.
  --bytes[31];
  stray.write(bytes);
  BOOST_TEST(stray.next().empty());
  BOOST_TEST(names(*open(server->address()), {}) == "");
}

BOOST_AUTO_TEST_CASE(damaged_requests_never_touch_the_lease_of_another_group) {
  // A reply has clock readings, whose bytes can spell a short name.
  const std::string secret = "the progress of group b";
  auto tok = take("b/job", "b-holder");
  BOOST_REQUIRE(run(root, operation::checkpoint(tok, 1h, secret)).ok());
  auto before = root.list({}).rows;
  auto server = serve(group);
  std::mt19937 dice{1};
  for (int i = 0; i < 1500; ++i) {
    raw_client peer{*server};
    auto bytes
      = i % 4 == 0 ? peer.frame(list_request{})
        : i % 4 == 1
          ? peer.frame(watch_freed{})
          : peer.frame(store_request{{operation::checkpoint(tok, 1s, "x"),
                                      operation::acquire("a/job", "a-1", 1s)}});
    for (auto n = 1 + dice() % 3; n > 0; --n)
      bytes[dice() % bytes.size()]
        = static_cast<char>(dice() % 2 == 0 ? dice() : 0 - dice() % 2);
    peer.write(bytes);
    ::shutdown(peer.fd.get(), SHUT_WR);
    while (peer.receive())
      BOOST_REQUIRE(!peer.input.contains(secret)
                    && !peer.input.contains(tok.holder_id()));
  }
  backend::list_query query;
  query.prefix = "b/";
  BOOST_TEST((root.list(query).rows == before));
  BOOST_TEST(
    run(*open(server->address()), operation::acquire("z/new", "a-1", 1s)).ok());
}

BOOST_AUTO_TEST_CASE(a_header_that_announces_4_gib_is_refused_at_once) {
  auto server = serve();
  raw_client peer{*server};
  peer.write(peer.frame(store_request{}).replace(4, 4, 4, '\xFF'));
  BOOST_TEST(peer.expect<backend::outcome>().code == ec::state_too_large);
}

BOOST_AUTO_TEST_CASE(a_state_over_the_limit_of_the_node_fails_alone) {
  auto server = serve({.max_state_bytes = 10});
  auto tok = take("job", "ann");
  auto got = open(server->address())
               ->execute(std::vector{
                 operation::checkpoint(tok, 1h, std::string(11, 'x')),
                 operation::checkpoint(tok, 1h, std::string(5 * mebibyte, 'x')),
                 operation::checkpoint(tok, 1h, "fits")});
  BOOST_TEST(got.at(0).code == ec::state_too_large);
  BOOST_TEST(got.at(1).code == ec::state_too_large);
  BOOST_TEST(got.at(2).code == ec::none);
}

BOOST_AUTO_TEST_CASE(batches_and_lists_have_a_limit) {
  auto server = serve();
  raw_client peer{*server};
  store_request batch;
  for (std::uint32_t i = 0; i <= max_batch; ++i)
    batch.ops.push_back(operation::acquire(std::to_string(i), "ann", 1h));
  peer.write(peer.frame(batch));
  BOOST_TEST(peer.expect<backend::outcome>().code == ec::invalid_argument);
  peer.write(
    peer.frame(store_request{std::vector(max_state_copies + 1, claim)}));
  BOOST_TEST(peer.expect<store_reply>().outcomes.at(0).code
             == ec::invalid_argument);
  BOOST_TEST(names(root, {}) == "");
  root.execute(batch.ops);
  peer.write(peer.frame(list_request{}));
  BOOST_TEST(peer.expect<backend::listing>().code == ec::invalid_argument);
}

BOOST_AUTO_TEST_CASE(a_peer_has_a_limit_of_unanswered_requests) {
  auto server = serve();
  raw_client peer{*server};
  auto tok = take("job", "ann");
  // A client may have fewer reads outstanding than renewals, because each read
  // can cause a large reply.
  for (auto& [op, limit] :
       {std::pair{operation::renew(tok, 1h), max_outstanding},
        {operation::read(tok), max_state_copies}}) {
    std::unique_lock stall{gate};
    for (std::size_t i = 0; i <= limit; ++i)
      peer.write(peer.frame(store_request{{op}}));
    BOOST_TEST(peer.expect<store_reply>().outcomes.at(0).code
               == ec::unavailable);
    stall.unlock();
    for (std::size_t i = 0; i < limit; ++i)
      BOOST_TEST(peer.expect<store_reply>().outcomes.at(0).ok());
  }
}

// contract 425
BOOST_AUTO_TEST_CASE(a_full_node_keeps_its_clients_and_refuses_newcomers) {
  auto server = serve({.max_connections = 1, .max_silence = 1h});
  const raw_client idle{*server};
  auto store = open(server->address());
  BOOST_TEST(run(*store, claim).ok());
  auto refusal = run(*open(server->address()), claim);
  BOOST_TEST(refusal.code == ec::unavailable);
  BOOST_TEST(refusal.detail.find("limit of 1 connections")
             != std::string::npos);
  BOOST_TEST(run(*store, claim).ok());
}

// contract 425
BOOST_AUTO_TEST_CASE(a_full_node_makes_room_for_a_call_with_a_token) {
  auto server = serve({.max_connections = 2, .max_silence = 1h});
  auto renewal = operation::renew(take("job", "ann"), 1h);
  auto is_served = [](raw_client& x, const operation& op) {
    x.write(x.frame(store_request{{op}}));
    return x.expect<store_reply>().outcomes.at(0).code != ec::unavailable;
  };
  raw_client holder{*server};
  raw_client waiter{*server};
  raw_client late_holder{*server};
  BOOST_TEST(is_served(holder, renewal));
  BOOST_TEST(is_served(waiter, operation::acquire("job", "bob", 1h)));
  BOOST_TEST(is_served(late_holder, renewal));
  BOOST_TEST(waiter.next().empty());
  BOOST_TEST(is_served(holder, renewal));
}

// contract 423
BOOST_AUTO_TEST_CASE(a_reply_defers_the_states_that_would_make_it_large) {
  auto server = serve();
  const std::string state(backend::small_state_bytes, 'x');
  std::vector<operation> reads;
  for (auto* name : {"a", "b", "c"}) {
    auto tok = take(name, "ann");
    run(root,
        operation::checkpoint(tok, 1h, *name == 'c' ? state : state + 'y'));
    reads.emplace_back(operation::read(tok)).may_defer_state = *name != 'a';
  }
  auto got = open(server->address())->execute(reads);
  BOOST_TEST((got.at(0).previous.state == state + 'y'));
  BOOST_TEST(got.at(1).deferred_bytes == state.size() + 1);
  BOOST_TEST((got.at(2).previous.state == state));
}

BOOST_AUTO_TEST_CASE(only_a_peer_without_heartbeats_is_dropped) {
  std::atomic<int> dropped = 0;
  auto server = serve({.max_connections = 2,
                       .max_silence = 3s,
                       .on_refused = [&](auto&, auto&) { ++dropped; }});
  auto store = open(server->address());
  BOOST_TEST(run(*store, claim).ok());
  BOOST_TEST(raw_client{*server}.next().empty());
  BOOST_TEST(dropped == 1);
  // The idle client still counts toward the node's limit of connections.
  auto second = open(server->address());
  BOOST_TEST(run(*second, claim).ok());
  BOOST_TEST(run(*open(server->address()), claim).code == ec::unavailable);
}

BOOST_AUTO_TEST_CASE(a_group_writes_only_its_own_work_and_memberships) {
  auto server = serve(group);
  auto store = open(server->address());
  auto own = take("a/job", "a-1");
  for (auto& tok :
       {take("b/job", "a-1"), take("a/other", "b-1"),
        take("leasehold:member/1", "b-1"), take("leasehold:pause/a/", "a-1")})
    for (auto& op : {operation::acquire(tok.work_id(), tok.holder_id(), 1s),
                     operation::read(tok), operation::checkpoint(tok, 1s, "x"),
                     operation::renew(tok, 1s),
                     operation::release(tok, exit_mode::retired),
                     operation::forget(tok), operation::fence(tok)}) {
      auto got = store->execute(std::vector{op, operation::renew(own, 1h)});
      BOOST_TEST(got.at(0).code == ec::store_failed);
      BOOST_TEST(got.at(1).code == ec::none);
    }
  BOOST_TEST(
    run(*store, operation::acquire("leasehold:member/2", "a-1", 1s)).ok());
  BOOST_TEST(store->sweep({1s, true}).code == ec::store_failed);
}

BOOST_AUTO_TEST_CASE(a_group_sees_only_its_own_work_and_members) {
  for (auto* id : {"a", "a/1", "a/x1", "b/1", "leasehold:member/0",
                   "leasehold:other", "z/1", "z/2"})
    take(id, "ann");
  join(root, {.holder_id = "own"}, {"a/1"});
  auto server = serve(group);
  auto store = open(server->address());
  BOOST_TEST(names(*store, {}) == "a/1 a/x1 leasehold:member/1 z/1 z/2 ");
  BOOST_TEST(names(*store, {"a", "", ""}) == "a/1 a/x1 ");
  BOOST_TEST(names(*store, {"", "", "a/1", 3})
             == "a/x1 leasehold:member/1 z/1 ");
  BOOST_TEST(names(*store, {"b", "", ""}) == "");
  BOOST_TEST(names(*store, {"a/", "b/1", ""}) == "");
  BOOST_TEST(names(*store, {"b/", "a/1", ""}) == "a/1 ");
  BOOST_TEST(names(*store, {"", "leasehold:member/0", ""}) == "");
  BOOST_TEST(names(*store, {"", "", "leasehold:member/1"}) == "z/1 z/2 ");
  // The prefix "l" also matches the fleet's own records.
  take("lz", "ann");
  auto odd = serve({.rights = {"", {"l"}}});
  BOOST_TEST(names(*open(odd->address()), {"", "", "", 1}) == "lz ");
  BOOST_TEST(names(*open(odd->address()), {"", "leasehold:member/1", ""})
             == "");
}

BOOST_AUTO_TEST_CASE(a_group_joins_no_pool_of_another_whatever_it_claims) {
  for (auto* holder_prefix : {"a-", ""}) {
    auto server = serve({.rights = {holder_prefix, {"a/"}}});
    auto store = open(server->address());
    auto other = serve({.rights = {"b-", {"b/"}}});
    auto other_store = open(other->address());
    std::string pool = holder_prefix;
    auto claims = [&](const char* holder) {
      return fleet::member{
        .pool = pool, .holder_id = holder + pool, .digest = 7 + pool.size()};
    };
    join(root, claims("b-1"), {"b/1"});
    names(*other_store, fleet::view_query());
    join(*other_store, claims("b-2"));
    BOOST_TEST(join(*store, claims("a-0"), {"a/1", "b/1"}) == ec::store_failed);
    BOOST_TEST(join(*store, claims("a-1"), {"a/1"}) == ec::none);
    BOOST_TEST(peers(*store, "a-1" + pool) == "");
    BOOST_TEST(join(*store, claims("a-2")) == ec::none);
    BOOST_TEST(peers(*store, "a-1" + pool) == "a-2" + pool + " ");
    BOOST_TEST(peers(root, "b-1" + pool) == "b-2" + pool + " ");
    BOOST_TEST(peers(*other_store, "b-2" + pool) == "b-1" + pool + " ");
    // Operators see the pool under its own name.
    BOOST_TEST(fleet::read_view(root).value().members.back().pool == pool);
  }
}

BOOST_AUTO_TEST_CASE(each_group_has_its_own_record_of_a_pool) {
  auto write = [](backend::store& on, const char* holder, const char* text) {
    auto id = fleet::pool_work_id("p");
    auto got = run(on, operation::acquire(id, holder, 1h));
    auto tok = internal::token_access::make(id, holder, got.number, 0);
    BOOST_TEST(run(on, operation::checkpoint(
                         tok, 1h, encode(fleet::pool_record{"p", text})))
                 .ok());
    BOOST_TEST(run(on, operation::release(tok, exit_mode::finished)).ok());
  };
  auto read = [](backend::store& on) {
    return fleet::find_pool_record(on.list(fleet::view_query()), "p")
      .value_or(fleet::pool_record{})
      .schedule;
  };
  auto server = serve(group);
  auto client = open(server->address());
  write(root, "b-1", "direct");
  BOOST_TEST(read(*client) == "");
  // A pool with the group's work is visible, and so is its record.
  join(root, {.pool = "p", .holder_id = "b-1"}, {"a/1"});
  BOOST_TEST(read(*client) == "direct");
  write(*client, "a-1", "own");
  BOOST_TEST(read(*client) == "own");
  BOOST_TEST(read(root) == "direct");
}

BOOST_AUTO_TEST_CASE(a_roster_that_is_cut_short_does_not_show_the_group) {
  auto server = serve(group);
  auto store = open(server->address());
  join(root, {.pool = "p", .holder_id = "b-1", .roster = "\x1e"}, {"a/1"});
  join(root, {.pool = "q", .holder_id = "a-1", .roster = "\x1e"}, {"a/1"});
  BOOST_TEST(names(*store, fleet::view_query()) == "leasehold:member/2 ");
}

BOOST_AUTO_TEST_CASE(a_group_triggers_and_cancels_only_its_own_work) {
  using fleet::wish_kind;
  auto server = serve(group);
  auto store = open(server->address());
  auto writes = [&](fleet::wish x, const std::string& holder) {
    x.until_us = 1;
    auto got = run(*store, operation::acquire(record_id(x), holder, 1h));
    auto tok
      = internal::token_access::make(record_id(x), holder, got.number, 0);
    auto is_written
      = run(*store, operation::checkpoint(tok, 1h, encode(x))).ok();
    run(*store, operation::forget(tok));
    return is_written;
  };
  fleet::wish own{.kind = wish_kind::trigger, .subject = "a/1"};
  own.units["a/1"] = {};
  BOOST_TEST(writes(own, "a/1"));
  auto other = own;
  other.subject = "b/1";
  BOOST_TEST((!writes(other, "b/1") && !writes(other, "a/1")));
  other = own;
  other.units["b/1"] = {};
  BOOST_TEST(!writes(other, "a/1"));
  own.kind = wish_kind::handover;
  BOOST_TEST(!writes(own, "a/1"));
  own.units["a/1"].to = "ann (operator: none)";
  BOOST_TEST(writes(own, "a/1"));
  own.kind = wish_kind::pause;
  BOOST_TEST(!writes(own, "a/1"));
}

BOOST_AUTO_TEST_CASE(a_group_learns_only_the_wishes_that_concern_it) {
  using fleet::wish_kind;
  join(root, {.holder_id = "own"}, {"a/1"});
  for (auto* subject : {"", "a", "a/1", "b/", "leasehold:"})
    store_wish({wish_kind::pause, subject});
  for (auto* subject : {"a-1", "b-1", "own"})
    store_wish({wish_kind::drain, subject});
  store_wish({.kind = wish_kind::handover,
              .subject = "1",
              .units = {{"a/1", {}}, {"b/1", {}}}});
  store_wish(
    {.kind = wish_kind::handover, .subject = "2", .units = {{"b/1", {}}}});
  auto server = serve(group);
  auto store = open(server->address());
  auto query = fleet::view_query();
  for (auto prefix : {internal::reserved_prefix, internal::wish_prefix}) {
    query.prefix = prefix;
    auto got = store->list(query);
    std::set<std::string> seen;
    for (auto& x : fleet::to_view(got).wishes)
      seen.insert(x.subject);
    BOOST_TEST(
      (seen == std::set<std::string>{"", "a", "a/1", "a-1", "own", "1"}));
    for (auto& x : got.rows)
      BOOST_TEST(x.state.value_or("").find("b/") == std::string::npos);
  }
}

BOOST_AUTO_TEST_CASE(a_work_prefix_covers_its_own_entities_and_no_others) {
  const std::string entity{internal::entity_prefix};
  for (auto* id : {"a:1", "a:2", "a:3", "m:1", "z:1", "z:2", "z:3"})
    take(entity + id, "ann");
  for (auto* id : {"a#0", "log", "m#0"})
    take(id, "ann");
  node_options options;
  options.rights.work_prefixes = {"m"};
  for (auto has_l : {false, true}) {
    if (has_l)
      options.rights.work_prefixes.emplace_back("l");
    auto server = serve(options);
    auto store = open(server->address());
    auto own = entity + "m:1 ";
    for (auto limit : {0u, 3u})
      BOOST_TEST(names(*store, {.limit = limit})
                 == own + (has_l ? "log m#0 " : "m#0 "));
    BOOST_TEST(names(*store, {.limit = 1}) == own);
    BOOST_TEST(names(*store, {.after = entity + "m:1", .limit = 1})
               == (has_l ? "log " : "m#0 "));
    BOOST_TEST(names(*store, {entity}) == own);
    BOOST_TEST(names(*store, {entity + "a"}) == "");
    BOOST_TEST(names(*store, {.work_id = entity + "m:1"}) == own);
    BOOST_TEST(names(*store, {.work_id = entity + "a:1"}) == "");
    auto got = run(*store, operation::acquire(entity + "m:1", "bob", 1h));
    BOOST_TEST(got.code == ec::lease_held);
    got = run(*store, operation::acquire(entity + "a:9", "bob", 1h));
    BOOST_TEST(got.also == not_allowed);
  }
}

BOOST_AUTO_TEST_CASE(a_reused_record_says_nothing_of_its_former_member) {
  join(root, {.holder_id = "b-1"}, {"b/1"});
  auto server = serve(group);
  auto store = open(server->address());
  auto reuse = operation::acquire("leasehold:member/1", "a-1", 1h);
  auto refused = run(*store, reuse);
  BOOST_TEST((refused.holder_id.empty() && refused.number == 0));
  run(root, operation::release(
              internal::token_access::make(
                reuse.work_id, "b-1",
                root.list({.work_id = reuse.work_id}).rows.at(0).number, 0),
              exit_mode::retired));
  BOOST_TEST((run(*store, reuse).previous == prior{}));
  auto row = store->list({.with_state = true, .with_history = true}).rows.at(0);
  BOOST_TEST(
    (!row.state && row.previous_holder_id.empty() && row.history == ""));
}

BOOST_AUTO_TEST_CASE(notices_name_nothing_of_another_group) {
  struct announcing_store : gated_store {
    using gated_store::gated_store;

    std::unique_ptr<backend::listener> listen(backend::on_freed tell) override {
      later = std::move(tell);
      return nullptr;
    }

    backend::listing list(const backend::list_query& query) override {
      later(std::vector<std::string>{"a/1", "b/1", "leasehold:member/1",
                                     "leasehold:wish/pause/1"});
      return real->list(query);
    }

    backend::on_freed later;
  };

  auto store = std::make_unique<announcing_store>(root.share(), gate);
  node server{sys,
              spawn_backend(sys, std::move(store)),
              {.listen = "127.0.0.1:0", .rights = group.rights}};
  raw_client peer{server};
  peer.session.subscribe();
  peer.write(peer.session.take_output());
  BOOST_TEST(peer.expect<freed>().work_ids.empty());
  names(*open(server.address()), {"a/"});
  BOOST_TEST((peer.expect<freed>().work_ids
              == std::vector<std::string>{"a/1", "leasehold:member/",
                                          "leasehold:wish/"}));
}

BOOST_AUTO_TEST_CASE(the_limit_for_checkpoints_spares_members_and_wishes) {
  auto server = serve({.max_state_bytes = 10});
  auto store = open(server->address());
  BOOST_TEST(join(*store, {.holder_id = "ann"}, {"job"}) == ec::none);
  BOOST_TEST(fleet::pause(*store, {"job"}).ok());
  BOOST_TEST(
    join(*store, {.pool = std::string(mebibyte, 'x'), .holder_id = "ann"})
    == ec::state_too_large);
}

BOOST_AUTO_TEST_CASE(a_slow_node_leaves_a_grant_that_was_recovered_elsewhere) {
  auto slow = serve();
  auto other = serve({}, false);
  auto store = open(slow->address() + ',' + other->address(), 1s);
  // Without this, the greeting would reveal the stall.
  names(*store, {});
  std::unique_lock stall{gate};
  BOOST_TEST(run(*store, claim).code == ec::unknown_outcome);
  BOOST_TEST(run(*store, claim).ok());
  // The rival's call to the stalled node takes its whole timeout, so afterwards
  // the first request is surely past its deadline.
  auto rival = operation::acquire("job", "bob", 1h);
  BOOST_TEST(is_outage(run(*open(slow->address(), 200ms), rival).code));
  stall.unlock();
  BOOST_TEST(run(*open(slow->address()), rival).holder_id == "ann");
}

BOOST_AUTO_TEST_CASE(an_emptied_store_gets_its_identity_back_from_its_node) {
  auto server = serve();
  names(*open(server->address()), {});
  auto first = root.list({}).rows.at(0);
  auto identity = internal::find_identity(root, false).digest;
  run(root, operation::forget(internal::token_access::make(
              first.work_id, first.holder_id, first.number, 0)));
  BOOST_TEST(internal::find_identity(root, false).is_missing);
  names(*open(server->address()), {});
  BOOST_TEST(internal::find_identity(root, false).digest == identity);
}

BOOST_AUTO_TEST_CASE(searches_that_race_find_the_same_identity) {
  using search = internal::identity_search;
  std::mt19937 random{1};
  for (auto round = 0; round < 500; ++round) {
    backend::memory_store store;
    std::vector searches{search{true}, search{true}, search{true}};
    std::vector steps(searches.size(), search::first());
    std::set<std::uint64_t> found;
    for (auto turn = 0; turn < 100; ++turn) {
      auto i = random() % steps.size();
      if (auto* query = std::get_if<backend::list_query>(&steps[i]))
        steps[i] = searches[i].after(store.list(*query));
      else if (auto* op = std::get_if<operation>(&steps[i]))
        steps[i] = searches[i].after(run(store, *op));
      else
        found.insert(std::get<internal::found_identity>(steps[i]).digest);
      if (auto seen = internal::find_identity(store, false); seen.digest != 0)
        found.insert(seen.digest);
    }
    BOOST_TEST_REQUIRE((found.size() == 1 && !found.contains(0)));
  }
}

BOOST_AUTO_TEST_CASE(a_call_passes_over_nodes_that_are_gone_or_silent) {
  endpoint silent{"127.0.0.1", 0};
  auto never_accepts = listen_on(silent);
  auto first = serve();
  auto last = serve();
  auto store = open(
    first->address() + ',' + to_string(silent) + ',' + last->address(), 4s);
  BOOST_TEST(run(*store, claim).ok());
  first.reset();
  BOOST_TEST(run(*store, claim).ok());
  last.reset();
  auto got = run(*store, claim);
  BOOST_TEST(got.code == ec::unavailable);
  BOOST_TEST(got.detail.find(to_string(silent) + ": no answer")
             != std::string::npos);
}

BOOST_AUTO_TEST_CASE(a_call_passes_over_nodes_whose_database_fails_or_hangs) {
  std::atomic<ec> told = ec::none;
  backend::store_source missing{"sqlite:///no/such/directory/leases.db"};
  node broken{sys,
              spawn_backend(sys, missing.open()),
              {.listen = "127.0.0.1:0",
               .on_store = [&](ec code, auto&) { told = code; }}};
  auto hanging = serve();
  auto good = serve({}, false);
  BOOST_TEST(
    run(*open(broken.address()), claim)
      .detail.starts_with("node " + broken.address() + ": its database: "));
  BOOST_TEST(told.load() == ec::store_failed);
  BOOST_TEST(run(*open(broken.address() + ',' + good->address()), claim).ok());
  std::lock_guard stall{gate};
  BOOST_TEST(names(*open(hanging->address() + ',' + good->address(), 3s), {})
             == "job ");
}

BOOST_AUTO_TEST_CASE(bad_options_are_refused_at_the_start) {
  auto store = spawn_backend(sys, root.share());
  for (auto* address : {"0.0.0.0:0", "[::]:0", "4800", "127.0.0.1:65536", ""})
    BOOST_CHECK_THROW((node{sys, store, {.listen = address}}),
                      std::runtime_error);
  for (auto* address : {"", ":1", "a:b", "::1:4800", "a:0", "tcp://a:1"})
    BOOST_TEST(!connect(sys, {address}), address);
  BOOST_TEST(!connect(sys, {}));
  BOOST_TEST(!connect(sys, {"a:1"}, {.tls = {.ca = "/no/such/file"}}));
}

BOOST_AUTO_TEST_SUITE_END()
