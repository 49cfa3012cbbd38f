// SPDX-License-Identifier: Apache-2.0
//
// Hand-made histories: good ones pass, and each promise is broken once.
#include "simulation/checker.hpp"

#include <boost/test/unit_test.hpp>

#include <set>
#include <sstream>
#include <string>

using namespace leasehold;
using namespace leasehold::proof;
using backend::op_kind;

namespace {

constexpr instant ms = 1000;
constexpr instant ttl = 1000 * ms;

/// Two processes and one unit of work. Calls take 10 ms, the store acts in the
/// middle, its clock shows 1 h more.
struct story {
  history what;

  call& add(op_kind op, const std::string& by, std::int64_t token, instant at) {
    call x;
    x.by = by;
    x.work = "eu";
    x.op = op;
    x.begin = at;
    x.end = at + 10 * ms;
    x.got = answer::ok;
    x.token = token;
    x.now = at + 5 * ms + 3600 * ttl;
    if (op != op_kind::read && op != op_kind::release
        && op != op_kind::forget) {
      x.ttl = ttl;
      x.expires = x.now + ttl;
    }
    return what.calls.emplace_back(std::move(x));
  }

  call& acquire(const std::string& by, std::int64_t token, instant at,
                const std::string& found, exit_mode exit) {
    auto& x = add(op_kind::acquire, by, token, at);
    x.knows_state = true;
    x.state = found;
    x.exit = exit;
    return x;
  }

  call& store(const std::string& by, std::int64_t token, instant at,
              const std::string& state) {
    auto& x = add(op_kind::checkpoint, by, token, at);
    x.state = state;
    return x;
  }

  call& release(const std::string& by, std::int64_t token, instant at,
                exit_mode exit = exit_mode::finished) {
    auto& x = add(op_kind::release, by, token, at);
    x.exit = exit;
    return x;
  }

  mark& note(mark_kind kind, const std::string& by, std::int64_t token,
             instant at) {
    return what.marks.emplace_back(mark{kind, at, by, "eu", token, 0, 0});
  }

  /// The names of the rules that are broken.
  std::string broken(check_options options = {}) const {
    std::set<std::string> rules;
    for (auto& x : check(what, options))
      rules.insert(x.rule);
    std::string result;
    for (auto& rule : rules)
      result += (result.empty() ? "" : " ") + rule;
    return result;
  }
};

/// a works, stores "one", releases; b takes over, dies; a takes over.
struct good_story : story {
  good_story() {
    acquire("a", 1, 100 * ms, "", exit_mode::none);
    note(mark_kind::begin, "a", 1, 120 * ms);
    note(mark_kind::held, "a", 1, 120 * ms).until = 1090 * ms;
    store("a", 1, 500 * ms, "one");
    note(mark_kind::held, "a", 1, 520 * ms).until = 1490 * ms;
    note(mark_kind::end, "a", 1, 600 * ms);
    release("a", 1, 600 * ms);
    acquire("b", 2, 700 * ms, "one", exit_mode::finished);
    note(mark_kind::begin, "b", 2, 720 * ms);
    store("b", 2, 800 * ms, "two").got = answer::unknown;
    note(mark_kind::gone, "b", 0, 900 * ms).work = "";
    acquire("a", 3, 2000 * ms, "two", exit_mode::expired);
  }
};

} // namespace

BOOST_FIXTURE_TEST_SUITE(checker_suite, good_story)

BOOST_AUTO_TEST_CASE(a_good_history_passes) {
  BOOST_TEST(broken() == "");
}

BOOST_AUTO_TEST_CASE(a_lost_write_may_have_happened_or_not) {
  what.calls.back().state = "one";
  BOOST_TEST(broken() == "");
  what.calls.back().state = "";
  BOOST_TEST(broken() == "state");
}

BOOST_AUTO_TEST_CASE(an_acknowledged_write_must_be_found) {
  auto& taken = what.calls[3];
  taken.state = "";
  BOOST_TEST(broken() == "state");
}

BOOST_AUTO_TEST_CASE(a_repeated_write_does_not_undo_a_later_one) {
  store("a", 3, 2020 * ms, "later").sequence = 2;
  store("a", 3, 2040 * ms, "repeated").sequence = 1;
  release("a", 3, 2060 * ms);
  auto& taken = acquire("b", 4, 2080 * ms, "later", exit_mode::finished);
  BOOST_TEST(broken() == "");
  taken.state = "repeated";
  BOOST_TEST(broken() == "state");
}

BOOST_AUTO_TEST_CASE(tokens_must_grow) {
  // On another unit of work, since a store has one row of numbers.
  auto& late = add(op_kind::acquire, "c", 2, 3000 * ms);
  late.work = "us";
  BOOST_TEST(broken() == "tokens");
}

BOOST_AUTO_TEST_CASE(a_token_is_granted_once) {
  acquire("c", 3, 2005 * ms, "two", exit_mode::expired);
  BOOST_TEST(broken() == "tokens");
}

