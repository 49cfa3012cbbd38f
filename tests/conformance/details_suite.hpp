// SPDX-License-Identifier: Apache-2.0
// The cases of format version 2: contacts, reasons and due rules. A part of
// backend_suite.hpp; there is no include guard on purpose.

BOOST_AUTO_TEST_SUITE(version_2)

BOOST_AUTO_TEST_CASE(a_contact_lasts_as_long_as_its_grant) {
  const std::string contact = "höst:1/'\"\\; %began <rows>";
  auto granted = acquire_if({}, contact);
  BOOST_TEST(details_of("job").contact == contact);
  BOOST_TEST((row_of("job")->details == backend::row_details{}));
  end_run(granted);
  BOOST_TEST(details_of("job").contact == "");
  granted = acquire_if({});
  BOOST_TEST(details_of("job").contact == "");
  end_run(granted);
  acquire_if({}, std::string(512, 'c'));
  BOOST_TEST(details_of("job").contact.size() == 512u);
  pass(101s);
  BOOST_TEST(details_of("job").contact == "");
  BOOST_TEST(fence(token_of("job", "ann", acquire_if({}, "b")), 50s)
             == ec::none);
  BOOST_TEST(details_of("job").contact == "");
}

BOOST_AUTO_TEST_CASE(bad_contacts_and_rules_are_refused) {
  BOOST_TEST(acquire_if({}, "\xFF").code == ec::invalid_argument);
  BOOST_TEST(acquire_if({.since_end = -1s}).code == ec::invalid_argument);
  BOOST_TEST(acquire_if({.since_begin = duration::max()}).code
             == ec::invalid_argument);
  BOOST_TEST(acquire_if({.at_us = -1}).code == ec::invalid_argument);
}

BOOST_AUTO_TEST_CASE(only_the_next_holder_learns_the_reason) {
  end_run(acquire_if({}), exit_mode::finished, release_reason::handover);
  BOOST_TEST(
    (details_of("job") == backend::row_details{"", release_reason::handover}));
  auto next = acquire_if({.since_end = 1h}, "", 7);
  BOOST_TEST((next.previous.reason == release_reason::handover));
  BOOST_TEST((prior_of(token_of("job", "ann", next)) == next.previous));
  auto repeated = acquire_if({.since_end = 1h}, "", 7);
  BOOST_TEST(repeated.number == next.number);
  BOOST_TEST((repeated.previous == next.previous));
  BOOST_TEST((details_of("job").reason == release_reason::none));
  pass(101s);
  BOOST_TEST((acquire("job").previous.reason == release_reason::none));
}

BOOST_AUTO_TEST_CASE(an_unused_grant_hands_on_what_it_found) {
  auto after_unused = [this](const prior& expected) {
    for (int i = 0; i < 2; ++i)
      end_run(acquire_if({}), exit_mode::abandoned, release_reason::unused);
    auto granted = acquire_if({});
    BOOST_TEST((granted.previous == expected));
    return granted;
  };
  end_run(after_unused({}), exit_mode::abandoned, release_reason::pause);
  end_run(
    after_unused({{}, exit_mode::abandoned, "ann", release_reason::pause}));
  take("job", "bob", -1s);
  after_unused({{}, exit_mode::expired, "bob"});
}

BOOST_AUTO_TEST_CASE(the_last_success_outlives_all_other_ends) {
  auto granted = acquire_if({});
  auto ended = end_run(granted);
  end_run(acquire_if({}), exit_mode::finished, release_reason::unused);
  end_run(acquire_if({}), exit_mode::abandoned);
  take("job", "bob", -1s);
  BOOST_TEST(fence(take("job")) == ec::none);
  BOOST_TEST(details_of("job").success_began_us == granted.now_us);
  BOOST_TEST(details_of("job").success_ended_us == ended.now_us);
  BOOST_TEST(acquire_if({.since_end = 1h}).code == ec::not_due);
  BOOST_TEST(forget(take("job")) == ec::none);
  BOOST_TEST(acquire_if({.since_end = 1h}).code == ec::none);
}

BOOST_AUTO_TEST_CASE(a_refusal_says_when_it_is_due_and_writes_nothing) {
  constexpr std::int64_t hour = 3'600'000'000;
  auto tok = take("job", "bob", 1h);
  BOOST_TEST(acquire_if({.since_end = 1h}).holder_id == "bob");
  pass(30min);
  BOOST_TEST(release(tok) == ec::none);
  auto before = row_of("job");
  auto refused = acquire_if({.since_end = 1h, .since_begin = 1h});
  BOOST_TEST(refused.code == ec::not_due);
  BOOST_TEST(refused.expires_us == before->updated_us + hour);
  BOOST_TEST(acquire_if({.since_begin = 1h}).expires_us
             == before->acquired_us + hour);
  BOOST_TEST((row_of("job") == before));
  pass(30min);
  end_run(acquire_if({.since_begin = 1h}), exit_mode::abandoned);
  BOOST_TEST(acquire_if({.since_end = 1h}).code == ec::not_due);
  pass(30min);
  BOOST_TEST(acquire_if({.since_end = 1h}).code == ec::none);
  BOOST_TEST(acquire_if({.since_end = 9h}).code == ec::lease_held);
}

BOOST_AUTO_TEST_CASE(a_success_far_in_the_future_holds_nothing_back) {
  end_run(acquire_if({}));
  pass(-2h);
  // Not every store under test can set its clock back.
  if (details_of("job").success_ended_us <= st->list({}).now_us)
    return;
  BOOST_TEST(acquire_if({.since_end = 2h}).code == ec::not_due);
  BOOST_TEST(acquire_if({.since_end = 1h, .since_begin = 1h}).code == ec::none);
}

