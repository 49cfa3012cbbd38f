// SPDX-License-Identifier: Apache-2.0
//
// The ways in which programs without actors hold a lease: the blocking client,
// locks, and C.
#pragma once

#include "leasehold/lock.hpp"

#include "ordinary/script.hpp"

#include <leasehold.h>

namespace leasehold::ordinary {

template <class T>
bool went_well(const std::string& unit, const std::string& call,
               const blocking::result<T>& got) {
  if (!got.ok())
    note_failure(unit, call, got.why().code, got.why().detail);
  return got.ok();
}

/// Repeats `acquire` until it succeeds or the process must stop. A failure is
/// noted, and the rest of the test case still runs.
template <class Call>
auto insist(const orders& todo, const std::string& unit, Call acquire) {
  await_turn(unit);
  for (;;) {
    auto got = acquire();
    if (went_well(unit, "acquire", got) || todo.stop.stop_requested())
      return got;
    std::this_thread::sleep_for(5 * look_interval);
  }
}

template <class Job>
work_result play_blocking(Job& job) {
  return script{job.token().work_id(), job.found()}.play(
    [&] { return job.stop_requested(); },
    [&](const std::string& state) { return job.checkpoint(state).why(); });
}

inline blocking::client open_client() {
  return blocking::client{store_url(), {.holder_id = holder_name()}};
}

inline void blocking_run(const orders& todo) {
  auto client = open_client();
  todo.for_each_unit([&](const std::string& unit) {
    await_turn(unit);
    went_well(unit, "run",
              client.run(unit, play_blocking<blocking::work_context>,
                         {.wait = true, .stop = todo.stop, .afresh = false}));
  });
}

inline void blocking_pool(const orders& todo) {
  auto client = open_client();
  todo.for_each_unit([&](const std::string& unit) {
    await_turn(unit);
    went_well(unit, "pool",
              client.run_pool({unit}, play_blocking<blocking::work_context>,
                              {.rerun = 1h,
                               .stop = todo.stop,
                               .observer = std::make_shared<alerts>(),
                               .fleet = {.name = unit}}));
  });
}

inline void blocking_lease(const orders& todo) {
  auto client = open_client();
  todo.for_each_unit([&](const std::string& unit) {
    auto got = insist(todo, unit, [&] {
      return client.acquire(unit, {.wait = true, .stop = todo.stop});
    });
    if (!got.ok())
      return;
    blocking::scoped_lease lease{std::move(*got)};
    if (play_blocking(lease).code == ec::none)
      went_well(unit, "release", lease.release(exit_mode::finished));
  });
}

inline void locks(const orders& todo) {
  lock_manager manager{store_url(), {.expiration = 30s}};
  todo.for_each_unit([&](const std::string& unit) {
    named_lock mutex{manager, unit};
    if (!insist(todo, unit, [&] { return mutex.acquire(todo.stop); }).ok())
      return;
    play_in_file(
      unit, [&] { return todo.stop.stop_requested(); },
      [&] { return mutex.locked(); });
    went_well(unit, "release", mutex.release());
  });
}

inline blocking::result<void> from_c(int code) {
  if (code == LEASEHOLD_OK)
    return {};
  return blocking::failure{static_cast<ec>(code), {}, leasehold_message()};
}

inline prior prior_of(const leasehold_grant& grant) {
  prior found;
  if (grant.state != nullptr)
    found.state = grant.state;
  from_string(grant.prior_exit, found.exit);
  from_string(grant.prior_reason, found.reason);
  return found;
}

inline void hold_in_c(leasehold_client* client, const std::string& unit) {
  leasehold_terms terms{};
  terms.size = sizeof terms;
  terms.wait = 1;
  terms.no_afresh = 1;
  leasehold_job* job = nullptr;
  const leasehold_grant* grant = nullptr;
  await_turn(unit);
  auto code = leasehold_acquire(client, unit.c_str(), &terms, &job, &grant);
  if (!went_well(unit, "acquire", from_c(code)))
    return;
  auto result = script{unit, prior_of(*grant)}.play(
    [&] {
      double left = 0;
      const char* reason = nullptr;
      return leasehold_window(job, &left, &reason) != 0 || reason != nullptr;
    },
    [&](const std::string& x) {
      return from_c(leasehold_checkpoint(job, x.data(), x.size())).why();
    });
  auto mode
    = result.code == ec::none ? LEASEHOLD_FINISHED : LEASEHOLD_ABANDONED;
  went_well(unit, "release", from_c(leasehold_release(job, mode, nullptr)));
}

inline void c_jobs(const orders& todo) {
  auto holder = holder_name();
  leasehold_options options{};
  options.size = sizeof options;
  options.holder = holder.c_str();
  leasehold_client* client = nullptr;
  from_c(leasehold_open(nullptr, &options, &client)).value();
  {
    std::stop_callback on_stop{todo.stop, [=] { leasehold_stop(client); }};
    todo.for_each_unit([=](const auto& unit) { hold_in_c(client, unit); });
  }
  from_c(leasehold_close(client)).value();
}

} // namespace leasehold::ordinary
