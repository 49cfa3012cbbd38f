// SPDX-License-Identifier: Apache-2.0
//
// An operator's calls about one unit: run it now, and clear its failures.
#include "leasehold/fleet/control.hpp"
#include "leasehold/fleet/overview.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/fleet/standing.hpp"
#include "leasehold/fleet_actor/session.hpp"

namespace leasehold::fleet {

using namespace std::chrono_literals;

namespace {

// A grant that is younger and has no note may be about to be returned unused.
constexpr duration shortest_hold = 1s;
// How long a run that was cut short may wait for its successor.
constexpr duration successor_limit = 10s;

class trigger_call {
public:
  trigger_call(session steps, const trigger_request& request)
    : steps_(std::move(steps)), request_(request),
      title_(printable(request.work_id)) {
    // nop
  }

  trigger_report run() {
    auto all = to_view(steps_.list(view_query()));
    auto got = steps_.list(past_query(request_.work_id));
    auto record = got.rows.empty() ? backend::row{} : got.rows.front();
    check(all, record);
    // Any other holder may only use it as a lock.
    auto is_running
      = is_held(record, got.now_us) && is_member(all, record.holder_id);
    after_ = record.number - (is_running ? 1 : 0);
    wish call{wish_kind::trigger, request_.work_id, request_.by,
              request_.reason};
    call.units[request_.work_id].number = after_;
    write(call, request_.timeout);
    auto started = attempt([&] { return await_start(call); });
    // If this fails, the wish lapses.
    (void)attempt([&] {
      if (steps_.stands(call))
        steps_.withdraw(call);
      return true;
    });
    if (!started.ok())
      throw blocking::failure{started.why()};
    auto last = request_.wait ? await_end(*started) : *started;
    return {last.holder_id, last.number, started->number == record.number,
            last.ending, last.note};
  }

private:
  void check(const view& all, const backend::row& record) const {
    if (auto* paused = pause_of(all, request_.work_id))
      throw blocking::failure{ec::paused, ec::none,
                              title_ + " is " + describe(*paused)
                                + "; resume it first"};
    if (record.exit == exit_mode::retired)
      reject(title_ + " is retired; forget its record to run it again");
    // The pool of a unit that has a record may be restarting.
    if (record.number == 0 && !unit_judge{all}.may_be_run(request_.work_id))
      reject("no running pool has the unit " + title_
             + "; check its name, or start its pool");
    if (auto runs = runs_of(record, all.now_us);
        is_held(record, all.now_us) && !runs.empty()
        && runs.front().ending == run_ending::quarantined)
      reject(printable(record.holder_id) + " keeps the lease of " + title_
             + " in quarantine; break that lease first");
  }

  /// The runs since the request, oldest first.
  std::vector<run_record> read_runs() {
    std::vector<run_record> runs;
    for (auto& record : steps_.list(past_query(request_.work_id)).rows)
      runs = runs_of(record, steps_.now_us());
    std::erase_if(runs, [this](const run_record& x) {
      return x.number <= after_ || is_mark(x.ending)
             || (x.ended_us == 0 && !x.note.standing
                 && steps_.now_us() - x.began_us < shortest_hold.count());
    });
    std::ranges::reverse(runs);
    return runs;
  }

  void write(wish& call, duration period) {
    call.since_us = 0;
    steps_.write(call, period,
                 "the unit may start all the same: see its history");
  }

  run_record await_start(wish& call) {
    auto is_alike
      = [id = record_id(call)](auto& x) { return record_id(x) == id; };
    for (auto until_us = call.until_us, polls = std::int64_t{1};
         steps_.now_us() < until_us; ++polls) {
      steps_.rest();
      if (auto runs = read_runs(); !runs.empty())
        return runs.front();
      // Another caller may have replaced the wish, and then withdrawn it.
      if (polls % 20 == 0
          && std::ranges::none_of(to_view(steps_.list(view_query())).wishes,
                                  is_alike)
          && steps_.now_us() < until_us)
        write(call, duration{until_us - steps_.now_us()});
    }
    throw blocking::failure{
      ec::deadline_exceeded, ec::not_delivered,
      "no member started " + title_ + " within "
        + format_duration(request_.timeout)
        + "; a single run or a lock may hold it, or its pool is down, full, "
          "drained or of an earlier version"};
  }

