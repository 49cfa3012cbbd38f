// SPDX-License-Identifier: Apache-2.0
//
// An operator's call to run units now.
#include "leasehold/fleet/control.hpp"
#include "leasehold/fleet/pool_semaphores.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/fleet_actor/named_time.hpp"
#include "leasehold/fleet_actor/session.hpp"
#include "leasehold/fleet_actor/trigger_alarms.hpp"
#include "leasehold/unit/reporter.hpp"

namespace leasehold::fleet {

using namespace std::chrono_literals;

namespace {

// How long a run that was cut short may wait for its successor.
constexpr duration successor_limit = 10s;

class trigger_call {
public:
  trigger_call(session steps, const trigger_request& request)
    : steps_(std::move(steps)),
      request_(request), call_{
                           wish_kind::trigger, {}, request.by, request.reason} {
    // nop
  }

  std::vector<triggered_unit> run() {
    if (request_.wait)
      steps_.wait_out_outages(request_.timeout);
    auto all = to_view(steps_.list(view_query()));
    auto named = checked_names(request_);
    std::optional<internal::unit_reporter> reporter{std::in_place, all};
    auto alarms = find_alarms(steps_, *reporter, named, request_.prefix);
    // If the request names a time to run for (`due`), a unit may be busy with a
    // run for another time. The loop then waits and checks the units again,
    // until the timeout.
    auto end_us = all.now_us + request_.timeout.count();
    auto is_busy
      = [](auto& x) { return x.second.report.code == ec::lease_held; };
    for (;;) {
      choose_units(all, *reporter, named, alarms.has_value());
      if (steps_.now_us() >= end_us || std::ranges::none_of(units_, is_busy)) {
        if (!call_.units.empty())
          start_units();
        if (steps_.now_us() >= end_us || units_.empty()
            || !std::ranges::all_of(units_, is_busy))
          break;
      }
      steps_.rest(1000 + units_.size());
      units_.clear();
      call_.units.clear();
      call_.since_us = 0;
      all = to_view(steps_.list(view_query()));
      reporter.emplace(all);
    }
    while (request_.wait && read_runs() > 0)
      steps_.rest(1000 + units_.size());
    std::vector<triggered_unit> result;
    if (alarms)
      result = trigger_alarms(steps_, all, request_, *alarms);
    for (auto& [id, x] : units_)
      result.push_back(std::move(x.report));
    std::ranges::sort(result, {}, &triggered_unit::work_id);
    if (result.empty())
      reject("no entity that starts with "
             + internal::printable(request_.prefix)
             + " has a failing alarm; there is nothing to try");
    return result;
  }

private:
  struct followed {
    triggered_unit report;
    /// The token of the unit's record at the time of the request.
    std::int64_t found = 0;
    /// When a run was last seen.
    std::int64_t seen_us = 0;
    bool has_ended = false;

    bool awaits_start() const {
      return report.code == ec::none && report.number == 0;
    }
  };

  void choose_units(const view& all, const internal::unit_reporter& reporter,
                    const std::set<std::string>& named, bool has_entities) {
    auto ids = named;
    if (auto& prefix = request_.prefix; !prefix.empty()) {
      for (auto& [id, who] : reporter.named())
        if (id.starts_with(prefix))
          ids.insert(id);
      steps_.each_unit(prefix, [&](const backend::row& x) {
        if (x.exit != exit_mode::retired && reporter.may_be_run(x.work_id)
            && !is_place_of_pool(all, x.work_id))
          ids.insert(x.work_id);
        else if (!named.contains(x.work_id))
          ids.erase(x.work_id);
      });
    }
    if (ids.empty() && !has_entities)
      reject("no running pool has a unit that starts with "
             + internal::printable(request_.prefix)
             + "; check the prefix, or start its pool");
    if (ids.size() > most_triggered)
      reject(std::to_string(ids.size())
             + " units are too many for one trigger; choose at most "
             + std::to_string(most_triggered));
    steps_.each_past({ids.begin(), ids.end()}, [&](auto& id, auto* found) {
      auto record = found != nullptr ? *found : backend::row{};
      auto& x = units_[id] = {check(all, reporter, id, record), record.number};
      // Only a member's lease counts as a run that answers the trigger. Any
      // other holder may just be using the record as a lock.
      auto is_running
        = is_held(record, steps_.now_us()) && is_member(all, record.holder_id);
      transfer call{.number = record.number - (is_running ? 1 : 0)};
      if (x.awaits_start() && !request_.due.empty()) {
        auto why = name_time(request_, all, reporter.member_for(id, found), id,
                             record, call)
                     .error_or(internal::failure{});
        x.report = {id, why.code, std::move(why.detail)};
      }
      if (x.awaits_start())
        call_.units[id] = call;
    });
  }

