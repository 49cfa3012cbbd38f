// SPDX-License-Identifier: Apache-2.0
//
// Implements an operator's cancellation of a run. The call stores a handover
// request that names the operator as the successor, and then records the
// cancellation in the unit's history. So pools and calls need to understand
// only handovers. If the operator's process dies before it has recorded the
// cancellation, the run just resumes.
#include "leasehold/backend/operator_grant.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/fleet_actor/session.hpp"
#include "leasehold/unit/repairs.hpp"
#include "leasehold/unit/reporter.hpp"

namespace leasehold::fleet {

namespace {

constexpr duration cancel_wish_life = std::chrono::seconds{10};

class cancel_call {
public:
  cancel_call(session steps, const cancel_request& request)
    : steps_(std::move(steps)), request_(request),
      title_(internal::printable(request.work_id)),
      by_(name_or_operator(request.by)), wish_{wish_kind::handover,
                                               request.work_id, by_,
                                               "it is cancelled"} {
    // nop
  }

  cancel_report run() {
    check_unit();
    cancel_report report;
    steps_.withdraw_after(wish_, [&] { report = give_up(); });
    return report;
  }

private:
  backend::row read() {
    auto record = steps_.read_past(request_.work_id);
    if (!record)
      reject("there is no record of " + title_ + "; check its name");
    if (!record->history)
      reject("this store keeps no history, and so no due times; pause " + title_
             + " instead");
    return std::move(*record);
  }

  void check_unit() {
    auto all = to_view(steps_.list(view_query()));
    auto record = read();
    auto past = internal::past_of(record, steps_.now());
    const auto* who
      = internal::unit_reporter{all}.member_for(record.work_id, &record);
    is_called_ = who == nullptr && is_run_by_calls(past);
    // `rests` says whether the unit would stay idle after the cancellation,
    // because it has a schedule or runs only when triggered. If its pool is not
    // running, the history tells: pools store a `rerun` delay with each run of
    // all other units.
    auto rests = who != nullptr
                   ? who->next_us != 0 || who->only_triggered
                   : past.standing.due.owed
                       || (past.last && past.last->note.attempt != 0
                           && !past.last->rerun);
    if (!rests && !is_called_)
      reject(
        title_
        + " has no schedule, and no record of `every`, so nothing would keep "
          "it "
          "from starting again; stop it with: leasehold pause --exact --stop "
        + title_);
  }

  cancel_report give_up() {
    // Whether an open run was found, and its due time.
    auto was_open = false;
    std::optional<internal::store_time> tried;
    cancel_report report;
    for (auto end_us = steps_.now_us() + request_.timeout.count();;
         steps_.rest()) {
      auto record = read();
      auto past = internal::past_of(record, steps_.now());
      auto is_taken = is_held(record, steps_.now_us());
      auto is_open = has_open_run(past) || (is_called_ && has_open_call(past));
      // Cancel nothing if no run is open any more, or if the open run is for
      // another due time than the one that was found first.
      if (was_open && (!is_open || past.standing.due.tried != tried))
        return {};
      if (!is_open && !is_taken)
        return {};
      was_open = is_open;
      tried = past.standing.due.tried;
      if (!is_taken && write_history_mark(record, past, report))
        return report;
      if (steps_.now_us() >= end_us)
        throw blocking::failure{
          ec::lease_held, ec::none,
          internal::printable(record.holder_id) + " has not released " + title_
            + " within " + internal::format_duration(request_.timeout)
            + ", so nothing is cancelled; cancel it again with a longer wait"};
      if (is_taken && is_open) {
        if (past.last && !past.last->ended)
          report.holder_id = past.last->holder_id;
        ask_to_stop(record);
      }
    }
  }

  void ask_to_stop(const backend::row& record) {
    transfer grant{record.holder_id, record.number,
                   internal::operator_holder(by_, exit_mode::none)};
    if (std::exchange(wish_.units[record.work_id], grant) != grant
        || duration{wish_.until_us - steps_.now_us()} < cancel_wish_life / 2)
      steps_.write(wish_, cancel_wish_life,
                   "the run may be stopped all the same, and then resumes");
  }

  bool write_history_mark(const backend::row& record,
                          const internal::unit_past& past,
                          cancel_report& report) {
    auto lease = steps_.borrow(record, by_);
    if (!lease)
      return false;
    report.is_changed = true;
    const auto& known = past.standing.due;
    auto due = owes_tried_time(known)
                 ? known.tried
                 : past.last.and_then([](auto& run) { return run.due; });
    // A call goes by the ledger, and not by the standing.
    if (auto time = lease->ledger.unfinished_time(); is_called_ && time)
      due = lease->ledger.cancelled = time;
    report.due_us = internal::to_us(due);
    steps_.warn_on_failure("it may be cancelled all the same: see its history");
    steps_.write_history_mark(
      *lease, {.ending = run_ending::cancelled,
               .by = by_,
               .reason = request_.reason,
               .due_us = report.due_us,
               .standing = to_public(standing_after_cancel(past))});
    return true;
  }

  session steps_;
  const cancel_request& request_;
  const std::string title_;
  const std::string by_;
  wish wish_;
  /// No pool has the unit, but calls with `every` run it.
  bool is_called_ = false;
};

} // namespace

blocking::result<cancel_report> cancel_run(backend::store& store,
                                           const cancel_request& request,
                                           const waiter& wait) {
  return attempt([&] {
    check_work_id(request.work_id);
    check_text("name", request.by);
    check_text("reason", request.reason);
    check_period("timeout", request.timeout);
    return cancel_call{{store, wait}, request}.run();
  });
}

} // namespace leasehold::fleet