BOOST_AUTO_TEST_CASE(an_old_token_must_have_no_effect) {
  store("a", 1, 750 * ms, "zombie");
  BOOST_TEST(broken().find("fencing") != std::string::npos);
}

BOOST_AUTO_TEST_CASE(a_released_lease_must_not_come_back) {
  add(op_kind::renew, "b", 3, 2100 * ms);
  release("a", 3, 2200 * ms);
  BOOST_TEST(broken() == "");
  add(op_kind::renew, "b", 3, 2300 * ms);
  BOOST_TEST(broken() == "fencing");
}

BOOST_AUTO_TEST_CASE(what_an_operator_fenced_is_dead) {
  add(op_kind::fence, "operator", 3, 2100 * ms);
  store("a", 3, 2200 * ms, "zombie");
  BOOST_TEST(broken() == "fencing");
}

BOOST_AUTO_TEST_CASE(nobody_gets_a_lease_before_it_expires) {
  acquire("b", 4, 2500 * ms, "two", exit_mode::expired);
  BOOST_TEST(broken() == "early");
}

BOOST_AUTO_TEST_CASE(the_clocks_of_clients_neither_accuse_nor_excuse) {
  auto shift = [](call& x, instant by) {
    x.now += by;
    x.expires += by;
  };
  shift(what.calls.back(), -60 * ttl);
  BOOST_TEST(broken() == "early");
  BOOST_TEST(broken({.client_clocks = true}) == "");
  shift(acquire("b", 4, 2500 * ms, "two", exit_mode::expired), 60 * ttl);
  BOOST_TEST(broken({.client_clocks = true}) == "early");
}

BOOST_AUTO_TEST_CASE(the_exit_is_what_was_declared) {
  what.calls[3].exit = exit_mode::expired;
  BOOST_TEST(broken() == "exit");
  what.calls[3].exit = exit_mode::none;
  BOOST_TEST(broken() == "exit");
}

BOOST_AUTO_TEST_CASE(a_checkpoint_extends_the_lease) {
  auto& x = what.calls[1];
  x.expires = x.now + ttl / 2;
  BOOST_TEST(broken().find("atomic") != std::string::npos);
}

BOOST_AUTO_TEST_CASE(nobody_is_fenced_without_a_successor) {
  auto& x = add(op_kind::renew, "a", 3, 2100 * ms);
  x.got = answer::refused;
  x.code = ec::fenced;
  // The lost write of b is no reason, a lost acquisition is.
  BOOST_TEST(broken() == "refusal");
  add(op_kind::acquire, "c", 0, 2050 * ms).got = answer::unknown;
  BOOST_TEST(broken() == "");
}

BOOST_AUTO_TEST_CASE(a_lease_with_time_left_is_not_expired) {
  auto& x = add(op_kind::renew, "a", 3, 2100 * ms);
  x.got = answer::refused;
  x.code = ec::lease_expired;
  BOOST_TEST(broken() == "refusal");
}

BOOST_AUTO_TEST_CASE(only_old_rows_may_be_swept) {
  acquire("b", 4, 3500 * ms, "", exit_mode::none);
  BOOST_TEST(broken() == "exit state");
  note(mark_kind::swept, "operator", 0, 3400 * ms).since = 3300 * ms;
  BOOST_TEST(broken() == "");
  what.marks.back().at = 2500 * ms;
  what.marks.back().since = 2400 * ms;
  BOOST_TEST(broken() == "exit state");
  // It was old if an operator had ended the lease.
  add(op_kind::fence, "operator", 3, 2350 * ms);
  BOOST_TEST(broken() == "");
}

BOOST_AUTO_TEST_CASE(nothing_is_renewed_after_a_release) {
  auto& x = add(op_kind::renew, "a", 1, 650 * ms);
  x.got = answer::refused;
  x.code = ec::lease_expired;
  BOOST_TEST(broken() == "stray-renewal");
  // It may have been sent before, if the process stood still in between.
  note(mark_kind::resumed, "a", 0, 650 * ms).since = 600 * ms;
  BOOST_TEST(broken() == "");
}

BOOST_AUTO_TEST_CASE(a_window_ends_before_the_lease) {
  auto& x = note(mark_kind::held, "a", 3, 2020 * ms);
  x.until = 3010 * ms;
  BOOST_TEST(broken() == "");
  what.marks.back().until = 3011 * ms;
  BOOST_TEST(broken() == "window");
}

BOOST_AUTO_TEST_CASE(two_never_believe_that_they_hold) {
  note(mark_kind::held, "a", 1, 720 * ms).until = 800 * ms;
  BOOST_TEST(broken() == "window");
}

BOOST_AUTO_TEST_CASE(who_was_fenced_by_an_operator_may_not_know_yet) {
  add(op_kind::fence, "operator", 3, 2100 * ms);
  acquire("b", 5, 2200 * ms, "two", exit_mode::expired);
  note(mark_kind::held, "a", 3, 2300 * ms).until = 2900 * ms;
  BOOST_TEST(broken() == "");
}

