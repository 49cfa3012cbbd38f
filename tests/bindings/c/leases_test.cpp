// SPDX-License-Identifier: Apache-2.0
#include "fixture.hpp"

#include <fcntl.h>

#include <future>

using namespace leasehold::test;

BOOST_FIXTURE_TEST_SUITE(leases_suite, c_fixture)

BOOST_AUTO_TEST_CASE(a_first_grant_has_a_window_and_no_past) {
  BOOST_TEST(grant->work_id == "work");
  BOOST_TEST(grant->holder == "me");
  BOOST_TEST(!grant->state);
  BOOST_TEST(grant->prior_exit == "none");
  BOOST_TEST(grant->prior_holder == "");
  BOOST_TEST(ok(window()));
  BOOST_TEST((left > 1800 && left <= 3600));
  BOOST_TEST(!reason);
}

BOOST_AUTO_TEST_CASE(the_next_holder_gets_the_bytes_of_the_checkpoint) {
  const std::string bytes{"a\0\xff", 3};
  auto token = grant->token;
  BOOST_TEST(ok(leasehold_checkpoint(job, bytes.data(), bytes.size())));
  BOOST_TEST(ok(leasehold_read(job, &state, &size)));
  BOOST_TEST(std::string(state, size) == bytes);
  BOOST_TEST(ok(release()));
  BOOST_TEST(
    gives(acquire("work"), LEASEHOLD_INVALID_ARGUMENT, ".no_afresh = 1"));
  BOOST_REQUIRE(ok(acquire("work", with(&leasehold_terms::no_afresh, 1))));
  BOOST_TEST(std::string(grant->state, grant->state_size + 1) == bytes + '\0');
  BOOST_TEST(grant->token > token);
  BOOST_TEST(grant->prior_holder == "me");
}

BOOST_AUTO_TEST_CASE(an_empty_checkpoint_clears_the_state) {
  BOOST_TEST(ok(leasehold_checkpoint(job, "x", 1)));
  BOOST_TEST(ok(leasehold_checkpoint(job, nullptr, 0)));
  BOOST_TEST(ok(leasehold_read(job, &state, &size)));
  BOOST_TEST((!state && size == 0));
}

BOOST_AUTO_TEST_CASE(the_next_holder_sees_the_exit) {
  auto after = [this](int exit_mode, const char* failure) {
    BOOST_TEST(ok(release(exit_mode, failure)));
    BOOST_REQUIRE(ok(acquire("work")));
    return std::string{grant->prior_exit} + " " + grant->prior_reason;
  };
  BOOST_TEST(after(LEASEHOLD_FINISHED, nullptr) == "finished none");
  BOOST_TEST(after(LEASEHOLD_ABANDONED, "it broke") == "abandoned none");
  BOOST_TEST(after(LEASEHOLD_ABANDONED, nullptr) == "abandoned stop");
  BOOST_TEST(ok(release(LEASEHOLD_RETIRED)));
  BOOST_TEST(gives(acquire("work"), LEASEHOLD_NOT_DUE, "is retired"));
}

