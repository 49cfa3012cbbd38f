// SPDX-License-Identifier: Apache-2.0
#include "leasehold/member/planner.hpp"

#include "leasehold/fleet/records.hpp"
#include "leasehold/fleet/row_finder.hpp"
#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/protocol/invariant.hpp"
#include "leasehold/unit/begin_run.hpp"

namespace leasehold::fleet {

using namespace std::chrono_literals;

namespace {

// The pause between two polls of the waiting units is this long for each row
// that was read, up to `longest_watch_pause`. It is never shorter than the
// pool's `poll`.
constexpr duration per_watched_row = 2ms;
constexpr duration longest_watch_pause = 30s;
// The planner assumes that the store's clock has gone back only if it seems to
// go back by more than this. A smaller step may just be a slow answer.
constexpr duration least_clock_step = 10s;
// A holder that seems to have crashed gets one ttl, within these limits, to
// report that it has only lost its lease (run_rules::report_time).
constexpr duration least_report_time = 5s;
constexpr duration most_report_time = 30s;

} // namespace

planner::planner(port& io, dispatcher& permits, const member_settings& how,
                 const member& self, const view_poller& poller,
                 track_record& track, std::function<std::uint32_t()> list)
  : io_(io), permits_(permits), how_(how), self_(self), poller_(poller),
    track_(track), list_(std::move(list)) {
  // nop
}

bool planner::tracks_all_units() const {
  return how_.pool.schedule || how_.pool.only_triggered
         || !how_.pool.after.empty() || track_.takes_work_last();
}

// -- calls from the agent -----------------------------------------------------

bool planner::allows(const unit& x) {
  if (awaits_view)
    return false;
  if (!tracks_all_units() && !tracked_.contains(*x.id))
    return true;
  auto stage = tracked_[*x.id].state.stage;
  if (stage == plan_stage::unknown)
    queue_read(*x.id);
  return stage == plan_stage::allowed;
}

bool planner::is_urgent(const unit& x) const {
  auto pos = tracked_.find(*x.id);
  return pos != tracked_.end() && pos->second.state.is_urgent;
}

backend::due_rule planner::rule_for(const unit& x) const {
  auto pos = tracked_.find(*x.id);
  return pos != tracked_.end() ? pos->second.rule
                               : backend::due_rule{.since_end = how_.rerun};
}

bool planner::has_offers() const {
  return std::ranges::any_of(tracked_, [now = store_now()](auto& x) {
    return x.second.offered && x.second.offered <= now;
  });
}

void planner::check(const unit& x, const internal::slot_asks& grant) {
  if (grant.state == 0 && !tracks_all_units() && !tracked_.contains(*x.id))
    return found_.checked.push_back({grant.index, {}, {grant.number}});
  checks_.emplace(*x.id, [this, id = *x.id, grant](auto* record, auto& got) {
    auto* own = permits_.find(id);
    if (own == nullptr || is_outage(got.code))
      return found_.checked.push_back(
        {grant.index,
         internal::fail_with(ec::unavailable, got.detail),
         {grant.number}});
    auto facts = facts_of(*own, record, &grant);
    auto plan = internal::plan_run(rules(), facts);
    internal::fallible<> verdict;
    if (plan.act != internal::next_run::action::run)
      verdict = internal::fail_with(ec::handover, {});
    internal::slot_start start{
      grant.number, std::make_shared<internal::planned_run>(
                      to_planned_run(std::move(plan), std::move(facts)))};
    found_.checked.push_back(
      {grant.index, std::move(verdict), std::move(start)});
  });
  read_next();
}

void planner::on_start(const unit& x) {
  if (auto pos = tracked_.find(*x.id); pos != tracked_.end()) {
    pos->second.started = x.number;
    pos->second.rests_until = long_ago;
  }
}

bool planner::on_sleep(const unit& x, const internal::slot_sleeps& what) {
  auto has_failed = what.cause == ec::work_failed;
  if (!has_failed && !tracked_.contains(*x.id))
    return false;
  auto& known = tracked_[*x.id];
  if (what.cause == ec::lease_held) {
    step(*x.id, plan_event::refuse);
    return false;
  }
  if (has_failed) {
    known.rests_until = io_.now() + what.pause;
    known.failed = x.number;
  }
  if (what.cause == ec::not_due && known.asked)
    known.refused = known.asked;
  step(*x.id, plan_event::rest);
  // Start a read of the record, which shows whether the unit has succeeded on
  // another member after it failed here.
  if (track_.follows(*x.id))
    allows(x);
  return has_failed || known.state.has_trigger;
}

void planner::on_blocked(const unit& x) {
  // A run that has just ended may have completed the pool's due time.
  auto has_run_ended = how_.pool.schedule
                       && x.state.phase == unit_phase::resting
                       && is_at(*x.id, plan_stage::unknown);
  if (tracked_.contains(*x.id) && !has_run_ended)
    step(*x.id, plan_event::block);
  else
    allows(x);
  if (how_.pool.schedule && pause_of(poller_.seen(), *x.id) != nullptr)
    tracked_[*x.id].paused = store_now();
}

void planner::invalidate(const unit& x) {
  auto rule = rule_for(x);
  auto& known = tracked_[*x.id];
  known.rule = rule;
  known.rests_until = long_ago;
  step(*x.id, plan_event::call);
}

void planner::forget(const unit& x) {
  step(*x.id, plan_event::rest);
  tracked_.erase(*x.id);
  held_.erase(*x.id);
  ++decisions_;
}

void planner::reconsider_held_units() {
  for (const auto& [id, x] : held_)
    if (is_at(id, plan_stage::waiting))
      queue_read(id);
}

void planner::watch(const std::string& id) {
  if (!is_at(id, plan_stage::waiting))
    return;
  if (watched_.empty())
    watch_at_ = std::max(watch_at_, io_.now() + how_.pool.poll);
  watched_.insert(id);
}

const internal::attainment* planner::attainment_of(const unit& x) const {
  auto pos = tracked_.find(*x.id);
  return pos != tracked_.end() ? &pos->second.attained : nullptr;
}

// -- time ---------------------------------------------------------------------

internal::store_time planner::store_now() const {
  return store_time{io_.now() + skew_.value_or(0s)};
}

void planner::note_time(store_time now) {
  auto went_back = skew_ && now < store_now() - least_clock_step;
  skew_ = now.time_since_epoch() - io_.now();
  while (went_back && !alarms_.empty())
    queue_read(std::string{alarms_.begin()->second});
}

void planner::tick() {
  while (!alarms_.empty() && alarms_.begin()->first <= store_now())
    queue_read(std::string{alarms_.begin()->second});
  if (!is_reading_ && !watched_.empty() && io_.now() >= watch_at_) {
    auto rows = static_cast<std::int64_t>(std::exchange(rows_read_, 0));
    watch_at_ = io_.now()
                + std::max(how_.pool.poll, std::min(per_watched_row * rows,
                                                    longest_watch_pause));
    for (auto& id : std::exchange(watched_, {}))
      queue_read(id);
  }
  if (!alarms_.empty())
    io_.wake_at(
      io_.now()
      + std::min(alarms_.begin()->first - store_now(), internal::max_duration));
  if (!is_reading_ && !watched_.empty())
    io_.wake_at(watch_at_);
}

// -- decisions ----------------------------------------------------------------

internal::run_rules planner::rules() const {
  return {how_.pool,
          how_.holder_id,
          how_.rerun,
          how_.backoff,
          how_.failures ? how_.failures() : failure_policy{},
          head_start,
          std::clamp(how_.ttl, least_report_time, most_report_time)};
}

internal::unit_facts planner::facts_of(unit& x, const backend::row* record,
                                       const internal::slot_asks* grant) {
  auto& known = tracked_[*x.id];
  internal::unit_facts facts{*x.id, store_now()};
  auto is_retired = false;
  if (record != nullptr) {
    facts.past = internal::past_of(*record, facts.now);
    track_.on_read(*x.id, facts.past, how_.holder_id);
    is_retired = (grant != nullptr ? record->previous_exit : record->exit)
                 == exit_mode::retired;
    if (!is_retired)
      facts.success = internal::last_success_of(*record);
    facts.expires = internal::time_if_set(record->expires_us);
    lacks_history_ = !record->history;
    // A record keeps its old entries after the store's history is turned off.
    // So the store also counts as dropping history if the unit's last failure
    // on this member has left no entry.
    if (grant != nullptr && !grant->is_new)
      drops_history_ = record->history
                       && (facts.past.ended_entries == 0
                           || facts.past.newest < known.failed);
    if (!drops_history_ && grant != nullptr)
      known.failed.reset();
  }
  auto last
    = facts.past.last.transform([](const auto& run) { return run.number; });
  if (lacks_history()) {
    if (how_.pool.schedule || how_.pool.only_triggered
        || known.rests_until != long_ago)
      found_.misses_history = true;
    if (facts.past.last && is_success(facts.past.last->ending))
      known.rests_until = long_ago;
  }
  // Treat a retired unit (one whose work is declared finished for good) as
  // having no history. The planner then adds nothing to that history, such as a
  // skipped run, and leaves it to the unit's next attempt to find the
  // retirement.
  facts.has_history = !lacks_history() && !is_retired;
  if (!facts.has_history)
    facts.past = {.unfinished_since = facts.past.unfinished_since,
                  .ledger = std::move(facts.past.ledger),
                  .is_ledger_outdated = facts.past.is_ledger_outdated};
  if (grant != nullptr) {
    known.digest = std::max(grant->state, 1u);
    known.digest_of = last;
  }
  facts.state = known.digest_of == last ? known.digest : std::nullopt;
  facts.owes_retry = !facts.has_history && known.rests_until != long_ago;
  facts.refused = known.refused;
  internal::add_triggers(poller_.seen(), std::max(last, known.started), facts);
  add_pool_facts(x, known, facts);
  return facts;
}

void planner::add_pool_facts(const unit& x, const tracked_unit& known,
                             internal::unit_facts& facts) {
  auto on_store_clock
    = [&](moment when) { return facts.now - (io_.now() - when); };
  facts.known_since = on_store_clock(x.added);
  if (first_list_for && x.added <= first_list_at)
    facts.known_since = std::min(facts.known_since, *first_list_for);
  facts.reachable_since = on_store_clock(std::max(x.added, outage_at_));
  facts.has_other_member = track_.has_other_member(*x.id);
  facts.has_sounder_peer
    = facts.past.has_failed_twice_on(how_.holder_id)
      && std::ranges::any_of(poller_.seen().members, [&](const member& who) {
           return are_peers(who, self_) && !who.drained
                  && !facts.past.has_failed_twice_on(who.holder_id);
         });
  if (track_.takes_work_last())
    facts.own_failure = on_store_clock(track_.failed_at());
  facts.followed = followed ? &*followed : nullptr;
  facts.listed_until = listed_until;
  if (const auto& times = how_.pool.schedule;
      times && (known.held_for || !how_.pool.after.empty())) {
    auto due = internal::latest_due(*times,
                                    facts.now - facts.past.standing.due.offset);
    auto must_wait
      = !how_.pool.after.empty() && !(followed && followed->allows(due));
    facts.is_queued = must_wait || known.held_for == due;
  }
  if (how_.max_held == 0)
    return;
  if (auto& last = facts.past.last;
      last && last->standing && !last->standing->is_triggered) {
    // A batch in the future is from a clock that was ahead.
    if (batch_ > facts.now)
      batch_.reset();
    batch_ = internal::later_of(batch_, last->due);
  }
  facts.is_queued = facts.is_queued || known.state.is_queued;
  facts.batch = known.paused < batch_ ? batch_ : std::nullopt;
}

bool planner::is_at(const std::string& id, plan_stage stage) const {
  auto pos = tracked_.find(id);
  return pos != tracked_.end() && pos->second.state.stage == stage;
}

void planner::step(const std::string& id, plan_event event) {
  auto& known = tracked_[id];
  auto after = next_plan_state(known.state, event);
  // After an illegal step, the unit's record is read again. No work starts
  // without a check under the lease in any case.
  if (!after) {
    internal::broken("the planner takes only legal steps", id);
    watched_.insert(id);
  }
  known.state = after.value_or(plan_state{plan_stage::waiting});
  if (known.state.stage == plan_stage::waiting)
    return;
  if (auto until = std::exchange(known.until, std::nullopt))
    alarms_.erase({*until, id});
  watched_.erase(id);
}

void planner::read_again_at(const std::string& id,
                            std::optional<store_time> time) {
  tracked_[id].until = time;
  if (time)
    alarms_.emplace(*time, id);
}

void planner::wait(const std::string& id, std::optional<store_time> until,
                   bool is_watched) {
  step(id, plan_event::wait);
  read_again_at(id, until);
  if (is_watched)
    watch(id);
}

void planner::queue_read(const std::string& id) {
  step(id, plan_event::begin_read);
  reads_.emplace(id, [this, id](auto* record, auto& got) {
    auto* x = permits_.find(id);
    if (x == nullptr || !is_at(id, plan_stage::reading))
      return;
    // If the store refuses list requests, a pool without a schedule goes on as
    // if the unit had no record.
    if (got.code != ec::none && (how_.pool.schedule || is_outage(got.code)))
      wait(id, std::nullopt, true);
    else
      take(*x, record);
  });
  read_next();
}

void planner::note_hold(const std::string& id,
                        const internal::unit_facts& facts,
                        const internal::next_run& plan) {
  if (plan.awaits == internal::prerequisite::none) {
    held_.erase(id);
    return;
  }
  auto& x = held_.try_emplace(id, held_unit{.since = facts.now}).first->second;
  x.awaits = plan.awaits;
  x.due = tracked_[id].held_for = internal::time_if_set(plan.note.due_us);
  if (const auto& stored = facts.past.standing.due; x.due)
    x.since = std::min(*x.due, stored.owed.value_or(*x.due)) + stored.offset;
  found_.awaits_list |= x.awaits == internal::prerequisite::list;
}

void planner::take(unit& x, const backend::row* record) {
  using action = internal::next_run::action;
  auto& id = *x.id;
  auto facts = facts_of(x, record, nullptr);
  auto plan = internal::plan_run(rules(), facts);
  auto& known = tracked_[id];
  known.attained = internal::attainment_of(how_.pool, facts, plan);
  ++decisions_;
  // An attempt on a retired unit only ends its slot, so it need not wait for
  // its scheduled time or a trigger.
  if (how_.skips_retired && record != nullptr
      && record->exit == exit_mode::retired)
    plan = {.act = action::run, .is_urgent = true};
  else if (auto left = known.rests_until - io_.now();
           !facts.has_history && !facts.has_trigger && left > 0s)
    plan = {.until = facts.now + left,
            .is_watched = true,
            .is_quarantined = left > internal::max_duration / 2};
  known.offered = plan.offered;
  note_hold(id, facts, plan);
  auto is_taken
    = record != nullptr && is_held(*record, internal::to_us(facts.now));
  if (plan.act == action::wait) {
    auto is_news = !known.has_told_wait || known.told_until != plan.until;
    known.has_told_wait = true;
    known.told_until = plan.until;
    if (is_news)
      how_.pool.observer->on_event({.kind = event_kind::fleet_waiting,
                                    .work_id = id,
                                    .in_force = plan.is_quarantined});
    if (!plan.is_quarantined || !facts.has_history || record == nullptr
        || !internal::has_unsaved_quarantine(*record, facts.now))
      return wait(id, plan.until, plan.is_watched);
    plan.act = action::mark;
  }
  known.rule = plan.rule;
  known.asked = plan.asked;
  if (plan.act == action::mark && !(is_taken && facts.past.last)) {
    step(id, plan_event::mark);
    return awaiting_history_mark_.push_back(id);
  }
  step(id, is_taken         ? plan_event::stand_by
           : plan.is_urgent ? plan_event::urge
                            : plan_event::allow);
  read_again_at(id, plan.until);
  known.has_told_wait = false;
  if (!tracks_all_units() && facts.has_history && !plan.is_urgent
      && plan.note.standing == unit_standing{})
    tracked_.erase(id);
  found_.allowed.push_back(x.index);
}

// -- reads --------------------------------------------------------------------

void planner::read_next() {
  if (is_reading_)
    return;
  acquire_for_history_marks();
  auto& queue = checks_.empty() ? reads_ : checks_;
  if (queue.empty())
    return;
  is_reading_ = true;
  auto batch = std::make_shared<read_queue>();
  std::vector<std::string> ids;
  for (auto most = records_at_once(queue.size());
       !queue.empty() && ids.size() < most;)
    ids.push_back(batch->insert(queue.extract(queue.begin()))->first);
  read_page(batch, std::make_shared<row_finder>(std::move(ids)));
}

void planner::read_page(const std::shared_ptr<read_queue>& batch,
                        const std::shared_ptr<row_finder>& finder) {
  auto query = finder->query({.with_details = true, .with_history = true});
  io_.list(std::move(query), [this, batch, finder](backend::listing& page) {
    if (page.code == ec::none)
      note_time(internal::to_time(page.now_us));
    else if (is_outage(page.code))
      note_outage(io_.now());
    else
      lacks_history_ = true;
    rows_read_ += page.rows.size();
    finder->take(page, [&](const std::string& id, const backend::row* record) {
      batch->extract(id).mapped()(record, page);
    });
    if (finder->done()) {
      is_reading_ = false;
      read_next();
    } else {
      read_page(batch, finder);
    }
    tick();
  });
}

} // namespace leasehold::fleet
