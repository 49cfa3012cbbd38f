// SPDX-License-Identifier: Apache-2.0
//
// The process that asks for a handover also directs it. It stores a short-lived
// request (a `wish`), and rewrites that as units move. So holders keep no state
// for a handover, and it ends if that process dies.
#include "leasehold/fleet/control.hpp"
#include "leasehold/fleet/pool_semaphores.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/fleet/row_finder.hpp"
#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/fleet_actor/session.hpp"
#include "leasehold/support/enum_names.hpp"
#include "leasehold/unit/past.hpp"

#include <algorithm>
#include <map>
#include <ranges>
#include <utility>

namespace leasehold::fleet {

using namespace std::chrono_literals;

namespace {

constexpr duration wish_life = 10s;

// How long a released unit waits for the named successor, and then as long
// again for any successor.
constexpr duration head_start = 5s;

class handover {
public:
  handover(session steps, const handover_request& request)
    : steps_(std::move(steps)), request_(request), wish_{wish_kind::handover,
                                                         {},
                                                         request.by,
                                                         request.reason} {
    // nop
  }

  handover_report run() {
    select();
    let_finish();
    move_units();
    await_spared_runs();
    return {{std::from_range, std::views::values(results_)}};
  }

private:
  void move_units() {
    if (wish_.units.empty())
      return;
    auto why = failure_in([this] { direct(); });
    // Delete the stored request unconditionally. withdraw_after would not
    // recognise it, since `wish_` has changed since it was written. If the
    // deletion fails, the request soon expires.
    failure_in([this] { steps_.withdraw(wish_); });
    wish_.since_us = 0;
    if (why)
      throw blocking::failure{*why};
  }

  void find(std::vector<std::string> ids, const row_finder::on_row& found) {
    steps_.each_row(std::move(ids), {.with_details = true}, found);
  }

  void add(const std::string& id, const backend::row* x) {
    if (x == nullptr || !is_held(*x, steps_.now_us()))
      results_[id] = {id, handover_result::not_held};
    else if (x->holder_id == request_.to)
      results_[id]
        = {id, handover_result::in_place, x->holder_id, x->holder_id};
    else
      wish_.units[id] = {x->holder_id, x->number, request_.to};
  }

  void select() {
    auto& from = request_.from;
    auto all = to_view(steps_.list(view_query()));
    find(request_.work_ids, [this](auto& id, auto* x) { add(id, x); });
    for (auto& [id, grant] : wish_.units)
      if (auto* paused = pause_of(all, id))
        reject(internal::printable(id) + " is " + describe(*paused)
               + ", so nobody could continue it; resume it first");
    auto drains = is_member(all, from);
    auto among_members = drains
                         || (!wish_.units.empty()
                             && std::ranges::all_of(wish_.units, [&](auto& x) {
                                  return is_member(all, x.second.from);
                                }));
    if (among_members && !request_.to.empty() && !is_member(all, request_.to))
      reject(
        "holder " + internal::printable(request_.to)
        + " runs no pool on this store; check its name, or name no successor");
    if (among_members && !request_.to.empty()
        && std::ranges::all_of(all.members, [this](const member& x) {
             return x.holder_id != request_.to || x.stopping;
           }))
      reject("holder " + internal::printable(request_.to)
             + " is stopping; name another successor, or none");
    if (from.empty())
      return;
    // Drain the holder before listing its units, so that it starts none that
    // the list misses.
    if (drains) {
      drain_ = {wish_kind::drain, from, request_.by, request_.reason};
      drain_.stop = request_.finish > 0s;
      drain_warning_
        = "the drain of " + internal::printable(from)
          + " may be in force: repeat the handover, or resume that holder";
      steps_.write(drain_,
                   drain_.stop ? request_.finish + wish_life : request_.drain,
                   drain_warning_);
    }
    steps_.each_unit("", [&](const backend::row& x) {
      if (is_held(x, steps_.now_us()) && x.holder_id == from
          && !is_place_of_pool(all, x.work_id))
        add(x.work_id, &x);
    });
    if (!drains && wish_.units.empty())
      reject(
        "holder " + internal::printable(from)
        + " holds no lease and runs no pool on this store; check its name");
    auto has_schedule = std::ranges::any_of(all.members, [&](const member& x) {
      return x.holder_id == from && x.schedule_id != 0;
    });
    if (has_schedule && request_.finish == 0s)
      spare_scheduled_runs();
  }

  /// A scheduled run without a checkpoint would begin again elsewhere.
  void spare_scheduled_runs() {
    steps_.each_row(
      open_units(), {.with_details = true, .with_history = true},
      [this](const std::string& id, const backend::row* x) {
        if (x != nullptr && !x->state_bytes
            && internal::past_of(*x, internal::to_time(steps_.now_us()))
                 .standing.due.owed)
          spared_.insert(wish_.units.extract(id));
      });
  }

  /// Notes the result of the run `open` if the record `x` shows its end.
  bool has_ended(const std::string& id, const transfer& open,
                 const backend::row* x) {
    if (x != nullptr && x->number == open.number
        && is_held(*x, steps_.now_us()))
      return false;
    // A lease that an operator has broken has a new token but no new holder,
    // and counts as lapsed too.
    auto has_lapsed
      = x != nullptr
        && ((x->exit == exit_mode::none && !is_held(*x, steps_.now_us()))
            || (x->number != open.number
                && x->previous_exit == exit_mode::expired));
    results_[id]
      = {id, has_lapsed ? handover_result::lapsed : handover_result::ended,
         open.from};
    return true;
  }

