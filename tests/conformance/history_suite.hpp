// SPDX-License-Identifier: Apache-2.0
// The cases of format version 3: the history of runs. A part of
// backend_suite.hpp; there is no include guard on purpose.

BOOST_AUTO_TEST_SUITE(version_3)

// contract 337
BOOST_AUTO_TEST_CASE(a_run_is_kept_with_its_holder_times_state_and_note) {
  const std::string holder = "änn\t'\"\\; %began\n$line <rows>";
  const run_note note{.exit_code = 3, .detail = "\t\n'\\;&%€ $why <rows> :id"};
  auto granted = acquire("job", holder);
  auto tok = token_of("job", holder, granted);
  BOOST_TEST(checkpoint(tok, "12345") == ec::none);
  BOOST_TEST(endings_of("job") == "running");
  BOOST_TEST(history_of("job").front().ended_us == 0);
  auto op = operation::release(tok, exit_mode::abandoned,
                               {.note = internal::encode_note(note)});
  auto ended_us = run(op).now_us;
  auto before = history_of("job");
  BOOST_TEST(checkpoint(take("job", "bob"), "longer than that") == ec::none);
  auto runs = history_of("job");
  BOOST_TEST_REQUIRE(endings_of("job") == "running failed");
  BOOST_TEST((runs[1] == before.front()));
  BOOST_TEST(runs[1].holder_id == holder);
  BOOST_TEST(runs[1].number == granted.number);
  BOOST_TEST(std::abs(runs[1].began_us - granted.now_us) <= 1000);
  BOOST_TEST(std::abs(runs[1].ended_us - ended_us) <= 1000);
  BOOST_TEST(runs[1].state_bytes == 5u);
  BOOST_TEST((runs[1].note == note));
  BOOST_TEST((runs[0].note == run_note{}));
}

BOOST_AUTO_TEST_CASE(a_release_clears_the_state_only_if_it_takes_effect) {
  auto clearing = [](const token& tok) {
    return operation::release(tok, exit_mode::finished, {.clears_state = true});
  };
  auto first = take("job", "ann");
  BOOST_TEST(checkpoint(first, "12345") == ec::none);
  BOOST_TEST(run(operation::release(first, exit_mode::finished)).ok());
  BOOST_TEST(run(clearing(first)).code == ec::lease_expired);
  auto second = take("job", "bob");
  BOOST_TEST(run(clearing(first)).code == ec::fenced);
  BOOST_TEST(history_of("job").front().state_bytes == 5u);
  BOOST_TEST(run(clearing(second)).ok());
  BOOST_TEST(history_of("job").front().state_bytes == 0u);
  BOOST_TEST(
    (acquire("job", "ann").previous == prior{{}, exit_mode::finished, "bob"}));
}

// contract 338
BOOST_AUTO_TEST_CASE(each_way_to_end_is_told_apart) {
  end_run(acquire_if({}));
  end_run(acquire_if({}), exit_mode::abandoned);
  for (auto reason : {release_reason::handover, release_reason::pause,
                      release_reason::stop, release_reason::unused})
    end_run(acquire_if({}), exit_mode::finished, reason);
  take("job", "bob", -1s);
  BOOST_TEST(fence(take("job")) == ec::none);
  end_run(acquire_if({}), exit_mode::retired);
  BOOST_TEST(endings_of("job")
             == "retired broken crashed stopped paused handed_over failed "
                "succeeded");
}

// contract 338
BOOST_AUTO_TEST_CASE(a_lapsed_run_ends_at_its_expiry) {
  auto granted = acquire("job", "ann", 10s);
  pass(1h);
  auto lapsed = history_of("job").front();
  BOOST_TEST(std::abs(lapsed.ended_us - lapsed.began_us - 10'000'000) <= 1000);
  BOOST_TEST(lapsed.seen_us == lapsed.began_us);
  // Breaking the lease after it has lapsed does not change its history.
  BOOST_TEST(fence(token_of("job", "ann", granted)) == ec::none);
  take("job", "bob");
  BOOST_TEST((history_of("job").back() == lapsed));
  BOOST_TEST(endings_of("job") == "running crashed");
}

// contract 339
BOOST_AUTO_TEST_CASE(a_holder_that_reports_back_was_lost_and_has_not_crashed) {
  const run_note lost{.ending = run_ending::lost, .detail = "asleep"};
  BOOST_TEST(annotate(take("job", "ann", -1s), lost) == ec::none);
  auto late = take("job", "bob", -1s);
  take("job", "cid", -1s);
  auto successor = take("job", "dan");
  BOOST_TEST(checkpoint(successor, "his") == ec::none);
  auto before = row_of("job");
  for (int i = 0; i < 2; ++i)
    BOOST_TEST(annotate(late, lost) == ec::none);
  BOOST_TEST(endings_of("job") == "running crashed lost lost");
  BOOST_TEST((history_of("job")[2].note == lost));
  BOOST_TEST((history_of("job")[0].note == run_note{}));
  BOOST_TEST((row_of("job") == before));
  BOOST_TEST(annotate(take("other"), {}) == ec::none);
  BOOST_TEST(annotate(token_of("nothing", "ann", {}), lost) == ec::none);
  BOOST_TEST(!row_of("nothing").has_value());
}