  static triggered_unit check(const view& all,
                              const internal::unit_reporter& reporter,
                              const std::string& id,
                              const backend::row& record) {
    auto title = internal::printable(id);
    if (auto* paused = pause_of(all, id))
      return {id, ec::paused,
              title + " is " + describe(*paused) + "; resume it first"};
    if (record.exit == exit_mode::retired)
      return {id, ec::invalid_argument,
              title + " is retired; to run it again, reset it with --retired"};
    // A unit that has a record is accepted even if no member lists it, since
    // its pool may be restarting.
    if (record.number == 0 && !reporter.may_be_run(id))
      return {id, ec::invalid_argument,
              "no running pool has the unit " + title
                + "; check its name, or start its pool"};
    return {id};
  }

  void start_units() {
    call_.subject = trigger_subject(call_);
    write(request_.timeout);
    steps_.withdraw_after(call_, [this] { await_starts(); });
    if (std::ranges::none_of(units_,
                             [](auto& x) { return x.second.awaits_start(); }))
      return;
    std::map<std::string, std::string> causes;
    for (auto& each : to_view(steps_.list(view_query())).members)
      for (auto& problem : each.problems)
        causes.emplace(problem.work_id, problem.text);
    for (auto& [id, x] : units_)
      if (x.awaits_start())
        x.report
          = {id, ec::deadline_exceeded,
             "no member started " + internal::printable(id) + " within "
               + internal::format_duration(request_.timeout) + "; "
               + causes
                   .try_emplace(
                     id, "a single run or a lock may hold it, or its pool is "
                         "down, full or drained")
                   .first->second};
  }

  void write(duration period) {
    steps_.write(call_, period,
                 "the unit may start all the same: see its history");
  }

  void await_starts() {
    auto is_alike
      = [id = record_id(call_)](auto& x) { return record_id(x) == id; };
    auto limit_us = request_.timeout.count();
    for (auto until_us = call_.until_us, polls = std::int64_t{1};
         steps_.now_us() < until_us; ++polls) {
      steps_.rest(units_.size() - 1);
      read_runs();
      if (std::ranges::none_of(units_,
                               [](auto& x) { return x.second.awaits_start(); }))
        return;
      // Check now and then that the trigger is still in the store, and have it
      // written again if not. Another caller may have replaced it with its own,
      // and then withdrawn that.
      if (polls % 20 == 0
          && std::ranges::none_of(to_view(steps_.list(view_query())).wishes,
                                  is_alike))
        call_.since_us = 0;
      // Extend the timeout while runs are going on: the remaining units may be
      // waiting for the room that those runs take up. An outage extends it too.
      until_us = std::max<std::int64_t>(
        until_us, std::max(seen_us_, steps_.returned_us()) + limit_us);
      if (steps_.now_us() < until_us
          && (call_.since_us == 0 || until_us - call_.until_us > limit_us / 4))
        write(duration{until_us - steps_.now_us()});
    }
  }

  bool is_recent(std::int64_t time_us) const {
    return steps_.now_us() - time_us < successor_limit.count();
  }

