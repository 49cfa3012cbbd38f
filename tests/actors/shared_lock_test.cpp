// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend/catalogue.hpp"
#include "leasehold/lock_actor.hpp"
#include "leasehold/vacuum/record_sweep.hpp"

#include "support/fleet_world.hpp"

namespace shared_lock_test {

using namespace leasehold;
using namespace std::chrono_literals;

struct fixture : test::fleet_world {
  struct user {
    lock_actor lock;
    std::shared_ptr<answer<lock_grant>> got;

    bool is_inside() const {
      return got->result && got->result->view->locked();
    }

    lock_grant held() const {
      BOOST_TEST_REQUIRE(got->result.has_value());
      return got->result.value_or(lock_grant{});
    }

    token tok() const {
      return held().view->tok();
    }

    ec refusal() const {
      return code_of(got->failed);
    }
  };

  lease_actor b = node("b");
  lease_actor c = node("c");
  std::string name = "archive";

  user start(decltype(&spawn_lock) spawn_one, const lease_actor& lease,
             std::optional<duration> wait) {
    lock_settings settings;
    settings.expiration = 30s;
    auto lock = track(*spawn_one(sys, lease, name, settings));
    return {lock, call<lock_grant>(lock, lock_request{wait})};
  }

  user read(const lease_actor& lease, std::optional<duration> wait = {}) {
    return start(spawn_shared_lock, lease, wait);
  }

  user write(const lease_actor& lease, std::optional<duration> wait = {}) {
    return start(spawn_lock, lease, wait);
  }

  auto unlock(const user& who) {
    return ask<unlocked>(who.lock, unlock_request{});
  }

  std::vector<backend::row> records() {
    return data.list({.prefix = name}).rows;
  }

  void break_lock(duration wait) {
    auto tok = fleet::token_of_row(records().front());
    data.execute(std::array{backend::operation::fence(tok, wait)});
  }

