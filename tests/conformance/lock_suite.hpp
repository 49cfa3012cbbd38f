// SPDX-License-Identifier: Apache-2.0
// The cases that every store must pass that locks are to be kept in. Include
// this inside a suite that has a backend_fixture as its fixture; there is no
// include guard on purpose.

// contract 294, 297
BOOST_AUTO_TEST_CASE(claims_what_nobody_has_for_the_whole_expiration) {
  auto granted = acquire("l", "ann", 10s);
  BOOST_TEST(granted.code == ec::none);
  BOOST_TEST(granted.number > 0);
  BOOST_TEST(granted.expires_us - granted.now_us >= 10'000'000);
  BOOST_TEST(row_of("l")->expires_us >= granted.now_us + 10'000'000);
}

BOOST_AUTO_TEST_CASE(a_list_that_takes_its_time_shortens_no_expiration) {
  constexpr std::size_t count = 1000;
  std::vector<operation> ops;
  ops.reserve(count);
  for (std::size_t i = 0; i < count; ++i)
    ops.push_back(operation::acquire(std::to_string(count + i), "ann", 100s));
  auto granted = st->execute(ops);
  auto rows = st->list({}).rows;
  BOOST_TEST_REQUIRE(rows.size() == count);
  std::size_t shortened = 0;
  for (std::size_t i = 0; i < count; ++i)
    if (rows[i].expires_us < granted[i].now_us + 100'000'000)
      ++shortened;
  BOOST_TEST(shortened == 0u);
}

// contract 294
BOOST_AUTO_TEST_CASE(answers_no_as_long_as_somebody_has_it) {
  auto tok = take("l", "ann", 10s);
  auto refused = acquire("l", "bob");
  BOOST_TEST(refused.code == ec::lease_held);
  BOOST_TEST(refused.number == tok.number());
  auto left = refused.expires_us - refused.now_us;
  // Redis rounds up to milliseconds.
  BOOST_TEST((left > 0 && left <= 10'002'000));
  // Not even the same one again.
  BOOST_TEST(acquire("l", "ann").code == ec::lease_held);
  pass(11s);
  auto next = acquire("l", "bob");
  BOOST_TEST(next.code == ec::none);
  BOOST_TEST(next.number != tok.number());
}

// contract 295
BOOST_AUTO_TEST_CASE(extends_what_is_live_and_ones_own_and_nothing_else) {
  auto tok = take("l", "ann", 100s);
  pass(60s);
  BOOST_TEST(renew(tok, 100s) == ec::none);
  pass(60s);
  BOOST_TEST(renew(with_number(tok, tok.number() + 1)) == ec::fenced);
  BOOST_TEST(renew(with_holder(tok, "bob")) == ec::fenced);
  BOOST_TEST(renew(tok, 100s) == ec::none);
  pass(101s);
  // Nobody took it, but it is over.
  auto late = renew(tok);
  BOOST_TEST((late == ec::lease_expired || late == ec::fenced));
  BOOST_TEST(acquire("l", "bob").code == ec::none);
  BOOST_TEST(renew(tok) == ec::fenced);
}

// contract 270, 275, 296
BOOST_AUTO_TEST_CASE(removes_ones_own_record_and_no_other) {
  auto tok = take("l");
  BOOST_TEST(forget(with_holder(tok, "bob")) == ec::fenced);
  BOOST_TEST(forget(with_number(tok, tok.number() + 1)) == ec::fenced);
  BOOST_TEST(acquire("l", "bob").code == ec::lease_held);
  BOOST_TEST(forget(tok) == ec::none);
  BOOST_TEST(!row_of("l").has_value());
  BOOST_TEST(forget(tok) == ec::fenced);
  auto next = take("l", "bob");
  // Late, and of the one before.
  BOOST_TEST(forget(tok) == ec::fenced);
  BOOST_TEST(renew(next) == ec::none);
  BOOST_TEST(release(next) == ec::none);
  BOOST_TEST(acquire("l").code == ec::none);
}

// contract 268
BOOST_AUTO_TEST_CASE(a_claim_that_is_repeated_after_a_lost_reply_is_one_claim) {
  auto first = acquire("l", "ann", 10s, 4711);
  auto again = acquire("l", "ann", 10s, 4711);
  BOOST_TEST(again.code == ec::none);
  BOOST_TEST(again.number == first.number);
  BOOST_TEST(acquire("l", "ann", 10s, 4712).code == ec::lease_held);
  BOOST_TEST(forget(token_of("l", "ann", first)) == ec::none);
}