// contract 339
BOOST_AUTO_TEST_CASE(a_note_does_not_change_a_release_or_a_break) {
  const run_note lost{.ending = run_ending::lost};
  auto released = take("job");
  BOOST_TEST(release(released) == ec::none);
  BOOST_TEST(annotate(released, lost) == ec::none);
  auto broken = take("job");
  BOOST_TEST(annotate(broken, {.progress = run_progress{4, 9}}) == ec::none);
  auto op = operation::fence(
    broken, 5s, internal::encode_note({.by = "eve", .reason = "stuck"}));
  auto fenced_us = run(op).now_us;
  // This is how `leasehold break` ends its wait for the holder.
  BOOST_TEST(fence(with_number(broken, row_of("job")->number)) == ec::none);
  BOOST_TEST(annotate(broken, lost) == ec::none);
  BOOST_TEST(endings_of("job") == "broken succeeded");
  take("job", "bob");
  BOOST_TEST_REQUIRE(endings_of("job") == "running broken succeeded");
  auto found = history_of("job")[1];
  BOOST_TEST(found.number == broken.number());
  BOOST_TEST(std::abs(found.ended_us - fenced_us) <= 1000);
  BOOST_TEST((found.note
              == run_note{.progress = run_progress{4, 9},
                          .by = "eve",
                          .reason = "stuck"}));
}

// contract 337
BOOST_AUTO_TEST_CASE(ten_runs_and_the_last_failure_are_kept) {
  end_run(acquire_if({}), exit_mode::abandoned);
  auto failed = take("job", "ann", -1s);
  for (int i = 0; i < 12; ++i)
    end_run(acquire_if({}));
  BOOST_TEST(annotate(failed, {.ending = run_ending::lost}) == ec::none);
  auto runs = history_of("job");
  BOOST_TEST_REQUIRE(runs.size() == backend::default_history_runs + 1);
  BOOST_TEST(runs.back().number == failed.number());
  BOOST_TEST(to_string(runs.back().ending) == "lost");
  BOOST_TEST(std::ranges::count(runs, true, &run_record::is_detached) == 1);
  BOOST_TEST(forget(take("job")) == ec::none);
  take("job");
  BOOST_TEST(endings_of("job") == "running");
}

BOOST_AUTO_TEST_CASE(batches_keep_the_longest_notes_of_each_run) {
  const std::string holder(internal::max_identifier_bytes, 'h');
  const auto note = internal::encode_note({.detail = std::string(2000, '%')});
  std::vector<operation> ops(3, operation::acquire("a", holder, 100s));
  ops[1].work_id = "b";
  ops[2].work_id = "c";
  auto acquires = ops;
  auto granted = st->execute(ops);
  ops.clear();
  for (std::size_t i = 0; i < acquires.size(); ++i) {
    auto tok = token_of(acquires[i].work_id, holder, granted[i]);
    ops.push_back(operation::annotate(tok, note));
    ops.push_back(i == 0 ? operation::release(tok, exit_mode::abandoned)
                         : operation::fence(tok));
    ops.back().note = note;
    ops.push_back(acquires[i]);
  }
  for (auto& got : st->execute(ops))
    BOOST_TEST(got.code == ec::none, got.detail);
  BOOST_TEST(endings_of("a") == "running failed");
  BOOST_TEST(endings_of("c") == "running broken");
  for (auto* work_id : {"a", "b", "c"})
    BOOST_TEST(
      (history_of(work_id).back().note == internal::decode_note(note)));
  ops[0].note = "a\nb";
  BOOST_TEST(code(ops[0]) == ec::invalid_argument);
}

BOOST_AUTO_TEST_CASE(a_list_can_leave_out_large_states) {
  BOOST_TEST(checkpoint(take("a"), std::string(backend::small_state_bytes, 's'))
             == ec::none);
  BOOST_TEST(
    checkpoint(take("b"), std::string(backend::small_state_bytes + 1, 'l'))
    == ec::none);
  auto found = st->list(
    {.with_state = true, .with_history = true, .only_small_states = true});
  BOOST_TEST_REQUIRE(found.rows.size() == 2u);
  BOOST_TEST(found.rows[0].state.has_value());
  BOOST_TEST(!found.rows[1].state.has_value());
  BOOST_TEST((found.rows[1].state_bytes == backend::small_state_bytes + 1));
  BOOST_TEST(!row_of("a")->history.has_value());
}

BOOST_AUTO_TEST_SUITE_END()