// contract 481
BOOST_AUTO_TEST_CASE(a_night_resumes_only_itself_and_succeeds_once) {
  std::int64_t due = -1;
  BOOST_TEST((ok(leasehold_due(job, &due)) && due == 0));
  auto terms = with(&leasehold_terms::due, "2026-03-01");
  terms.afresh = 1;
  for (auto is_retry : {false, true}) {
    BOOST_REQUIRE(ok(acquire("night", terms)));
    BOOST_TEST((grant->state != nullptr) == is_retry);
    BOOST_TEST(ok(leasehold_checkpoint(job, "1", 1)));
    BOOST_TEST(ok(release(LEASEHOLD_ABANDONED, "it broke")));
  }
  terms.due = "2026-03-02";
  BOOST_REQUIRE(ok(acquire("night", terms)));
  BOOST_TEST(!grant->state);
  BOOST_TEST((ok(leasehold_due(job, &due)) && due == 1'772'409'600));
  BOOST_TEST(ok(release()));
  BOOST_TEST(gives(acquire("night", terms), LEASEHOLD_NOT_DUE, "2026-03-02"));
  terms.again = 1;
  BOOST_TEST(ok(acquire("night", terms)));
}

BOOST_AUTO_TEST_CASE(the_grant_says_what_the_terms_imply) {
  BOOST_TEST(grant->afresh == 0);
  BOOST_REQUIRE(ok(acquire("import", with(&leasehold_terms::once, 1))));
  BOOST_TEST(grant->afresh == 1);
}

BOOST_AUTO_TEST_CASE(the_await_reports_terms_that_exclude_each_other) {
  auto terms = with(&leasehold_terms::once, 1);
  terms.every = "day";
  BOOST_REQUIRE(
    ok(leasehold_request(client, "import", &terms, &jobs.emplace_back())));
  BOOST_TEST(gives(leasehold_await(jobs.back(), &grant),
                   LEASEHOLD_INVALID_ARGUMENT, "exclude each other"));
}

BOOST_AUTO_TEST_CASE(a_held_lease_is_refused_and_leaves_no_job) {
  BOOST_TEST(gives(acquire("work"), LEASEHOLD_LEASE_HELD, "work"));
  BOOST_TEST((!job && !grant));
}

BOOST_AUTO_TEST_CASE(a_wait_ends_at_its_timeout) {
  auto terms = with(&leasehold_terms::wait, 1);
  terms.timeout = 0.05;
  auto code = acquire("work", terms);
  // On a busy machine, even the first answer may come after the timeout.
  BOOST_TEST(
    (code == LEASEHOLD_LEASE_HELD || code == LEASEHOLD_DEADLINE_EXCEEDED),
    leasehold_code_name(code));
}

BOOST_AUTO_TEST_CASE(afresh_clears_the_state_unless_the_terms_end_before_it) {
  auto terms = with(&leasehold_terms::afresh, 1);
  for (auto bytes : {sizeof terms, offsetof(leasehold_terms, dry_run),
                     offsetof(leasehold_terms, time_limit)}) {
    terms.size = bytes;
    BOOST_TEST(ok(leasehold_checkpoint(job, "1", 1)));
    BOOST_TEST(ok(release()));
    BOOST_REQUIRE(ok(acquire("work", terms)));
    BOOST_TEST(!grant->state);
  }
  BOOST_TEST(ok(release()));
  BOOST_REQUIRE(ok(acquire("work")));
  BOOST_TEST(ok(leasehold_checkpoint(job, "1", 1)));
  BOOST_TEST(ok(release()));
  terms.size = offsetof(leasehold_terms, afresh);
  BOOST_TEST(
    gives(acquire("work", terms), LEASEHOLD_INVALID_ARGUMENT, "has succeeded"));
}

BOOST_AUTO_TEST_CASE(only_a_success_makes_work_not_due) {
  auto hourly = with(&leasehold_terms::at_most_every, 3600);
  BOOST_TEST(ok(release(LEASEHOLD_ABANDONED, "it broke")));
  BOOST_TEST(ok(acquire("work", hourly)));
  BOOST_TEST(ok(release()));
  BOOST_TEST(gives(acquire("work", hourly), LEASEHOLD_NOT_DUE));
}

BOOST_AUTO_TEST_CASE(a_waiter_has_no_lease_until_the_holder_releases) {
  auto* next = waiter();
  auto answer = watch(next, LEASEHOLD_ON_ANSWER);
  BOOST_TEST(invalid(leasehold_window(next, &left, &reason), "no lease"));
  BOOST_TEST(invalid(leasehold_checkpoint(next, "x", 1), "no lease"));
  BOOST_TEST(invalid(leasehold_read(next, &state, &size), "no lease"));
  BOOST_TEST(!is_readable(answer));
  BOOST_TEST(ok(release()));
  BOOST_TEST(turns_readable(answer));
  BOOST_TEST(ok(leasehold_await(next, &grant)));
}

BOOST_AUTO_TEST_CASE(a_leader_follows_the_one_before) {
  auto term = std::async(std::launch::async, leasehold_lead, client, "work",
                         &jobs.emplace_back(), &grant);
  BOOST_TEST((term.wait_for(std::chrono::milliseconds{20})
              == std::future_status::timeout));
  BOOST_TEST(ok(release()));
  BOOST_REQUIRE(term.get() == LEASEHOLD_OK);
  BOOST_TEST(grant->prior_exit == "finished");
}

BOOST_AUTO_TEST_CASE(a_semaphore_has_so_many_places) {
  auto two = with(&leasehold_terms::places, 2);
  std::string taken;
  for (int i = 0; i < 2; ++i) {
    BOOST_REQUIRE(ok(acquire("s", two)));
    taken += grant->work_id;
  }
  BOOST_TEST((taken == "s#1s#2" || taken == "s#2s#1"));
  auto* last = job;
  BOOST_TEST(gives(acquire("s", two), LEASEHOLD_LEASE_HELD));
  BOOST_TEST(ok(leasehold_release(last, LEASEHOLD_FINISHED, nullptr)));
  BOOST_TEST(ok(acquire("s", two)));
}

BOOST_AUTO_TEST_CASE(a_holder_is_found_until_it_releases) {
  BOOST_TEST(ok(leasehold_find_holder(client, "work", &holder)));
  BOOST_TEST(std::string{holder.id} == "me");
  BOOST_TEST(std::string{holder.contact} == "here:80");
  BOOST_TEST(holder.token == grant->token);
  BOOST_TEST(holder.left > 1800);
  BOOST_TEST(ok(release()));
  for (auto* name : {"work", "never held"}) {
    BOOST_TEST(ok(leasehold_find_holder(client, name, &holder)));
    BOOST_TEST((holder.token == 0 && holder.left == 0 && !*holder.id
                && !*holder.contact));
  }
}

BOOST_AUTO_TEST_CASE(a_release_ends_all_descriptors_for_good) {
  for (auto* x : {waiter(), job}) {
    for (int event :
         {LEASEHOLD_ON_ANSWER, LEASEHOLD_ON_STOP, LEASEHOLD_ON_LOSS})
      watch(x, event);
    BOOST_TEST(ok(leasehold_release(x, LEASEHOLD_ABANDONED, nullptr)));
  }
  for (auto descriptor : descriptors) {
    char byte;
    BOOST_REQUIRE(turns_readable(descriptor));
    BOOST_TEST(::read(descriptor, &byte, 1) == 0);
    BOOST_TEST(is_readable(descriptor));
    BOOST_TEST(::fcntl(descriptor, F_GETFD) == FD_CLOEXEC);
  }
}

BOOST_AUTO_TEST_CASE(a_stop_keeps_the_lease_and_a_later_loss_is_told) {
  auto stop = watch(job, LEASEHOLD_ON_STOP);
  auto loss = watch(job, LEASEHOLD_ON_LOSS);
  BOOST_TEST(!is_readable(stop));
  BOOST_TEST(ok(leasehold_stop(client)));
  BOOST_TEST(turns_readable(stop));
  BOOST_TEST(is_readable(watch(job, LEASEHOLD_ON_STOP)));
  BOOST_TEST(ok(window()));
  BOOST_TEST(reason == "stop");
  BOOST_TEST(ok(leasehold_checkpoint(job, "x", 1)));
  BOOST_TEST(!is_readable(loss));
  BOOST_TEST(ok(leasehold_close(client)));
  BOOST_TEST(turns_readable(loss));
}

BOOST_AUTO_TEST_CASE(a_stop_cancels_present_and_future_requests) {
  auto* next = waiter();
  BOOST_TEST(ok(leasehold_stop(client)));
  BOOST_TEST(gives(leasehold_await(next, &grant), LEASEHOLD_CANCELLED));
  BOOST_TEST(gives(acquire("free"), LEASEHOLD_CANCELLED));
}

// contract 517
BOOST_AUTO_TEST_CASE(a_stop_spares_the_locks_of_a_thread_that_has_a_job) {
  auto lock = [this] {
    leasehold_job* held = nullptr;
    const leasehold_grant* found = nullptr;
    auto code = leasehold_lock(client, "ledger", 0, &held, &found);
    return code != 0 ? code : leasehold_release(held, LEASEHOLD_FINISHED, "");
  };
  BOOST_TEST(ok(leasehold_stop(client)));
  BOOST_TEST(ok(lock()));
  BOOST_TEST(std::async(std::launch::async, lock).get() == LEASEHOLD_CANCELLED);
  BOOST_TEST(gives(release(LEASEHOLD_RETURNED), LEASEHOLD_CANCELLED));
  BOOST_TEST(lock() == LEASEHOLD_CANCELLED);
}

BOOST_AUTO_TEST_CASE(the_jobs_of_a_closed_client_are_lost_but_valid) {
  auto answer = watch(waiter(), LEASEHOLD_ON_ANSWER);
  BOOST_TEST(ok(leasehold_close(client)));
  BOOST_TEST(turns_readable(answer));
  BOOST_TEST(turns_readable(watch(job, LEASEHOLD_ON_STOP)));
  BOOST_TEST(grant->work_id == "work");
  for (int code :
       {window(), leasehold_checkpoint(job, "x", 1), leasehold_renew(job),
        leasehold_read(job, &state, &size), release()})
    BOOST_TEST(gives(code, LEASEHOLD_LEASE_EXPIRED));
  BOOST_TEST(gives(release(), LEASEHOLD_CLOSED));
}

// contract 498
BOOST_AUTO_TEST_CASE(a_lock_has_a_token_but_no_checkpoint_and_no_record) {
  auto terms = with(&leasehold_terms::lock, 1);
  BOOST_TEST(gives(acquire("work", terms), LEASEHOLD_LEASE_HELD));
  auto wait
    = [this] { return leasehold_lock(client, "work", 0.01, &job, &grant); };
  BOOST_TEST(gives(wait(), LEASEHOLD_LEASE_HELD));
  BOOST_TEST(std::async(std::launch::async, wait).get()
             == LEASEHOLD_DEADLINE_EXCEEDED);
  BOOST_REQUIRE(ok(leasehold_lock(client, "lock", 0, &job, &grant)));
  BOOST_TEST((grant->token > 0 && ok(window()) && left > 3000));
  BOOST_TEST(invalid(leasehold_checkpoint(job, "x", 1), "no checkpoint"));
  BOOST_TEST(ok(release(LEASEHOLD_ABANDONED, "ignored")));
  BOOST_REQUIRE(ok(acquire("lock")));
  BOOST_TEST(grant->prior_exit == std::string{"none"});
  terms.places = 2;
  BOOST_TEST(invalid(acquire("other", terms), "only the terms"));
}

// contract 500
BOOST_AUTO_TEST_CASE(readers_hold_a_lock_together) {
  BOOST_REQUIRE(ok(leasehold_lock_shared(client, "lock", 0, &job, &grant)));
  auto* first = job;
  auto token = grant->token;
  BOOST_TEST(gives(acquire("lock"), LEASEHOLD_LEASE_HELD));
  BOOST_REQUIRE(ok(leasehold_lock_shared(client, "lock", 0, &job, &grant)));
  BOOST_TEST(grant->token == token);
  BOOST_TEST(ok(leasehold_renew(job)));
  BOOST_TEST(ok(release()));
  job = first;
  BOOST_TEST((ok(window()) && ok(release()) && ok(acquire("lock"))));
  BOOST_TEST(
    invalid(acquire("other", with(&leasehold_terms::shared, 1)), "set lock"));
}

// contract 498
BOOST_AUTO_TEST_CASE(the_release_of_a_lost_lock_fails) {
  BOOST_REQUIRE(ok(leasehold_lock(client, "lock", 0, &job, &grant)));
  BOOST_TEST(ok(leasehold_break(client, "lock")));
  BOOST_TEST(gives(release(), LEASEHOLD_FENCED));
}

// contract 462
BOOST_AUTO_TEST_CASE(one_queue_brings_the_events_of_many_jobs) {
  leasehold_events* events = nullptr;
  int descriptor = -1;
  BOOST_REQUIRE(ok(leasehold_open_events(&events, &descriptor)));
  auto next = [&] {
    std::pair<void*, int> result;
    BOOST_TEST(ok(leasehold_next_event(events, &result.first, &result.second)));
    return result;
  };
  auto* other = waiter();
  for (int i = 0; i < 2; ++i)
    BOOST_TEST(ok(leasehold_follow(other, events, LEASEHOLD_ON_ANSWER)));
  int has_come = 1;
  BOOST_TEST(ok(leasehold_wait(other, LEASEHOLD_ON_ANSWER, 0.01, &has_come)));
  BOOST_TEST((has_come == 0 && !is_readable(descriptor)));
  BOOST_TEST(ok(release()));
  BOOST_TEST(ok(leasehold_wait(other, LEASEHOLD_ON_ANSWER, 60, &has_come)));
  BOOST_TEST((has_come == 1 && turns_readable(descriptor)));
  BOOST_TEST(ok(leasehold_post_event(events, &has_come, 9)));
  BOOST_TEST((next().first == other));
  BOOST_TEST((is_readable(descriptor) && next().second == 9));
  BOOST_TEST((!is_readable(descriptor) && next().first == nullptr));
  BOOST_TEST(ok(leasehold_close_events(events)));
  BOOST_TEST(gives(leasehold_post_event(events, other, 0), LEASEHOLD_CLOSED));
}

BOOST_AUTO_TEST_SUITE_END()
