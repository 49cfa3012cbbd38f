// SPDX-License-Identifier: Apache-2.0
// The cases of format version 4: grants that are no runs, and the standing. A
// part of backend_suite.hpp; there is no include guard on purpose.

BOOST_AUTO_TEST_SUITE(version_4)

// contract 521
BOOST_AUTO_TEST_CASE(a_grant_that_is_no_run_leaves_no_trace_however_it_ends) {
  auto lock = operation::acquire("job", "bob", 10s, 0, {.is_run = false});
  end_run(acquire_if({}), exit_mode::abandoned, release_reason::pause);
  const prior before{{}, exit_mode::abandoned, "ann", release_reason::pause};
  for (int ending = 0; ending < 4; ++ending) {
    auto got = run(lock);
    BOOST_TEST_REQUIRE(got.code == ec::none);
    BOOST_TEST((got.previous == before));
    BOOST_TEST((details_of("job").reason == release_reason::unused));
    auto tok = token_of("job", "bob", got);
    if (ending == 1)
      pass(11s);
    else if (ending == 2)
      BOOST_TEST(fence(tok) == ec::none);
    else
      BOOST_TEST(code(operation::release(tok, exit_mode::abandoned,
                                         {.reason = release_reason::unused}))
                 == ec::none);
    BOOST_TEST(endings_of("job") == "paused");
  }
  auto next = acquire_if({});
  BOOST_TEST((next.previous == before));
  end_run(next);
  BOOST_TEST(endings_of("job") == "succeeded paused");
}

// contract 521
BOOST_AUTO_TEST_CASE(a_grant_that_is_no_run_can_end_with_a_line) {
  end_run(acquire_if({}));
  end_run(run(operation::acquire("job", "ann", 10s, 0, {.is_run = false})),
          exit_mode::finished, release_reason::stop);
  BOOST_TEST(endings_of("job") == "stopped succeeded");
}

// contract 521
BOOST_AUTO_TEST_CASE(runs_and_other_grants_share_a_batch) {
  std::vector<operation> ops;
  ops.reserve(8);
  for (int i = 0; i < 8; ++i)
    ops.push_back(
      operation::acquire("job" + std::to_string(i), "ann", 10s, 0,
                         {.skips_retired = i % 4 < 2, .is_run = i % 2 == 0}));
  st->execute(ops);
  pass(11s);
  for (auto is_run = true; auto& got : st->execute(ops))
    BOOST_TEST((got.ok()
                && got.previous.exit
                     == (std::exchange(is_run, !is_run) ? exit_mode::expired
                                                        : exit_mode::none)));
}

// contract 521
BOOST_AUTO_TEST_CASE(sweeps_and_retirement_read_the_exit_before_a_dead_lock) {
  BOOST_TEST(release(take("done"), exit_mode::finished) == ec::none);
  BOOST_TEST(release(take("job"), exit_mode::retired) == ec::none);
  take("crashed", "ann", 1s);
  pass(2s);
  for (const auto* id : {"done", "job", "crashed", "lock"})
    BOOST_TEST(code(operation::acquire(id, "bob", 10s, 0, {.is_run = false}))
               == ec::none);
  pass(2s);
  BOOST_TEST(sweep(1s, true) == 0u);
  pass(9s);
  for (auto rule : {backend::due_rule{}, {.since_end = 1h}})
    BOOST_TEST(run(operation::acquire("job", "ann", 10s, 0,
                                      {.due = rule, .skips_retired = true}))
                 .also
               == ec::retire);
  BOOST_TEST(sweep(1s) == 1u);
  BOOST_TEST(sweep(1s, true) == 2u);
  BOOST_TEST(ids({}) == std::vector<std::string>{"done"});
}

// contract 522
BOOST_AUTO_TEST_CASE(only_the_current_token_replaces_the_standing) {
  auto standing = [this] {
    return st->list({.work_id = "job", .with_history = true})
      .rows.at(0)
      .standing;
  };
  const std::string longest
    = "'\"\\%" + std::string(backend::max_standing_bytes - 4, 's');
  auto first = take("job");
  BOOST_TEST(standing() == "");
  BOOST_TEST(code(operation::annotate(first, "", longest)) == ec::none);
  BOOST_TEST(code(operation::annotate(first, "", longest + 's'))
             == ec::invalid_argument);
  BOOST_TEST(annotate(first, {.detail = "more"}) == ec::none);
  pass(11s);
  auto second = take("job");
  BOOST_TEST(code(operation::annotate(first, "", "late")) == ec::none);
  BOOST_TEST(
    code(operation::release(first, exit_mode::finished, {.standing = "late"}))
    == ec::fenced);
  BOOST_TEST(release(second) == ec::none);
  BOOST_TEST(standing() == longest);
  auto third = take("job");
  BOOST_TEST(
    code(operation::release(third, exit_mode::finished, {.standing = "new"}))
    == ec::none);
  BOOST_TEST(code(operation::annotate(third, "", "late")) == ec::none);
  BOOST_TEST(standing() == "new");
  BOOST_TEST(forget(third) == ec::none);
  take("job");
  BOOST_TEST(standing() == "");
}

BOOST_AUTO_TEST_SUITE_END()