BOOST_AUTO_TEST_CASE(work_is_done_by_the_last_holder_only) {
  note(mark_kind::wrote, "a", 1, 790 * ms);
  BOOST_TEST(broken() == ""); // within the slack
  note(mark_kind::wrote, "a", 1, 830 * ms);
  BOOST_TEST(broken() == "window");
}

BOOST_AUTO_TEST_CASE(work_ends_with_its_lease) {
  note(mark_kind::begin, "a", 3, 2020 * ms);
  auto& end = note(mark_kind::end, "a", 3, 3110 * ms);
  BOOST_TEST(broken() == "");
  end.at = 3120 * ms;
  BOOST_TEST(broken() == "late-end");
  note(mark_kind::resumed, "a", 0, 3119 * ms).since = 2900 * ms;
  BOOST_TEST(broken() == "");
}

BOOST_AUTO_TEST_CASE(a_process_works_once_on_a_unit) {
  note(mark_kind::begin, "a", 3, 2020 * ms);
  note(mark_kind::begin, "a", 3, 2030 * ms);
  BOOST_TEST(broken() == "one-run");
}

BOOST_AUTO_TEST_CASE(what_is_done_for_good_does_not_begin_again) {
  note(mark_kind::retired, "a", 1, 650 * ms);
  note(mark_kind::begin, "a", 3, 2020 * ms);
  BOOST_TEST(broken() == "one-run");
}

BOOST_AUTO_TEST_CASE(a_loss_is_told_once) {
  note(mark_kind::lost, "b", 2, 850 * ms);
  BOOST_TEST(broken() == "");
  note(mark_kind::lost, "b", 2, 850 * ms);
  BOOST_TEST(broken() == "events");
}

BOOST_AUTO_TEST_CASE(a_leader_hears_of_one_end) {
  note(mark_kind::elected, "a", 3, 2020 * ms);
  note(mark_kind::relinquished, "a", 3, 2030 * ms);
  BOOST_TEST(broken() == "");
  note(mark_kind::deposed, "a", 3, 2040 * ms);
  BOOST_TEST(broken() == "events");
}

BOOST_AUTO_TEST_CASE(what_is_wanted_is_held_in_time) {
  note(mark_kind::wanted, "", 0, 1500 * ms).until = 2010 * ms;
  BOOST_TEST(broken() == "");
  what.marks.back().until = 2009 * ms;
  BOOST_TEST(broken() == "idle");
}

BOOST_AUTO_TEST_CASE(a_shutdown_ends_in_time) {
  note(mark_kind::stopping, "b", 0, 850 * ms).until = 900 * ms;
  BOOST_TEST(broken() == "");
  what.marks.back().until = 899 * ms;
  BOOST_TEST(broken() == "shutdown");
}

BOOST_AUTO_TEST_CASE(a_history_reads_back_as_it_was_written) {
  note(mark_kind::resumed, "a", 0, 3119 * ms).since = 2900 * ms;
  what.calls[0].effect = 105 * ms;
  what.calls[4].end = never;
  std::stringstream text;
  write(text, what);
  history_reader reader;
  BOOST_TEST(reader.read(text, "x") == "");
  auto again = reader.take();
  std::stringstream first;
  std::stringstream second;
  write(first, what);
  write(second, again);
  BOOST_TEST(first.str() == second.str());
  BOOST_TEST(again.calls.size() == what.calls.size());
  BOOST_TEST(check(again).empty());
}

BOOST_AUTO_TEST_CASE(a_bad_line_is_named) {
  auto problem = [](const std::string& text) {
    std::stringstream in{text};
    return history_reader{}.read(in, "h.jsonl");
  };
  std::string call = R"({"at":5,"by":"a","event":"call","id":1,)"
                     R"("op":"acquire","work":"eu"})"
                     "\n";
  BOOST_TEST(problem(call) == "");
  BOOST_TEST(problem("7\n") == "h.jsonl:1: not a JSON object");
  BOOST_TEST(problem(call + call) == "h.jsonl:2: call 1 of a is a duplicate");
  BOOST_TEST(problem(R"({"by":"a","event":"gone"})"
                     "\n")
             == "h.jsonl:1: \"at\" is missing");
  BOOST_TEST(problem(R"({"at":-5,"by":"a","event":"gone"})"
                     "\n")
               .find("\"at\" is not an integer")
             != std::string::npos);
  BOOST_TEST(problem(R"({"at":5,"by":"a","event":"gon"})"
                     "\n")
             == "h.jsonl:1: unknown event \"gon\"");
  BOOST_TEST(problem(call
                     + R"({"at":6,"by":"a","event":"ok","id":2})"
                       "\n")
             == "h.jsonl:2: an answer to call 2 of a, which was not made");
  // Its writer was killed.
  BOOST_TEST(problem(call + R"({"at":6,"by":"a","ev)") == "");
}

BOOST_AUTO_TEST_SUITE_END()