// contract 294
BOOST_AUTO_TEST_CASE(one_of_many_gets_it) {
  constexpr std::size_t sessions = 4;
  constexpr int rounds = 20;
  std::vector<store_ptr> stores;
  for (std::size_t i = 0; i < sessions; ++i)
    stores.push_back(world.open());
  for (int round = 0; round < rounds; ++round) {
    auto name = "l" + std::to_string(round / 2);
    // Every second time an expired record is in the way.
    pass(11s);
    std::vector<ec> results(sessions);
    std::vector<std::thread> threads;
    for (std::size_t i = 0; i < sessions; ++i)
      threads.emplace_back([&, i] {
        auto op = operation::acquire(name, "h" + std::to_string(i), 10s);
        results[i] = stores[i]->execute({&op, 1}).front().code;
      });
    for (auto& thread : threads)
      thread.join();
    BOOST_TEST(std::count(results.begin(), results.end(), ec::none) == 1);
    BOOST_TEST(std::count(results.begin(), results.end(), ec::lease_held)
               == static_cast<std::ptrdiff_t>(sessions - 1));
  }
}

BOOST_AUTO_TEST_CASE(many_at_once_are_answered_each_in_its_place) {
  constexpr std::size_t count = 600;
  std::vector<operation> ops;
  auto name = [](std::size_t i) { return "l" + std::to_string(i * 7 % count); };
  for (std::size_t i = 0; i < count; ++i)
    ops.push_back(operation::acquire(name(i), "ann", i % 2 == 0 ? 10s : 60s));
  auto granted = st->execute(ops);
  for (std::size_t i = 0; i < count; ++i) {
    BOOST_TEST_REQUIRE(granted[i].code == ec::none);
    auto tok = token_of(name(i), i % 10 == 0 ? "thief" : "ann", granted[i]);
    ops[i] = i % 3 == 0 ? operation::forget(tok) : operation::renew(tok, 60s);
  }
  auto results = st->execute(ops);
  for (std::size_t i = 0; i < count; ++i)
    BOOST_TEST((results[i].code == (i % 10 == 0 ? ec::fenced : ec::none)));
}

BOOST_AUTO_TEST_CASE(equal_numbers_in_a_batch_are_told_apart_by_name) {
  take("a", "bob");
  auto granted
    = st->execute(std::vector{operation::acquire("a", "ann", 10s, 7),
                              operation::acquire("b", "ann", 10s, 7)});
  BOOST_TEST(granted[0].code == ec::lease_held);
  BOOST_TEST(granted[1].code == ec::none);
  auto renewed = st->execute(
    std::vector{operation::renew(token_of("a", "ann", granted[1]), 10s),
                operation::renew(token_of("b", "ann", granted[1]), 10s)});
  BOOST_TEST(renewed[0].code == ec::fenced);
  BOOST_TEST(renewed[1].code == ec::none);
}

BOOST_AUTO_TEST_CASE(names_that_differ_in_one_byte_are_different_locks) {
  std::vector<std::string> odd{"A",
                               "a",
                               "a ",
                               "ä",
                               "'; drop table x; --",
                               "%",
                               "\\",
                               "a:b",
                               std::string(255, 'x')};
  for (auto& name : odd)
    BOOST_TEST(acquire(name, name).code == ec::none);
  std::sort(odd.begin(), odd.end());
  BOOST_TEST(ids({}) == odd, boost::test_tools::per_element());
  BOOST_TEST(acquire("", "ann").code == ec::invalid_argument);
}

BOOST_AUTO_TEST_CASE(what_crashed_may_be_swept) {
  take("crashed", "ann", 1s);
  take("held", "ann", 3600s);
  pass(100s);
  BOOST_TEST(sweep(50s) == 0u);
  sweep(50s, true);
  std::vector<std::string> rest{"held"};
  BOOST_TEST(ids({}) == rest, boost::test_tools::per_element());
}

// contract 266, 267, 270, 276, 283, 287
BOOST_AUTO_TEST_CASE(managers_share_it_and_hear_of_losses) {
  lock_options options;
  options.expiration = 30s;
  options.renew = 200ms;
  std::promise<ec> told;
  options.on_lost
    = [&](const blocking::failure& why) { told.set_value(why.also); };
  blocking::store_factory open = [this] { return world.open(); };
  lock_manager here{open, options};
  lock_manager there{open};
  named_lock first{here, "shared"};
  named_lock second{there, "shared"};
  first.lock();
  BOOST_TEST(first.locked());
  BOOST_TEST(!second.try_lock());
  BOOST_TEST(first.release().ok());
  BOOST_TEST(second.try_lock());
  BOOST_TEST(second.release().ok());
  first.lock();
  auto row = row_of("shared");
  BOOST_TEST_REQUIRE(row.has_value());
  BOOST_TEST(forget(internal::token_access::make("shared", row->holder_id,
                                                 row->number, 0))
             == ec::none);
  BOOST_TEST((told.get_future().get() == ec::lost));
  BOOST_TEST(!first.locked());
  second.lock();
  BOOST_TEST(there.close().ok());
  BOOST_TEST(!row_of("shared").has_value());
}