  run_record await_end(run_record last) {
    for (auto seen_us = steps_.now_us();; steps_.rest(1000)) {
      for (auto& x : read_runs()) {
        last = std::move(x);
        if (is_success(last.ending)
            || (is_failure(last.ending) && last.ending != run_ending::lost))
          return last;
        if (last.ended_us == 0)
          seen_us = steps_.now_us();
      }
      if (steps_.now_us() - seen_us >= successor_limit.count())
        return last;
    }
  }

  session steps_;
  const trigger_request& request_;
  std::string title_;
  /// Only runs with a greater token answer the request.
  std::int64_t after_ = 0;
};

/// The standing after a reset; nothing if that would change nothing.
std::optional<unit_standing> cleared(const backend::listing& got,
                                     reset_report& report) {
  if (got.rows.empty())
    return std::nullopt;
  auto past = past_of(got.rows.front(), got.now_us);
  auto& x = past.standing;
  report.failures = x.failures;
  auto is_ahead = !x.settled.empty() && x.settled.back().second > got.now_us;
  if (x.failures == 0 && !x.has_given_up && past.failed_us == 0 && !is_ahead)
    return std::nullopt;
  forgive(x);
  if (is_ahead)
    x.settled.clear();
  return x;
}

} // namespace

blocking::result<trigger_report> trigger(backend::store& store,
                                         const trigger_request& request,
                                         const waiter& wait) {
  return attempt([&] {
    check_work_id(request.work_id);
    check_text("name", request.by);
    check_text("reason", request.reason);
    check_period("timeout", request.timeout);
    if (request.timeout == 0s)
      reject("a timeout of 0 leaves no member time to start; use a longer one");
    return trigger_call{{store, wait}, request}.run();
  });
}

blocking::result<reset_report>
reset(backend::store& store, const reset_request& request, const waiter& wait) {
  return attempt([&] {
    auto& id = request.work_id;
    check_work_id(id);
    check_text("name", request.by);
    check_text("reason", request.reason);
    session steps{store, wait};
    reset_report report;
    auto before = steps.list(past_query(id));
    if (before.rows.empty())
      reject("there is no record of " + printable(id) + "; check its name");
    if (!before.rows.front().history)
      reject(
        "this store keeps no count of failures; apply its schema, or trigger "
        + printable(id) + " instead");
    if (!cleared(before, report))
      return report;
    run_note note{.ending = run_ending::reset,
                  .by = request.by.empty() ? "operator" : request.by,
                  .reason = request.reason};
    auto op = backend::operation::acquire(id, note.by, writer_ttl);
    auto got = steps.apply(op);
    for (auto end = got.now_us + shortest_hold.count();
         got.code == ec::lease_held && got.now_us < end; got = steps.apply(op))
      steps.rest();
    if (got.code == ec::lease_held)
      got.detail = printable(id) + " is running on " + printable(got.holder_id)
                   + "; reset it when that run has ended";
    auto tok = internal::token_access::make(id, note.by,
                                            steps.or_throw(got).number, 0);
    note.standing = cleared(steps.list(past_query(id)), report);
    steps.or_throw(steps.apply(mark(tok, got.previous.exit, note)));
    report.is_changed = true;
    // Members that have given the unit up for themselves do not poll its
    // record. A trigger that every run has answered makes them read it.
    if (past_of(before.rows.front(), before.now_us).standing.has_given_up)
      (void)attempt([&] {
        wish hint{wish_kind::trigger, id, note.by, "it was reset"};
        hint.units[id] = {};
        steps.write(hint, writer_ttl, {});
        return true;
      });
    return report;
  });
}

} // namespace leasehold::fleet