  /// Waits until each spared run has ended, or has a checkpoint and can move.
  /// The drain lasts for as long, and for its whole time from then on.
  void await_spared_runs() {
    auto renew_drain = [this] {
      if (drain_.until_us != 0 && steps_.is_still_in_force(drain_))
        steps_.write(drain_, request_.drain, drain_warning_);
    };
    while (!spared_.empty()) {
      steps_.rest(spared_.size());
      find({std::from_range, std::views::keys(spared_)},
           [this](const std::string& id, const backend::row* x) {
             if (has_ended(id, spared_.at(id), x))
               spared_.erase(id);
             else if (x != nullptr && x->state_bytes)
               wish_.units.insert(spared_.extract(id));
           });
      move_units();
      if (spared_.empty()
          || duration{drain_.until_us - steps_.now_us()} < request_.drain / 2)
        renew_drain();
    }
  }

  std::vector<std::string> open_units() const {
    return {std::from_range, std::views::keys(wish_.units)};
  }

  /// Waits for runs to end by themselves, while their holder starts no others.
  void let_finish() {
    auto why = failure_in([this] {
      for (auto end = steps_.now_us() + request_.finish.count();
           !wish_.units.empty() && steps_.now_us() < end;) {
        steps_.rest(wish_.units.size());
        find(open_units(), [this](auto& id, const backend::row* x) {
          if (has_ended(id, wish_.units.at(id), x))
            wish_.units.erase(id);
        });
      }
    });
    if (drain_.stop && steps_.is_still_in_force(drain_)) {
      drain_.stop = false;
      steps_.write(drain_, request_.drain, drain_warning_);
    }
    if (why)
      throw blocking::failure{*why};
  }

  void direct() {
    wish_.subject = std::to_string(wish_.units.begin()->second.number) + '-'
                    + std::to_string(steps_.now_us());
    auto warning
      = "the handover may be in force for up to "
        + internal::format_duration(wish_life)
        + ", and work that was asked to stop still does; "
        + (drain_warning_.empty() ? "check who holds it" : drain_warning_);
    steps_.write(wish_, wish_life, warning);
    while (!wish_.units.empty()) {
      duration age{wish_life.count() - (wish_.until_us - steps_.now_us())};
      if (age >= (changed_ ? 250ms : wish_life / 4)) {
        steps_.write(wish_, wish_life, warning);
        changed_ = false;
      }
      steps_.rest(wish_.units.size());
      find(open_units(), [this](auto& id, auto* x) { follow(id, x); });
    }
  }

  void follow(const std::string& id, const backend::row* x) {
    auto& open = wish_.units.at(id);
    auto now_us = steps_.now_us();
    auto conclude = [&](handover_result result, bool has_successor = false) {
      auto& out = results_[id] = {id, result, open.from};
      if (has_successor) {
        out.to = x->holder_id;
        out.took = duration{
          std::max<std::int64_t>(x->acquired_us - wish_.since_us, 0)};
      }
      wish_.units.erase(id);
      changed_ = true;
    };
    if (x == nullptr)
      return conclude(handover_result::ended);
    auto held = is_held(*x, now_us);
    if (x->holder_id != open.from
        && (held || x->details.reason != release_reason::unused)) {
      // A new holder other than the named successor may be about to give the
      // lease back. So the unit counts as moved to such a holder only once it
      // has held the lease for a second.
      if (open.to.empty() || open.to == x->holder_id || !held
          || duration{now_us - x->acquired_us} >= 1s)
        conclude(x->previous_exit == exit_mode::expired
                   ? handover_result::lapsed
                   : handover_result::moved,
                 true);
    } else if (held) {
      // The old holder may have begun another run before the handover request
      // was stored, so update the token in the request.
      changed_ = std::exchange(open.number, x->number) != x->number || changed_;
      if (now_us - wish_.since_us >= request_.timeout.count())
        conclude(x->updated_us > wish_.since_us ? handover_result::ignored
                                                : handover_result::silent);
    } else if (x->exit == exit_mode::none) {
      conclude(handover_result::lapsed);
    } else if (x->exit == exit_mode::retired
               || x->details.success_ended_us >= x->acquired_us) {
      conclude(handover_result::ended);
    } else {
      duration free_for{now_us
                        - free_since_.try_emplace(id, now_us).first->second};
      if (free_for >= (request_.to.empty() ? head_start : 2 * head_start))
        conclude(handover_result::no_successor);
      else if (free_for >= head_start && !std::exchange(open.to, {}).empty())
        changed_ = true;
    }
  }

  session steps_;
  const handover_request& request_;
  /// The handover request for the store. It names the units that have no result
  /// yet.
  wish wish_;
  /// The runs that a drain does not stop.
  decltype(wish::units) spared_;
  wish drain_;
  bool changed_ = false;
  std::string drain_warning_;
  std::map<std::string, std::int64_t> free_since_;
  std::map<std::string, handed_unit> results_;
};

} // namespace

LEASEHOLD_ENUM_NAMES(handover_result, "moved", "not_held", "in_place", "ended",
                     "no_successor", "ignored", "silent", "lapsed")

blocking::result<handover_report> hand_over(backend::store& store,
                                            const handover_request& request,
                                            const waiter& wait) {
  return attempt([&] {
    if (request.work_ids.empty() == request.from.empty())
      reject("name either the work IDs to hand over or their holder");
    for (auto& id : request.work_ids)
      check_work_id(id);
    check_text("holder ID", request.from);
    check_text("holder ID", request.to);
    check_text("name", request.by);
    check_text("reason", request.reason);
    check_period("timeout", request.timeout);
    check_period("period", request.drain);
    check_period("time to finish", request.finish);
    if (!request.to.empty() && request.to == request.from)
      reject("holder " + internal::printable(request.to)
             + " cannot hand over to itself; name another successor");
    return handover{{store, wait}, request}.run();
  });
}

} // namespace leasehold::fleet
