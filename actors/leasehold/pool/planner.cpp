// SPDX-License-Identifier: Apache-2.0
#include "leasehold/pool/planner.hpp"

#include "leasehold/fleet/records.hpp"
#include "leasehold/fleet/row_finder.hpp"
#include "leasehold/protocol/call_repeats.hpp"
#include "leasehold/protocol/run_end.hpp"
#include "leasehold/support/text.hpp"

namespace leasehold::fleet {

using namespace std::chrono_literals;

namespace {

// Up to so many records are read one by one, and more in pages.
constexpr std::size_t few_records = 8;
// Polls of waiting units read one row per this interval at most.
constexpr duration per_watched_row = 2ms;
constexpr duration longest_watch_pause = 30s;
// A smaller step back of the store's clock may be a slow answer.
constexpr duration least_clock_step = 10s;
constexpr std::size_t marks_at_once = 200;
constexpr duration mark_retry = 500ms;
constexpr int most_probes = 5;

} // namespace

planner::planner(port& io, pool_side& pool, settings how)
  : io_(io), pool_(pool), how_(std::move(how)) {
  // nop
}

// -- what the agent asks ------------------------------------------------------

bool planner::allows(const unit& x) {
  if (!how_.pool.schedule && !entries_.contains(*x.id))
    return true;
  auto at = entries_[*x.id].at;
  if (at == stage::unknown)
    look(*x.id);
  return at == stage::allowed;
}

bool planner::is_urgent(const unit& x) const {
  auto pos = entries_.find(*x.id);
  return pos != entries_.end() && pos->second.is_urgent;
}

backend::due_rule planner::rule_for(const unit& x) const {
  auto pos = entries_.find(*x.id);
  return pos != entries_.end()
           ? pos->second.rule
           : backend::due_rule{.since_end = how_.rules().rerun};
}

void planner::check(const unit& x, const internal::slot_asks& grant,
                    on_checked then) {
  if (grant.state == 0 && !entries_.contains(*x.id))
    return then({}, {grant.number});
  checks_.emplace(*x.id, [this, id = *x.id, grant,
                          reply = std::move(then)](auto* record, auto& got) {
    auto* own = pool_.find_unit(id);
    if (own == nullptr || is_outage(got.code))
      return reply({ec::unavailable, got.detail}, {});
    auto facts = facts_of(*own, record, &grant);
    auto plan = plan_run(how_.rules(), facts);
    if (plan.act != next_run::action::run)
      return reply({ec::handover}, {});
    reply({}, {grant.number, std::move(plan.note), facts.past.found});
  });
  read_next();
}

void planner::on_start(const unit& x) {
  if (auto pos = entries_.find(*x.id); pos != entries_.end()) {
    pos->second.started = x.number;
    pos->second.rests_until = long_ago;
  }
}

bool planner::on_sleep(const unit& x, const internal::slot_sleeps& what) {
  auto has_failed = what.cause == ec::work_failed;
  if (!has_failed && !entries_.contains(*x.id))
    return false;
  auto& known = entries_[*x.id];
  known.is_urgent = false;
  if (what.cause == ec::lease_held)
    return false;
  if (has_failed)
    known.rests_until = io_.now() + what.pause;
  if (what.cause == ec::not_due && known.asks_store)
    known.refused_us = known.rule.at_us;
  doubt(x);
  return has_failed || known.is_called;
}

void planner::on_barred(const unit& x) {
  auto pos = entries_.find(*x.id);
  if (pos == entries_.end())
    allows(x);
  else if (pos->second.at == stage::allowed)
    doubt(x);
}

void planner::doubt(const unit& x) {
  if (auto pos = entries_.find(*x.id);
      pos != entries_.end() && pos->second.at != stage::reading)
    enter(*x.id, stage::unknown);
}

void planner::call(const unit& x) {
  auto rule = rule_for(x);
  auto& known = entries_[*x.id];
  known.rule = rule;
  known.is_called = true;
  known.rests_until = long_ago;
  doubt(x);
}

void planner::forget(const unit& x) {
  enter(*x.id, stage::unknown);
  entries_.erase(*x.id);
}

// -- time ---------------------------------------------------------------------

std::int64_t planner::store_now() const {
  return io_.now().count() + skew_us_.value_or(0);
}

void planner::note_time(std::int64_t now_us) {
  auto went_back = skew_us_ && now_us < store_now() - least_clock_step.count();
  skew_us_ = now_us - io_.now().count();
  while (went_back && !alarms_.empty())
    look(std::string{alarms_.begin()->second});
}

void planner::repeat_calls() {
  if (io_.now() >= repeat_at_) {
    repeat_at_ = not_planned;
    for (auto& repeat : std::exchange(repeats_, {}))
      repeat();
  }
  io_.wake_at(repeat_at_);
}

void planner::tick() {
  while (!alarms_.empty() && alarms_.begin()->first <= store_now())
    look(std::string{alarms_.begin()->second});
  if (!is_reading_ && !watched_.empty() && io_.now() >= watch_at_) {
    auto rows = static_cast<std::int64_t>(std::exchange(rows_read_, 0));
    watch_at_ = io_.now()
                + std::max(how_.pool.poll, std::min(per_watched_row * rows,
                                                    longest_watch_pause));
    for (auto& id : std::exchange(watched_, {}))
      look(id);
  }
  if (!alarms_.empty())
    io_.wake_at(
      io_.now()
      + std::min(duration{alarms_.begin()->first - store_now()}, max_duration));
  if (!is_reading_ && !watched_.empty())
    io_.wake_at(watch_at_);
}

// -- decisions ----------------------------------------------------------------

unit_facts planner::facts_of(unit& x, const backend::row* record,
                             const internal::slot_asks* grant) {
  auto& known = entries_[*x.id];
  unit_facts facts{*x.id, store_now()};
  auto is_retired = false;
  if (record != nullptr) {
    facts.past = past_of(*record, facts.now_us);
    is_retired = (grant != nullptr ? record->previous_exit : record->exit)
                 == exit_mode::retired;
    if (!is_retired)
      facts.details = record->details;
    lacks_history_ = !record->history;
    if (grant != nullptr && !grant->is_new)
      drops_history_ = record->history && facts.past.lines == 0;
  }
  auto last = facts.past.last ? facts.past.last->number : 0;
  if (lacks_history_ || drops_history_) {
    if (how_.pool.schedule || known.rests_until != long_ago)
      how_.on_missing_history();
    if (facts.past.last && is_success(facts.past.last->ending))
      known.rests_until = long_ago;
  }
  // A retired unit gets no marks: its work learns of the retirement.
  facts.has_history = !lacks_history_ && !drops_history_ && !is_retired;
  if (!facts.has_history)
    facts.past = {};
  if (grant != nullptr) {
    known.state = std::max(grant->state, 1u);
    known.state_of = last;
  }
  facts.state = known.state_of == last ? known.state : 0;
  facts.known_us = facts.now_us - (io_.now() - x.added).count();
  facts.refused_us = known.refused_us;
  facts.is_queued = x.queued_on_time;
  for (auto& each : how_.fleet.seen().wishes)
    if (each.kind == wish_kind::trigger && each.units.contains(*x.id))
      facts.is_called
        = std::max(last, known.started) <= each.units.at(*x.id).number;
  return facts;
}

void planner::enter(const std::string& id, stage at, std::int64_t until_us,
                    bool is_watched) {
  auto& known = entries_[id];
  known.at = at;
  alarms_.erase({std::exchange(known.until_us, until_us), id});
  if (until_us != never_us)
    alarms_.emplace(until_us, id);
  if (is_watched && watched_.empty())
    watch_at_ = std::max(watch_at_, io_.now() + how_.pool.poll);
  if (is_watched)
    watched_.insert(id);
  else
    watched_.erase(id);
}

void planner::look(const std::string& id) {
  enter(id, stage::reading);
  looks_.emplace(id, [this, id](auto* record, auto& got) {
    auto* x = pool_.find_unit(id);
    if (x == nullptr || !entries_.contains(id))
      return;
    // Without a schedule, a pool can do without lists.
    if (got.code != ec::none && (how_.pool.schedule || is_outage(got.code)))
      enter(id, stage::waiting, never_us, true);
    else
      take(*x, record);
  });
  read_next();
}

void planner::take(unit& x, const backend::row* record) {
  using action = next_run::action;
  auto& id = *x.id;
  auto facts = facts_of(x, record, nullptr);
  auto plan = plan_run(how_.rules(), facts);
  auto& known = entries_[id];
  known.is_called = false;
  auto is_taken = record != nullptr && is_held(*record, facts.now_us);
  if (auto left = known.rests_until - io_.now();
      !facts.has_history && !facts.is_called && left > 0s)
    plan = {.until_us = facts.now_us + left.count(),
            .is_watched = true,
            .is_quarantined = left > max_duration / 2};
  if (plan.act == action::wait) {
    if (std::exchange(known.told_us, plan.until_us) != plan.until_us)
      how_.pool.observer->on_waiting(id, plan.is_quarantined);
    return enter(id, stage::waiting, plan.until_us, plan.is_watched);
  }
  known.rule = plan.rule;
  known.asks_store = plan.asks_store;
  if (plan.act == action::mark && !(is_taken && facts.past.last))
    return unmarked_.push_back(id);
  enter(id, stage::allowed);
  known.told_us = 0;
  known.is_urgent = plan.is_urgent && !is_taken;
  x.queued_on_time = how_.has_queue && !is_taken;
  if (!how_.pool.schedule && facts.has_history && !plan.is_urgent
      && plan.note.standing == unit_standing{})
    entries_.erase(id);
  how_.admit(x);
}

// -- marks --------------------------------------------------------------------

void planner::probe_history() {
  using backend::operation;
  ++writing_;
  auto id
    = std::string{member_prefix} + internal::hex_digits(how_.random->next());
  auto on_written = [this, id](std::vector<backend::outcome>& outcomes) {
    auto code = outcomes[outcomes.front().ok() ? 1 : 0].code;
    auto tok = internal::token_access::make(id, how_.holder_id,
                                            outcomes.back().number, 0);
    // A member of an earlier version may have deleted or taken the lapsed
    // record in between. The probe has then shown nothing.
    auto has_past
      = code == ec::none && outcomes.back().previous.exit != exit_mode::none;
    io_.list(
      past_query(id), [this, tok, code, has_past](const backend::listing& got) {
        auto is_spoiled
          = code == ec::lease_held || (code == ec::none && !has_past);
        has_probed_ = !is_outage(code) && !is_outage(got.code)
                      && (!is_spoiled || ++spoiled_probes_ == most_probes);
        // A node hides the history of such a record.
        for (auto& x : got.rows)
          if (has_past && x.history != "")
            drops_history_ = past_of(x, got.now_us).lines == 0;
        io_.execute({operation::forget(tok)}, [this](auto&) { end_probe(); });
      });
  };
  io_.execute({operation::acquire(id, how_.holder_id, -1s),
               operation::acquire(id, how_.holder_id, writer_ttl)},
              on_written);
}

void planner::end_probe() {
  --writing_;
  if (!has_probed_ || drops_history_)
    for (auto& id : std::exchange(unmarked_, {}))
      if (entries_.contains(id))
        enter(id, stage::waiting, has_probed_ ? 0 : never_us, true);
  tick();
  read_next();
  pool_.proceed();
}

void planner::insist(std::vector<backend::operation> ops, moment until,
                     const port::on_outcomes& then) {
  auto sent = ops;
  io_.execute(std::move(sent), [this, ops = std::move(ops), until,
                                then](auto& outcomes) mutable {
    auto code = &backend::outcome::code;
    if (until == not_planned
        && std::ranges::count(outcomes, ec::unknown_outcome, code) > 0)
      until = io_.now() + std::min(how_.ttl, internal::longest_release_wait);
    if (until == not_planned || io_.now() >= until
        || std::ranges::none_of(outcomes, is_outage, code))
      return then(outcomes);
    for (auto& op : ops)
      op.repeat = op.kind == backend::op_kind::release;
    repeats_.emplace_back(
      [this, ops, until, then] { insist(ops, until, then); });
    io_.wake_at(repeat_at_ = std::min(repeat_at_, io_.now() + mark_retry));
  });
}

void planner::acquire_for_marks() {
  if (is_stopping)
    unmarked_.clear();
  if (unmarked_.empty() || writing_ > 0)
    return;
  if (!has_probed_)
    return probe_history();
  std::vector<backend::operation> ops;
  for (; !unmarked_.empty() && ops.size() < marks_at_once;
       unmarked_.pop_back()) {
    auto& op = ops.emplace_back(
      backend::operation::acquire(unmarked_.back(), how_.holder_id, how_.ttl));
    op.request = static_cast<std::int64_t>(how_.random->next() >> 1) | 1;
    if (auto pos = entries_.find(op.work_id);
        pos != entries_.end() && pos->second.asks_store)
      op.due = pos->second.rule;
  }
  writing_ = ops.size();
  insist(ops, not_planned,
         [this, ops](std::vector<backend::outcome>& outcomes) {
           for (std::size_t i = 0; i < ops.size(); ++i) {
             auto& id = ops[i].work_id;
             if (auto& got = outcomes[i]; got.ok()) {
               write_mark(internal::token_access::make(id, how_.holder_id,
                                                       got.number, 0),
                          got.previous);
               continue;
             }
             --writing_;
             if (!entries_.contains(id))
               continue;
             auto is_over
               = outcomes[i].code == ec::not_due && outcomes[i].expires_us == 0;
             if (is_over)
               entries_[id].refused_us = ops[i].due.at_us;
             enter(id, stage::waiting, is_over ? 0 : never_us, true);
           }
           read_next();
           tick();
           pool_.proceed();
         });
}

void planner::write_mark(const token& tok, const prior& found) {
  internal::slot_asks grant{.number = tok.number(),
                            .state = state_digest(found.state),
                            .is_new = found.exit == exit_mode::none};
  checks_.emplace(tok.work_id(), [this, tok, grant,
                                  exit = found.exit](auto* record, auto&) {
    next_run plan;
    if (auto* x = pool_.find_unit(tok.work_id()); x && record != nullptr)
      plan = plan_run(how_.rules(), facts_of(*x, record, &grant));
    auto is_needed = plan.act == next_run::action::mark;
    insist(
      {is_needed ? mark(tok, exit, plan.note) : internal::undo(tok, exit)},
      io_.now() + std::min(how_.ttl, internal::longest_release_wait),
      [this, tok, note = plan.note](auto& outcomes) mutable {
        --writing_;
        auto is_written = outcomes.front().ok();
        auto& standing = note.standing;
        if (note.ending == run_ending::gave_up && standing
            && (is_written || outcomes.front().code == ec::unknown_outcome)) {
          if (standing->is_quarantined)
            note.ending = run_ending::quarantined;
          how_.observer->on_slot_gave_up(tok, note);
        }
        if (entries_.contains(tok.work_id()))
          enter(tok.work_id(), stage::waiting, is_written ? 0 : never_us, true);
        tick();
        read_next();
        pool_.proceed();
      });
  });
}

// -- reads --------------------------------------------------------------------

void planner::read_next() {
  if (is_reading_)
    return;
  acquire_for_marks();
  auto& queue = checks_.empty() ? looks_ : checks_;
  if (queue.empty())
    return;
  is_reading_ = true;
  auto batch = std::make_shared<read_queue>();
  std::vector<std::string> ids;
  for (auto most = queue.size() <= few_records ? 1 : page_rows;
       !queue.empty() && ids.size() < most;)
    ids.push_back(batch->insert(queue.extract(queue.begin()))->first);
  read_page(batch, std::make_shared<row_finder>(std::move(ids)));
}

void planner::read_page(const std::shared_ptr<read_queue>& batch,
                        const std::shared_ptr<row_finder>& finder) {
  auto query = finder->query();
  query.with_details = query.with_history = true;
  io_.list(std::move(query), [this, batch, finder](backend::listing& page) {
    if (page.code == ec::none)
      note_time(page.now_us);
    else if (!is_outage(page.code))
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
    pool_.proceed();
  });
}

} // namespace leasehold::fleet
