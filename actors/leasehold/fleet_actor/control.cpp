// SPDX-License-Identifier: Apache-2.0
#include "leasehold/fleet/control.hpp"

#include "leasehold/fleet/pool_semaphores.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/fleet_actor/session.hpp"
#include "leasehold/unit/past.hpp"

#include <condition_variable>
#include <map>
#include <mutex>
#include <ranges>
#include <utility>

namespace leasehold::fleet {

namespace {

using grants = std::map<std::string, transfer>;

void drop_ended(session& steps, grants& running, const wish& pause) {
  std::vector<std::string> ids{std::from_range, std::views::keys(running)};
  steps.each_row(std::move(ids), {}, [&](auto& id, const backend::row* x) {
    if (x == nullptr || !is_held(*x, steps.now_us())
        || (pause.until_us != 0 && x->acquired_us >= pause.until_us))
      running.erase(id);
    else
      running[id] = {x->holder_id, x->number};
  });
}

blocking::result<resume_report> end_wishes(backend::store& store,
                                           const resume_request& request,
                                           bool only_exact,
                                           const waiter& wait) {
  return attempt([&] {
    check_text("prefix", request.prefix);
    check_text("holder ID", request.holder_id);
    auto is_pause = request.holder_id.empty();
    if (!is_pause && !request.prefix.empty())
      reject("a prefix and a holder were given; resume one at a time");
    auto& subject = is_pause ? request.prefix : request.holder_id;
    session steps{store, wait};
    resume_report report;
    for (auto& x : to_view(steps.list(view_query())).wishes) {
      if (x.kind != (is_pause ? wish_kind::pause : wish_kind::drain))
        continue;
      if (x.subject == subject && (x.is_exact || !only_exact)) {
        steps.warn_on_failure(
          "the " + to_string(x.kind)
          + " may be in force still: resume again to be sure");
        steps.withdraw(x);
        report.withdrawn.push_back(x);
      } else if (is_pause
                 && ((!only_exact && x.subject.starts_with(subject))
                     || (!x.is_exact && subject.starts_with(x.subject)))) {
        report.remaining.push_back(x);
      }
    }
    return report;
  });
}

} // namespace

waiter wait_unless(std::stop_token stop) {
  return [wanted = std::move(stop)](duration time) {
    std::mutex mtx;
    std::unique_lock lock{mtx};
    std::condition_variable_any{}.wait_for(lock, wanted, time,
                                           [] { return false; });
    return !wanted.stop_requested();
  };
}

blocking::result<view> read_view(backend::store& store) {
  return attempt([&] {
    return to_view(session{store, {}}.list(view_query()));
  });
}

blocking::result<holder_info> read_holder(backend::store& store,
                                          std::string_view work_id) {
  return attempt([&] {
    check_work_id(work_id);
    return to_holder(work_id, session{store, {}}.list(holder_query(work_id)));
  });
}

blocking::result<std::vector<run_record>>
read_history(backend::store& store, std::string_view work_id) {
  return attempt([&] {
    check_work_id(work_id);
    auto got = session{store, {}}.list(internal::past_query(work_id));
    return got.rows.empty() ? std::vector<run_record>{}
                            : runs_of(got.rows.front(), got.now_us);
  });
}

blocking::result<pause_report>
pause(backend::store& store, const pause_request& request, const waiter& wait) {
  return attempt([&] {
    check_text("prefix", request.prefix);
    check_text("name", request.by);
    check_text("reason", request.reason);
    check_period("period", request.period);
    check_period("timeout", request.timeout);
    check_period("time to finish", request.finish);
    if (request.is_exact)
      check_work_id(request.prefix);
    session steps{store, wait};
    pause_report report{
      {wish_kind::pause, request.prefix, request.by, request.reason}};
    auto& written = report.written;
    written.stop = request.stop && request.finish == duration::zero();
    written.is_exact = request.is_exact;
    const auto* warning = "the pause may be in force all the same: repeat it "
                          "to be sure, or resume the work";
    // We write the pause and then list the leases; holders acquire and then
    // read the pauses. So at least one side sees the other.
    steps.write(written, request.period, warning);
    grants running;
    steps.each_unit(request.prefix, [&](const backend::row& x) {
      if (is_held(x, steps.now_us())
          && (!request.is_exact || x.work_id == request.prefix))
        running[x.work_id] = {x.holder_id, x.number};
    });
    auto all = to_view(steps.list(view_query()));
    std::erase_if(running,
                  [&](auto& x) { return is_place_of_pool(all, x.first); });
    auto at_first = running.size();
    auto await_ends = [&](duration limit) {
      for (auto end = steps.now_us() + limit.count();
           !running.empty() && steps.now_us() < end;) {
        steps.rest(running.size());
        drop_ended(steps, running, written);
      }
    };
    await_ends(request.finish);
    // Turn the pause into one that stops the remaining runs, unless somebody
    // has withdrawn or replaced it during the wait.
    if (request.stop && !written.stop && !running.empty()
        && steps.is_still_in_force(written)) {
      written.stop = true;
      steps.write(
        written,
        duration{written.until_us == 0 ? 0 : written.until_us - steps.now_us()},
        warning);
    }
    if (written.stop)
      await_ends(request.timeout);
    report.stopped = static_cast<std::uint32_t>(at_first - running.size());
    for (auto& [id, x] : running)
      report.running.push_back({id, x.from, is_member(all, x.from)});
    return report;
  });
}

blocking::result<resume_report> resume(backend::store& store,
                                       const resume_request& request,
                                       const waiter& wait) {
  return end_wishes(store, request, false, wait);
}

blocking::result<resume_report> resume_exactly(backend::store& store,
                                               const std::string& work_id,
                                               const waiter& wait) {
  return end_wishes(store, {work_id}, true, wait);
}

} // namespace leasehold::fleet