  /// Returns how many units have no final result.
  std::size_t read_runs() {
    std::vector<std::string> ids;
    for (auto& [id, x] : units_)
      if (x.report.code == ec::none && !x.has_ended)
        ids.push_back(id);
    std::size_t left = 0;
    steps_.each_past(std::move(ids), [&](auto& id, auto* record) {
      auto& x = units_.at(id);
      if (record != nullptr)
        follow(x, runs_of(*record, steps_.now_us()));
      // A run may outlast an outage as long as its ttl.
      if (record != nullptr && request_.wait)
        steps_.wait_out_outages(duration{record->expires_us - steps_.now_us()});
      x.has_ended |= !x.awaits_start() && !is_recent(x.seen_us)
                     && !is_recent(steps_.returned_us());
      left += x.has_ended ? 0u : 1u;
    });
    return left;
  }

  void follow(followed& x, std::vector<run_record> runs) {
    auto& report = x.report;
    auto& call = call_.units.at(report.work_id);
    std::ranges::reverse(runs);
    for (auto& run : runs) {
      if (x.has_ended || run.number <= call.number)
        continue;
      if (run.ending == run_ending::cancelled && !x.awaits_start()) {
        report.ending = report.note.ending = run_ending::stopped;
        report.note.detail
          = "it was cancelled by " + internal::printable(run.note.by);
        x.has_ended = true;
      }
      // Skip history entries without a run. Also skip a held lease with no
      // recorded start, since a pool may hold it only to check the unit. Such a
      // lease counts as a run after `longest_check`, unless the trigger names a
      // time, since such runs always record their start.
      if (internal::is_mark(run.ending)
          || (run.ended_us == 0 && !run.note.standing
              && (call.due_us != 0
                  || steps_.now_us() - run.began_us < longest_check.count())))
        continue;
      if (call.due_us != 0 && run.note.due_us != call.due_us) {
        if (x.awaits_start())
          report = {report.work_id, ec::lease_held,
                    "another run of " + internal::printable(report.work_id)
                      + " came first; try again when it has ended"};
        x.has_ended = true;
        continue;
      }
      if (x.awaits_start() || run.ended_us == 0)
        seen_us_ = x.seen_us = steps_.now_us();
      report.was_running |= run.number == x.found;
      report.holder_id = run.holder_id;
      report.number = run.number;
      report.ending = run.ending;
      report.note = run.note;
      // A lease that has lapsed in an outage looks like a crash at first.
      auto is_lost = run.ending == run_ending::lost
                     || (run.ending == run_ending::crashed
                         && is_recent(steps_.returned_us()));
      x.has_ended
        = is_success(run.ending) || (is_failure(run.ending) && !is_lost);
    }
  }

  session steps_;
  const trigger_request& request_;
  /// The trigger request for the store. Only a run whose token is greater than
  /// the unit's `number` in `call_.units` answers it.
  wish call_;
  std::map<std::string, followed> units_;
  /// When a run of any unit was last seen.
  std::int64_t seen_us_ = 0;
};

} // namespace

blocking::result<trigger_report> trigger(backend::store& store,
                                         const trigger_request& request,
                                         const waiter& wait) {
  return attempt([&] {
    check_period("timeout", request.timeout);
    if (request.discards && request.due.empty())
      reject("only a run for a named time discards a checkpoint; name one");
    if (request.again && request.due.empty())
      reject("only a run for a named time can be made again; name one");
    if (request.timeout == 0s)
      reject("a timeout of 0 leaves no member time to start; use a longer one");
    auto units = trigger_call{{store, wait}, request}.run();
    if (is_for_several(request))
      return trigger_report{.units = std::move(units)};
    auto& x = units.front();
    if (x.code != ec::none)
      throw blocking::failure{
        x.code, x.code == ec::deadline_exceeded ? ec::not_delivered : ec::none,
        x.detail};
    return trigger_report{x.holder_id, x.number, x.was_running, x.ending,
                          x.note};
  });
}

} // namespace leasehold::fleet
