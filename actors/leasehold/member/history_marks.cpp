// SPDX-License-Identifier: Apache-2.0
//
// How the planner writes history marks. A mark is an entry in a unit's history
// for which no work has run, such as the record that a scheduled run was
// skipped.
#include "leasehold/fleet/records.hpp"
#include "leasehold/member/planner.hpp"
#include "leasehold/protocol/call_repeats.hpp"
#include "leasehold/protocol/run_end.hpp"
#include "leasehold/support/request_id.hpp"

namespace leasehold::fleet {

using namespace std::chrono_literals;

namespace {

constexpr std::size_t marks_at_once = 200;
constexpr duration mark_retry = 500ms;

internal::unit_ledger ledger_for_mark(const backend::row& record,
                                      const prior& found,
                                      const internal::next_run& plan,
                                      const backend::listing& got) {
  auto x = internal::ledger_of(record, found, internal::to_time(got.now_us));
  // The schedule may change while the unit still owes its first time.
  if (plan.times && x.calendar.empty() && x.done.all.empty())
    x.calendar = plan.times->text();
  return x;
}

} // namespace

void planner::probe_history() {
  using backend::operation;
  ++writing_;
  auto id = member_work_id(how_.random->next());
  auto on_written = [this, id](std::vector<backend::outcome>& outcomes) {
    auto code = outcomes[outcomes.front().ok() ? 1 : 0].code;
    auto tok = internal::token_access::make(id, how_.holder_id,
                                            outcomes.back().number, 0);
    // The probe acquires a scratch record twice, first with a lease that lapses
    // at once. If the second grant does not find the first, the probe says
    // nothing about the history.
    auto has_past
      = code == ec::none && outcomes.back().previous.exit != exit_mode::none;
    io_.list(internal::past_query(id), [this, tok, code,
                                        has_past](const backend::listing& got) {
      has_probed_ = !is_outage(code) && !is_outage(got.code);
      // The scratch record has a member's work ID. A node hides the history
      // of such a record and returns "", which proves nothing.
      for (auto& x : got.rows)
        if (has_past && x.history != "")
          drops_history_
            = internal::past_of(x, internal::to_time(got.now_us)).ended_entries
              == 0;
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
    for (auto& id : std::exchange(awaiting_history_mark_, {}))
      end_history_mark(id, has_probed_);
  tick();
  read_next();
}

void planner::execute_with_retries(std::vector<backend::operation> ops,
                                   internal::patience how,
                                   const port::on_outcomes& then,
                                   internal::outage<moment> so_far) {
  auto sent = ops;
  io_.execute(std::move(sent), [this, ops = std::move(ops), how, then, so_far,
                                began = io_.now()](auto& outcomes) mutable {
    auto code = &backend::outcome::code;
    auto bad = std::ranges::find(outcomes, ec::unknown_outcome, code);
    if (bad == outcomes.end())
      bad = std::ranges::find_if(outcomes, is_outage, code);
    // The time to clear up a doubt begins with that doubt.
    auto now = io_.now();
    if (bad == outcomes.end()
        || !so_far.calls_for_repeat(internal::to_failure(*bad), how,
                                    how.needs_doubt ? now : began, now))
      return then(outcomes);
    for (auto& op : ops)
      op = backend::operation::repeat_of(std::move(op));
    repeats_.emplace_back(
      [=, this] { execute_with_retries(ops, how, then, so_far); });
    io_.wake_at(repeat_at_ = std::min(repeat_at_, io_.now() + mark_retry));
  });
}

void planner::acquire_for_history_marks() {
  if (is_stopping)
    awaiting_history_mark_.clear();
  // With `missed: skip` and max_held, record no run as skipped until the
  // pending reads are done. They may show that other units began their
  // scheduled runs in time. A late unit has then only been waiting for a
  // permit, and must still run.
  auto awaits_reads = how_.max_held != 0
                      && how_.pool.missed == missed_mode::skip
                      && !reads_.empty();
  if (awaiting_history_mark_.empty() || writing_ > 0 || awaits_reads)
    return;
  if (!has_probed_)
    return probe_history();
  std::vector<backend::operation> ops;
  for (; !awaiting_history_mark_.empty() && ops.size() < marks_at_once;
       awaiting_history_mark_.pop_back()) {
    auto& work_id = awaiting_history_mark_.back();
    // The history of a retired unit must stay as it is.
    backend::acquire_details details{.skips_retired = true, .is_run = false};
    if (auto pos = tracked_.find(work_id);
        pos != tracked_.end() && pos->second.asked)
      details.due = pos->second.rule;
    ops.push_back(backend::operation::acquire(
      work_id, how_.holder_id, how_.ttl, internal::new_request_id(*how_.random),
      details));
  }
  writing_ = ops.size();
  execute_with_retries(
    ops, patience_in_doubt(),
    [this, ops](std::vector<backend::outcome>& outcomes) {
      for (std::size_t i = 0; i < ops.size(); ++i) {
        auto& id = ops[i].work_id;
        if (auto& got = outcomes[i]; got.ok()) {
          write_history_mark(
            internal::token_access::make(id, how_.holder_id, got.number, 0),
            got.previous);
          continue;
        }
        --writing_;
        if (!tracked_.contains(id))
          continue;
        auto is_over
          = outcomes[i].code == ec::not_due && outcomes[i].expires_us == 0;
        if (is_over && outcomes[i].also != ec::retire)
          tracked_[id].refused = internal::time_if_set(ops[i].due.at_us);
        end_history_mark(id, is_over);
      }
      read_next();
      tick();
    });
}

void planner::write_history_mark(const token& tok, const prior& found) {
  internal::slot_asks grant{.number = tok.number(),
                            .state = internal::state_digest(found.state),
                            .is_new = found.exit == exit_mode::none};
  checks_.emplace(
    tok.work_id(), [this, tok, grant, exit = found.exit, reason = found.reason](
                     const backend::row* record, const backend::listing& got) {
      internal::next_run plan;
      if (auto* x = permits_.find(tok.work_id()); x && record != nullptr)
        plan = internal::plan_run(rules(), facts_of(*x, record, &grant));
      plan.note.list = list_();
      auto is_needed
        = record != nullptr && plan.act == internal::next_run::action::mark;
      execute_with_retries(
        {is_needed ? internal::release_with_history_mark(
           tok, exit, plan.note,
           ledger_for_mark(*record, {{}, exit, {}, reason}, plan, got))
                   : internal::undo(tok, exit)},
        {.limit = std::min(how_.ttl, internal::longest_release_wait)},
        [this, tok, note = plan.note](auto& outcomes) mutable {
          --writing_;
          auto is_written = outcomes.front().ok();
          auto& standing = note.standing;
          if (note.ending == run_ending::gave_up && standing
              && (is_written || outcomes.front().code == ec::unknown_outcome)) {
            if (standing->is_quarantined)
              note.ending = run_ending::quarantined;
            how_.observer->on_event(
              {.kind = event_kind::slot_gave_up,
               .tok = tok,
               .result = {.code = ec::work_failed, .detail = note.detail},
               .note = &note});
          }
          end_history_mark(tok.work_id(), is_written);
          tick();
          read_next();
        });
    });
}

void planner::end_history_mark(const std::string& id, bool at_once) {
  constexpr store_time long_past{};
  if (is_at(id, plan_stage::marking))
    wait(id, at_once ? std::optional{long_past} : std::nullopt, true);
}

void planner::repeat_calls() {
  if (io_.now() >= repeat_at_) {
    repeat_at_ = not_planned;
    for (auto& repeat : std::exchange(repeats_, {}))
      repeat();
  }
  io_.wake_at(repeat_at_);
}

} // namespace leasehold::fleet
