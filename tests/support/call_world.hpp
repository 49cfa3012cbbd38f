// SPDX-License-Identifier: Apache-2.0
//
// The unit "w" under calls with `every` and under a pool, for tests of what an
// operator sees and repairs. Times are those of 2027 in UTC: "03-01 02:00".
#pragma once

#include "leasehold/fleet/records.hpp"
#include "leasehold/runner/runner.hpp"
#include "leasehold/schedule/due_text.hpp"
#include "leasehold/unit/past.hpp"

#include "support/failure_world.hpp"

namespace leasehold::test {

struct call_world : failure_world {
  static constexpr auto* nightly = "CRON_TZ=UTC 0 2 * * *";

  call_world() {
    next.afresh = true;
    next.fleet.poll = 10s;
    next.fleet.schedule.emplace("0 2 * * *", "UTC");
    next.timing.finish = 1ms;
    on_stop = [](puppet* me) { me->end(failed("stopped", "half")); };
  }

  static internal::store_time time_at(const std::string& text) {
    return internal::to_time(internal::parse_due("2027-" + text + 'Z').value());
  }

  static std::string short_text(std::int64_t time_us) {
    return internal::due_text(time_us).substr(5, 11).replace(5, 1, " ");
  }

  internal::store_time present() {
    return internal::to_time(data.list({}).now_us);
  }

  void go_to(const std::string& time) {
    store_skew += time_at(time) - present();
  }

  /// Makes one attempt of a call. Returns the due time of its run, which goes
  /// on, or else the code of its refusal.
  std::string start(const internal::run_spec& spec) {
    auto report = std::make_shared<run_report>();
    runner_options options;
    options.lease = caller = node("cron-" + std::to_string(++calls));
    options.work = puppets();
    options.policy.on_old_state = [](auto&) {};
    options.policy.repeat = [report](auto&, auto& got, bool) {
      *report = got;
      return std::nullopt;
    };
    runner = track(internal::spawn_runner_impl(sys, std::move(options)));
    auto before = starts;
    post_anon(runner, internal::run_once{
                        "w", std::make_shared<internal::run_spec>(spec)});
    advance(100ms);
    refusal = report->detail;
    return starts == before ? to_string(report->code)
                            : short_text(jobs.at("w").info.due_us);
  }

  std::string start_at(const std::string& time,
                       const internal::run_request& request) {
    go_to(time);
    return start(internal::resolve(request, present()).value());
  }

  /// As `start_at`, but a run that begins ends at once.
  std::string run_at(const std::string& time,
                     const internal::run_request& request,
                     const work_result& result = succeeded()) {
    auto before = starts;
    auto got = start_at(time, request);
    if (starts != before)
      end_run(result);
    return got;
  }

  void end_run(const work_result& result = succeeded()) {
    tell("w", result);
    advance(100ms);
  }

  /// Stops the call's run, which leaves a checkpoint.
  void stop_call() {
    post_anon(runner, stop_runs{});
    advance(100ms);
  }

  void crash_call() {
    ask<confirmation>(caller, checkpoint_request{jobs.at("w").tok, "half"});
    refuse(ec::unavailable, ec::none, [](auto&) { return true; });
    caf::anon_send_exit(caller, caf::exit_reason::kill);
    advance(1min);
    script->filter = nullptr;
  }

  /// Starts the member "a" just before the due time of this day, and waits for
  /// its run.
  void join_on(const std::string& day) {
    go_to(day + " 01:59:50");
    join("a");
    BOOST_TEST_REQUIRE(await_start() < 100);
  }

  void leave_pool() {
    leave("a");
    advance(1s);
  }

  /// The report at a later time, if all leases that are held stay so.
  fleet::unit_report report_at(const std::string& time) {
    auto got = data.list(fleet::overview_query());
    auto now_us = internal::to_us(time_at(time));
    for (auto& x : got.rows)
      if (fleet::is_held(x, got.now_us))
        x.expires_us = now_us + 1'000'000;
    got.now_us = now_us;
    auto all = fleet::to_overview(got, fleet::to_view(got));
    auto pos = std::ranges::find(all.units, "w", &fleet::unit_report::work_id);
    return pos == all.units.end() ? fleet::unit_report{} : *pos;
  }

  std::string condition_at(const std::string& time) {
    return to_string(report_at(time).condition);
  }

  const internal::run_request daily{.every = nightly};
  const internal::run_request each_night{.every = nightly,
                                         .missed = fleet::missed_mode::all};
  int calls = 0;
  lease_actor caller;
  internal::runner_impl runner;
  /// The detail of the last call's refusal.
  std::string refusal;
};

} // namespace leasehold::test
