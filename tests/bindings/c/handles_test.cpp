// SPDX-License-Identifier: Apache-2.0
#include "fixture.hpp"
#include "process.hpp"

#include <bit>
#include <future>
#include <latch>
#include <set>
#include <thread>

using namespace leasehold::test;

namespace {

using codes = std::set<int>;

/// Calls each function of a client except stop and close, and returns their
/// codes.
codes use(leasehold_client* client) {
  leasehold_holder holder;
  const leasehold_grant* grant;
  leasehold_job* jobs[3];
  codes result{leasehold_find_holder(client, "work", &holder),
               leasehold_request(client, "a", nullptr, &jobs[0]),
               leasehold_acquire(client, "b", nullptr, &jobs[1], &grant),
               leasehold_lead(client, "c", &jobs[2], &grant)};
  for (auto* job : jobs)
    leasehold_release(job, LEASEHOLD_FINISHED, nullptr);
  return result;
}

/// Calls each function of a job except release, and returns their codes.
codes use(leasehold_job* job) {
  const leasehold_grant* grant;
  const char* text;
  int descriptor;
  double left;
  size_t size;
  codes result{leasehold_await(job, &grant),
               leasehold_watch(job, LEASEHOLD_ON_LOSS, &descriptor),
               leasehold_window(job, &left, &text),
               leasehold_checkpoint(job, "x", 1),
               leasehold_renew(job),
               leasehold_read(job, &text, &size)};
  ::close(descriptor);
  return result;
}

bool all_calls_give(int code, void* as_client, void* as_job) {
  auto* client = static_cast<leasehold_client*>(as_client);
  auto* job = static_cast<leasehold_job*>(as_job);
  return use(client) == codes{code} && use(job) == codes{code}
         && leasehold_stop(client) == code && leasehold_close(client) == code
         && leasehold_release(job, LEASEHOLD_FINISHED, nullptr) == code;
}

/// Collects the codes of a thread that uses `handle` until it is closed.
template <class Handle>
std::future<codes> keep_using(Handle* handle, std::latch& is_busy) {
  return std::async(std::launch::async, [handle, &is_busy] {
    auto seen = use(handle);
    is_busy.count_down();
    while (!seen.contains(LEASEHOLD_CLOSED))
      seen.merge(use(handle));
    return seen;
  });
}

void check_race(bool closes_meanwhile) {
  const codes expected{LEASEHOLD_OK, LEASEHOLD_CLOSED, LEASEHOLD_CANCELLED,
                       LEASEHOLD_LEASE_EXPIRED};
  c_fixture x;
  std::latch are_busy{3};
  std::future<codes> users[]
    = {keep_using(x.client, are_busy), keep_using(x.job, are_busy),
       keep_using(x.job, are_busy)};
  are_busy.wait();
  auto close
    = std::async(closes_meanwhile ? std::launch::async : std::launch::deferred,
                 leasehold_close, x.client);
  codes seen{x.release()};
  BOOST_TEST(close.get() == LEASEHOLD_OK);
  for (auto& user : users)
    seen.merge(user.get());
  for (auto code : seen)
    BOOST_TEST(expected.contains(code), leasehold_code_name(code));
}

/// Call this function before a fork. Otherwise another thread may be
/// allocating, and the child would inherit the sanitizer's locks while they are
/// held.
void wait_until_other_threads_sleep() {
  for (int calm = 0; calm < 3; std::this_thread::yield())
    calm
      = facts_of_other_threads("State") == std::set<std::string>{"S (sleeping)"}
          ? calm + 1
          : 0;
}

} // namespace

BOOST_FIXTURE_TEST_SUITE(handles_suite, c_fixture)

BOOST_AUTO_TEST_CASE(null_and_garbage_are_no_handles) {
  auto real = std::bit_cast<uintptr_t>(job);
  for (auto number : {0UL, 1UL, 3UL, UINTPTR_MAX, real + 1, real + 4096,
                      std::bit_cast<uintptr_t>(&holder)}) {
    auto* garbage = std::bit_cast<void*>(number);
    BOOST_TEST(all_calls_give(LEASEHOLD_INVALID_ARGUMENT, garbage, garbage),
               number);
  }
  BOOST_TEST(ok(release()));
}

BOOST_AUTO_TEST_CASE(a_handle_of_the_other_type_is_refused) {
  BOOST_TEST(all_calls_give(LEASEHOLD_INVALID_ARGUMENT, job, client));
  BOOST_TEST(ok(release()));
}

BOOST_AUTO_TEST_CASE(closed_handles_stay_closed_when_new_ones_are_made) {
  BOOST_TEST(ok(release()));
  BOOST_TEST(ok(leasehold_close(client)));
  c_fixture next;
  BOOST_TEST(all_calls_give(LEASEHOLD_CLOSED, client, job));
  BOOST_TEST(ok(next.release()));
}

BOOST_AUTO_TEST_CASE(inherited_handles_fail_and_the_parent_is_unharmed) {
  auto stop = watch(job, LEASEHOLD_ON_STOP);
  auto is_refused = [this] {
    return all_calls_give(LEASEHOLD_CLOSED, client, job)
           && gives(window(), LEASEHOLD_CLOSED, "fork");
  };
  wait_until_other_threads_sleep();
  BOOST_TEST(status_of_child(is_refused) == 0);
  BOOST_TEST(!is_readable(stop));
  BOOST_TEST((use(job) == codes{LEASEHOLD_OK}));
}

BOOST_AUTO_TEST_CASE(close_and_release_may_race_with_any_call) {
  for (int round = 0; round < 40; ++round)
    check_race(round % 2 == 0);
}

BOOST_AUTO_TEST_CASE(one_of_two_racing_releases_wins) {
  auto other = std::async(std::launch::async, [this] { return release(); });
  BOOST_TEST(
    (codes{release(), other.get()} == codes{LEASEHOLD_OK, LEASEHOLD_CLOSED}));
}

BOOST_AUTO_TEST_CASE(release_and_close_end_a_wait_in_another_thread) {
  for (bool closes : {false, true}) {
    auto* next = waiter();
    auto wait = std::async(std::launch::async, leasehold_await, next, &grant);
    wait_until_other_threads_sleep();
    BOOST_TEST(ok(closes
                    ? leasehold_close(client)
                    : leasehold_release(next, LEASEHOLD_ABANDONED, nullptr)));
    BOOST_TEST(
      (codes{LEASEHOLD_CANCELLED, LEASEHOLD_CLOSED}.contains(wait.get())));
  }
}

BOOST_AUTO_TEST_CASE(a_cancelled_thread_completes_its_call) {
  c_fixture x;
  auto code = -1;
  std::thread standby{[&] {
    ::pthread_cancel(::pthread_self());
    auto terms = with(&leasehold_terms::wait, 1);
    terms.timeout = 0.01;
    code = leasehold_acquire(x.client, "work", &terms, &x.job, &x.grant);
    ::pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, nullptr);
  }};
  standby.join();
  BOOST_TEST(
    (code == LEASEHOLD_LEASE_HELD || code == LEASEHOLD_DEADLINE_EXCEEDED));
}

BOOST_AUTO_TEST_SUITE_END()