  static bool is_beacon(const backend::operation& op, fleet::beacon_kind kind) {
    auto beacon = fleet::beacon_in(op.work_id);
    return beacon.number != 0 && beacon.kind == kind;
  }
};

BOOST_FIXTURE_TEST_SUITE(shared_lock_suite, fixture)

// contract 500
BOOST_AUTO_TEST_CASE(readers_share_a_token_and_keep_all_other_holders_out) {
  auto first = read(a);
  auto second = read(b, 0s);
  BOOST_TEST(first.tok().number() == second.tok().number());
  unlock(first);
  advance(5min);
  BOOST_TEST(second.is_inside());
  BOOST_TEST(write(a, 0s).refusal() == ec::locked);
  BOOST_TEST(code_of(acquire_error(b, name)) == ec::lease_held);
  unlock(second);
  BOOST_TEST(records().empty());
  auto writer = write(c, 0s);
  BOOST_TEST(writer.tok().number() > second.tok().number());
  BOOST_TEST(read(a, 0s).refusal() == ec::locked);
  auto patient = read(a);
  unlock(writer);
  advance(250ms);
  BOOST_TEST(patient.is_inside());
}

// contract 501
BOOST_AUTO_TEST_CASE(new_readers_wait_behind_a_waiting_writer) {
  auto first = read(a);
  auto writer = write(c);
  auto local = read(a);
  auto remote = read(b);
  advance(1min);
  BOOST_TEST((!local.got->ended && !remote.got->ended && !writer.got->ended));
  BOOST_TEST(detail_of(read(b, 0s).got->failed).find("\"c\" waits")
             != std::string::npos);
  unlock(first);
  advance(500ms);
  BOOST_TEST((writer.is_inside() && !local.got->ended));
  BOOST_TEST(records().size() == 3u);
  unlock(writer);
  advance(1s);
  BOOST_TEST((local.is_inside() && remote.is_inside()));
}

// contract 501
BOOST_AUTO_TEST_CASE(a_writer_that_goes_away_lets_readers_in_again) {
  auto first = read(a);
  auto impatient = write(c, 2s);
  advance(2s);
  BOOST_TEST(impatient.refusal() == ec::deadline_exceeded);
  BOOST_TEST(read(b, 0s).is_inside());
  leases["doomed"] = node("doomed");
  write(leases["doomed"]);
  caf::anon_send_exit(leases["doomed"], caf::exit_reason::kill);
  auto later = read(b);
  advance(5001ms);
  BOOST_TEST(later.is_inside());
}

// contract 502
BOOST_AUTO_TEST_CASE(a_break_ends_all_readers_and_nobody_joins_its_token) {
  auto all = {read(a), read(a), read(b)};
  auto end = watch(all.begin()->held().hold);
  break_lock(1h);
  auto late = read(c);
  advance(10s);
  for (const auto& x : all)
    BOOST_TEST(x.held().view->why_lost() == ec::fenced);
  BOOST_TEST(code_of(end->reason.value_or(caf::error{})) == ec::fenced);
  BOOST_TEST((!late.got->ended && records().size() == 1u));
  advance(21s);
  BOOST_TEST(late.is_inside());
}

// contract 502
BOOST_AUTO_TEST_CASE(a_release_and_a_new_reader_find_a_break_out) {
  auto first = read(a);
  auto second = read(a);
  auto alone = read(b);
  break_lock(0s);
  auto writer = write(c);
  advance(2ms);
  for (const auto* lost : {&first, &alone})
    BOOST_TEST(
      matches(call<unlocked>(lost->lock, unlock_request{})->failed, ec::lost));
  BOOST_TEST((writer.is_inside() && !second.is_inside()));
  BOOST_TEST(read(a, 0s).refusal() == ec::locked);
}

// A store may apply the operations of one call on several records in any order.
BOOST_AUTO_TEST_CASE(a_reader_checks_its_token_before_it_deletes_its_beacon) {
  auto reader = read(a);
  std::map<backend::op_kind, int> first_call;
  script->after
    = [&](auto& op, auto&) { first_call.emplace(op.kind, script->calls); };
  unlock(reader);
  script->after = nullptr;
  BOOST_TEST(first_call.at(backend::op_kind::read)
             < first_call.at(backend::op_kind::forget));
}

// contract 503
BOOST_AUTO_TEST_CASE(on_a_sealed_store_the_last_reader_lets_the_token_lapse) {
  auto reader = read(a);
  refuse(ec::store_failed, ec::none,
         [](auto& op) { return op.kind == backend::op_kind::acquire; });
  unlock(reader);
  BOOST_TEST(records().size() == 1u);
}

// contract 502
BOOST_AUTO_TEST_CASE(a_reader_is_lost_if_only_its_beacon_is_not_renewed) {
  auto reader = read(a);
  refuse(ec::unavailable, ec::none,
         [](auto& op) { return is_beacon(op, fleet::beacon_kind::reading); });
  auto end = watch(reader.held().hold);
  advance(30s);
  BOOST_TEST(code_of(end->reason.value_or(caf::error{}))
             == ec::lease_window_exhausted);
}

// contract 503
BOOST_AUTO_TEST_CASE(a_crashed_reader_keeps_writers_out_for_its_ttl) {
  auto doomed = node("doomed");
  read(doomed);
  auto other = read(a);
  caf::anon_send_exit(doomed, caf::exit_reason::kill);
  unlock(other);
  auto writer = write(c);
  advance(29s);
  BOOST_TEST(!writer.got->ended);
  advance(2s);
  unlock(writer);
  BOOST_TEST(records().size() == 1u);
  BOOST_TEST(fleet::is_hidden(records().front()));
  BOOST_TEST(fleet::sweep_records(data, {}).deleted == 1u);
}

// contract 503
BOOST_AUTO_TEST_CASE(a_release_in_doubt_keeps_readers_out_until_it_is_clear) {
  auto reader = read(a);
  refuse(ec::unknown_outcome, ec::none, [this](auto& op) {
    return op.work_id == name && op.kind == backend::op_kind::forget;
  });
  auto release = call<unlocked>(reader.lock, unlock_request{});
  auto later = read(b);
  advance(4s);
  BOOST_TEST((!later.got->ended && !release->ended));
  script->filter = nullptr;
  advance(1s);
  BOOST_TEST(release->result.has_value());
  BOOST_TEST(later.tok().number() > reader.tok().number());
}

// contract 503
BOOST_AUTO_TEST_CASE(a_reader_that_gives_up_leaves_nothing_behind) {
  for (auto kind : {backend::op_kind::acquire, backend::op_kind::renew}) {
    // Only a reader that joins another renews the token.
    auto opener
      = kind == backend::op_kind::renew ? std::optional{read(b)} : std::nullopt;
    script->only = kind;
    script->lose_replies = true;
    auto reader = read(a);
    post_anon(reader.lock, cancel_lock{});
    run();
    BOOST_TEST(reader.refusal() == ec::cancelled);
    BOOST_TEST(!records().empty());
    script->lose_replies = false;
    auto done = call<confirmation>(internal::releases_of(a),
                                   internal::await_releases{});
    BOOST_TEST(!done->ended);
    advance(500ms);
    if (opener)
      unlock(*opener);
    BOOST_TEST((done->ended && records().empty()));
  }
}

// contract 504
BOOST_AUTO_TEST_CASE(the_readers_of_one_process_cost_one_beacon) {
  std::vector<user> all(100);
  for (auto& x : all)
    x = read(a);
  BOOST_TEST(records().size() == 2u);
  script->seen.clear();
  advance(10s);
  BOOST_TEST(script->count(backend::op_kind::renew) == 2u);
  for (auto& x : all) {
    BOOST_TEST((x.is_inside() && records().size() == 2u));
    unlock(x);
  }
  BOOST_TEST(records().empty());
}

// contract 504
BOOST_AUTO_TEST_CASE(a_reader_that_is_only_stopped_may_still_be_at_work) {
  auto stopped = read(a);
  auto other = read(a);
  post_anon(a, stop_request{stopped.tok()});
  unlock(other);
  BOOST_TEST(write(c, 0s).refusal() == ec::locked);
  advance(31s);
  BOOST_TEST(write(c, 0s).is_inside());
}

// contract 505
BOOST_AUTO_TEST_CASE(readers_leave_the_record_of_a_unit_as_it_was) {
  auto unit = acquire(c, name).tok;
  ask<confirmation>(c, checkpoint_request{unit, "row 7"});
  ask<confirmation>(c, release_request{unit, exit_mode::finished});
  auto opener = read(a);
  auto last = read(b);
  auto overwrite = checkpoint_request{opener.tok(), "oops"};
  BOOST_TEST(code_of(ask_error<confirmation>(a, overwrite))
             == ec::invalid_argument);
  BOOST_TEST(code_of(ask_error<confirmation>(c, overwrite)) == ec::fenced);
  unlock(opener);
  unlock(last);
  BOOST_TEST(
    (acquire(c, name).found == prior{"row 7", exit_mode::finished, "c"}));
}

// contract 270, 505
BOOST_AUTO_TEST_CASE(a_lapsed_record_is_deleted_only_if_locks_have_left_it) {
  for (auto is_reader : {true, false}) {
    auto is_kept_by_a_lock = [&](const std::function<void()>& lapse) {
      name += 'x';
      lapse();
      advance(31s);
      unlock(is_reader ? read(a) : write(a));
      return row_of(name).has_value();
    };
    auto crash = [&](bool is_run) {
      auto got
        = ask<grant>(c, acquire_request{.work_id = name, .is_run = is_run});
      post_anon(c, stop_request{got.tok});
    };
    BOOST_TEST(!is_kept_by_a_lock([&] { crash(false); }));
    BOOST_TEST(is_kept_by_a_lock([&] { crash(true); }));
    for (auto exit : {exit_mode::finished, exit_mode::abandoned})
      BOOST_TEST(is_kept_by_a_lock([&] {
        ask<confirmation>(c, release_request{acquire(c, name).tok, exit});
        crash(false);
      }));
  }
}

// contract 505
BOOST_AUTO_TEST_CASE(a_reader_that_may_not_join_waits_as_behind_a_writer) {
  auto opener = read(b);
  refuse(ec::invalid_argument, ec::none,
         [](auto& op) { return op.holder_id == "b (shared)"; });
  auto stranger = read(a);
  script->filter = nullptr;
  script->seen.clear();
  advance(5s);
  BOOST_TEST(!stranger.got->ended);
  BOOST_TEST(std::ranges::none_of(script->seen, [](auto& op) {
    return is_beacon(op, fleet::beacon_kind::reading);
  }));
  unlock(opener);
  advance(1s);
  BOOST_TEST(stranger.is_inside());
}

// contract 505
BOOST_AUTO_TEST_CASE(a_name_leaves_room_for_its_beacons) {
  name.assign(464, 'x');
  BOOST_TEST(fleet::beacon_work_id({name, INT64_MAX}, 0).size() == 512u);
  BOOST_TEST(read(a).is_inside());
  name += 'x';
  BOOST_TEST(read(a).refusal() == ec::invalid_argument);
}

BOOST_AUTO_TEST_CASE(locks_with_similar_names_do_not_disturb_each_other) {
  auto outer = read(a);
  name = "archive#share#1";
  auto inner = read(a);
  auto writer = write(c);
  name = "archive";
  auto second = read(b, 0s);
  BOOST_TEST(second.is_inside());
  unlock(outer);
  unlock(second);
  BOOST_TEST((write(c, 0s).is_inside() && inner.is_inside()));
}

BOOST_AUTO_TEST_CASE(a_waiting_reader_outlasts_an_outage) {
  auto writer = write(c);
  auto reader = read(a);
  script->refuse_lists = ec::unavailable;
  BOOST_TEST(read(b, 0s).refusal() == ec::unavailable);
  unlock(writer);
  advance(20s);
  script->refuse_lists = ec::none;
  advance(500ms);
  BOOST_TEST(reader.is_inside());
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace shared_lock_test
