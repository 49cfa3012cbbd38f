// SPDX-License-Identifier: Apache-2.0
//
// The step of `plan_run` for a call with `every`: a schedule that is offered
// once, at the time of the call. Nothing else need ever start the unit, so its
// place on the schedule comes from its ledger, and not from its standing.
#include "leasehold/identifier.hpp"
#include "leasehold/schedule/due_text.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/unit/done.hpp"
#include "leasehold/unit/which_night.hpp"

#include <algorithm>

namespace leasehold::internal {

namespace {

class offer_step {
public:
  offer_step(plan_draft& plan, const when::each_period& offer,
             const unit_ledger& ledger)
    : plan_(plan), facts_(plan.facts), offer_(offer), ledger_(ledger),
      times_(offer.times), now_(times_.due_clock(offer.called)),
      present_(offer.present.due),
      open_(times_, facts_.past,
            std::max(facts_.now, offer.called) + most_ahead),
      owed_(open_.first().value_or(present_)) {
    // nop
  }

  step_result run() {
    if (auto time = time_in_store(); time && lag() <= tolerated_skew)
      return plan_.wait(times_.start_of(*time), false);
    auto chosen = choose_night(
      plan_, times_, offer_.missed == fleet::missed_mode::all, owed_, now_);
    auto is_earlier = chosen.stands_for < present_;
    auto open = chosen.due == present_ ? check_present() : fallible<>{};
    if (auto begun = time_to_finish(open.has_value());
        begun && begun != chosen.due && !is_earlier)
      return aim_at(*begun, sequel::after_any_end);
    if (!open)
      return plan_.refuse(unless_clock_is_slow(std::move(open.error())));
    auto end = std::min(chosen.due, chosen.stands_for);
    // A time of an earlier calendar may be stored as later than the next date.
    if (owed_ <= now_ && chosen.due != owed_ && !times_.has(owed_))
      end = std::max(end, owed_ + duration{1});
    note_passed_times(plan_, owed_, end, [this](store_time time) {
      return open_.from(times_.next(time));
    });
    return aim_at(chosen.due,
                  is_earlier ? sequel::after_success : sequel::none);
  }

private:
  // -- the caller's clock -----------------------------------------------------

  /// How far the caller's clock is behind the store's, at the least.
  duration lag() const {
    // The call is in the past, even if the clock has been set back since.
    return facts_.now - std::max(facts_.own_time, offer_.called);
  }

  /// The time of the call by the store's clock, if that is a later one. A
  /// scheduler on another machine may have meant it.
  std::optional<store_time> time_in_store() const {
    auto time = times_.latest(now_ + lag());
    return time > present_ ? std::optional{time} : std::nullopt;
  }

  failure unless_clock_is_slow(failure refusal) const {
    auto time = time_in_store();
    if (refusal.code != ec::not_due || !time)
      return refusal;
    return {ec::config_invalid, ec::none,
            formatted(
              "{} is done for {}, but this machine's clock is {} behind the "
              "store's, by which it is due for {}; correct the clock that is "
              "wrong, or name the time with due",
              printable(facts_.work_id), due_text(present_),
              format_duration(std::chrono::round<std::chrono::seconds>(lag())),
              due_text(*time))};
  }

  // -- the time of the call ---------------------------------------------------

  /// The success under another calendar that leaves out the time of the call.
  std::optional<store_time> success_in_its_place() const {
    auto done = open_.success_in_place_of(present_);
    if (done || present_ >= owed_)
      return done;
    // The call has waited so long that the ledger has lost the zone of the
    // successes around its time, so any of them may be in its period.
    auto near = open_.done_before(times_.next(present_));
    auto is_between = near > times_.latest(present_ - duration{1});
    return is_between && near != present_ ? near : std::nullopt;
  }

  fallible<> check_present() const {
    if (offer_.present.again)
      return {};
    auto is_other_work
      = ledger_.done.contains(present_) && !open_.is_done(present_);
    if (!is_other_work)
      if (auto open
          = refuse_if_done(*facts_.record, facts_.past, present_, facts_.now);
          !open)
        return open;
    auto title = printable(facts_.work_id);
    if (present_ == ledger_.cancelled)
      return fail_with(ec::not_due,
                       formatted("the run of {} for {} was cancelled; to run "
                                 "it all the same, {}",
                                 title, night_name(present_), use_again));
    if (auto done = success_in_its_place())
      return fail_with(
        ec::not_due,
        formatted("{} has succeeded for {} under another expression or zone, "
                  "which leaves out {}; to run it all the same, {}",
                  title, night_name(*done), night_name(present_), use_again));
    return {};
  }

  // -- other times ------------------------------------------------------------

  /// The time of a run that was just cut short, if this call is to finish it.
  /// A make-up is left alone, unless the call would discard its checkpoint.
  std::optional<store_time> time_to_finish(bool is_present_open) const {
    auto begun = facts_.past.due_of_state();
    if (!offer_.may_repeat || begun > now_ || begun == ledger_.cancelled
        || !was_cut_short(plan_))
      return std::nullopt;
    return is_present_open || begun >= owed_ ? begun : std::nullopt;
  }

  step_result aim_at(store_time due, sequel then) {
    auto& out = plan_.out;
    out.times = times_;
    // A run that is only finished leaves the times before it pending, and one
    // for a time that has passed reopens no other.
    auto known = later_of(open_.ledger_owed(), open_.last_done());
    if (then == sequel::after_any_end)
      out.owed = later_of(known, std::min(due, owed_));
    else
      out.owed = owed_ <= now_ ? due : later_of(known, due);
    out.then = then;
    return aim_call_at(plan_, due);
  }

  plan_draft& plan_;
  const unit_facts& facts_;
  const when::each_period& offer_;
  const unit_ledger& ledger_;
  const calendar& times_;
  /// The time of the call, and the due time before it.
  const store_time now_;
  const store_time present_;
  const open_times open_;
  const store_time owed_;
};

} // namespace

step_result follow_offer(plan_draft& plan, const when::each_period& offer,
                         const unit_ledger& ledger) {
  return offer_step{plan, offer, ledger}.run();
}

} // namespace leasehold::internal
