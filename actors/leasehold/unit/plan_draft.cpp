// SPDX-License-Identifier: Apache-2.0
#include "leasehold/unit/plan_draft.hpp"

#include "leasehold/unit/done.hpp"

#include <utility>

namespace leasehold::internal {

std::optional<store_time> plan_draft::named_time(bool is_due) const {
  if (facts.named)
    return facts.named;
  auto is_unfinished = standing.is_triggered || standing.counts.attempts != 0;
  auto is_repeated
    = facts.has_trigger && !is_due && !facts.past.has_spent_state;
  if (standing.due.is_named && (is_unfinished || is_repeated))
    return standing.due.tried;
  return std::nullopt;
}

history_entry plan_draft::last_run() const {
  auto last = facts.past.last.value_or(history_entry{});
  if (last.note.detail.empty())
    last.note.detail = "the run of " + printable(last.holder_id) + " "
                       + to_string(last.ending);
  const auto& times = rules.pool.schedule;
  const auto& tried = standing.due.tried;
  if (times && tried && !last.due && owes_tried_time(standing.due)) {
    last.due = tried;
    last.next = next_due(*times, *tried);
  }
  return last;
}

step_result plan_draft::aim_at_named_time(store_time time) {
  due = time;
  set_named_time(standing, time, is_left_undone(facts.past));
  return step_result::go_on;
}

step_result plan_draft::wait(std::optional<store_time> until, bool is_watched) {
  out.until = until;
  // Keep polling after a crash: its holder may yet report that it only lost its
  // lease, and a scheduled run that was given up must then be tried again.
  out.is_watched = is_watched || !standing.counts.crashed_attempts.empty();
  return step_result::decided;
}

step_result plan_draft::refuse(failure why) {
  out.act = next_run::action::refuse;
  out.refusal = std::move(why);
  return step_result::decided;
}

step_result plan_draft::write_mark(run_ending ending, std::string detail) {
  out.act = next_run::action::mark;
  out.note.ending = ending;
  out.note.detail = std::move(detail);
  return step_result::decided;
}

step_result plan_draft::give_up(const history_entry& last) {
  due = last.due;
  next = last.next;
  out.note = last.note;
  out.note.pool = rules.pool.name;
  out.note.skipped = 0;
  out.note.given_up_us = 0;
  return write_mark(run_ending::gave_up, last.note.detail);
}

} // namespace leasehold::internal