BOOST_AUTO_TEST_CASE(retired_work_does_not_wait_for_its_rerun) {
  end_run(acquire_if({}), exit_mode::retired);
  BOOST_TEST(acquire_if({.since_begin = 1h}).code == ec::not_due);
  BOOST_TEST(acquire_if({.since_end = 1h}).code == ec::none);
}

// contract 417
BOOST_AUTO_TEST_CASE(an_acquire_that_skips_retired_work_changes_nothing) {
  auto skip
    = operation::acquire("job", "bob", 100s, 0, {.skips_retired = true});
  end_run(acquire_if({}));
  BOOST_TEST(release(token_of("job", "bob", run(skip)), exit_mode::abandoned)
             == ec::none);
  auto last = acquire_if({});
  BOOST_TEST(run(skip).code == ec::lease_held);
  end_run(last, exit_mode::retired);
  auto before = row_of("job");
  for (auto rule : {backend::due_rule{}, {.since_begin = 1h}}) {
    skip.due = rule;
    auto got = run(skip);
#ifndef LEASEHOLD_BUILT_IN_STORES
    // A user's own store may ignore the request to skip a retired unit.
    if (got.ok())
      return;
#endif
    BOOST_TEST((got.code == ec::not_due && got.also == ec::retire));
    BOOST_TEST((got.number == last.number && got.holder_id == "ann"));
    BOOST_TEST((row_of("job") == before));
  }
  BOOST_TEST((acquire_if({}).previous.exit == exit_mode::retired));
}

BOOST_AUTO_TEST_CASE(a_time_is_due_from_when_it_comes_until_a_success) {
  auto now = st->list({}).now_us;
  auto early = acquire_if({.at_us = now + 900'000'000});
  BOOST_TEST(early.code == ec::not_due);
  BOOST_TEST(early.expires_us == now + 900'000'000);
  BOOST_TEST(!row_of("job").has_value());
  end_run(acquire_if({.at_us = now}), exit_mode::abandoned);
  end_run(acquire_if({.at_us = now}));
  auto done = acquire_if({.at_us = now});
  BOOST_TEST(done.code == ec::not_due);
  BOOST_TEST(done.expires_us == 0);
}

BOOST_AUTO_TEST_CASE(a_missed_time_is_due_if_begun_or_on_the_same_schedule) {
  constexpr std::int64_t ours = -9'000'000'000'000'000'001;
  auto missed = [this](std::int64_t schedule) {
    auto at = st->list({}).now_us - 600'000'000;
    return acquire_if({.at_us = at, .missed_us = at + 1, .schedule = schedule});
  };
  BOOST_TEST(missed(ours).code == ec::not_due);
  BOOST_TEST(fence(token_of("job", "ann", acquire_if({.schedule = ours})))
             == ec::none);
  pass(1h);
  BOOST_TEST(missed(ours + 1).code == ec::not_due);
  BOOST_TEST(missed(0).expires_us == 0);
  end_run(missed(ours), exit_mode::abandoned);
  end_run(missed(0), exit_mode::abandoned);
  // A run without a due rule, as an operator starts it, must not make the store
  // forget the schedule.
  release(take("job"));
  pass(1h);
  BOOST_TEST(missed(ours).ok());
}

BOOST_AUTO_TEST_CASE(a_run_that_is_handed_over_goes_on_past_a_missed_time) {
  for (auto reason : {release_reason::stop, release_reason::handover}) {
    auto granted = acquire_if({});
    pass(60s);
    auto at = st->list({}).now_us - 30'000'000;
    end_run(granted, exit_mode::abandoned, reason);
    BOOST_TEST(acquire_if({.at_us = at, .missed_us = at + 1}).ok()
               == (reason == release_reason::handover));
  }
}

BOOST_AUTO_TEST_CASE(each_acquire_of_a_batch_has_its_own_rule) {
  std::vector<operation> ops;
  for (std::string id : {"a", "b", "c", "d"}) {
    if (id != "d")
      release(take(id));
    ops.push_back(operation::acquire(id, "bob", 100s));
    ops.back().contact = id;
  }
  pass(1min);
  ops[0].due.since_end = ops[3].due.since_end = 1h;
  ops[1].due.since_end = 1s;
  auto results = st->execute(ops);
  BOOST_TEST(results[0].code == ec::not_due);
  for (std::string id : {"b", "c", "d"})
    BOOST_TEST(details_of(id).contact == id);
}

BOOST_AUTO_TEST_CASE(rivals_succeed_once_between_them) {
  constexpr int units = 30;
  for (int i = 0; i < units; i += 2)
    take(std::to_string(i), "bob", -1s);
  std::vector<int> successes(4);
  {
    std::vector<std::jthread> rivals;
    rivals.reserve(successes.size());
    for (auto& count : successes)
      rivals.emplace_back([&count, session = world.open()] {
        for (int i = 0; i < units; ++i) {
          auto op = operation::acquire(std::to_string(i), "ann", 100s);
          op.due.since_begin = 1h;
          auto got = session->execute({&op, 1}).front();
          op = operation::release(token_of(op.work_id, "ann", got),
                                  exit_mode::finished);
          if (got.ok() && session->execute({&op, 1}).front().ok())
            ++count;
        }
      });
  }
  BOOST_TEST(successes[0] + successes[1] + successes[2] + successes[3]
             == units);
}

BOOST_AUTO_TEST_SUITE_END()
