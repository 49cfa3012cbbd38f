// SPDX-License-Identifier: Apache-2.0
//
// An operator's call to replace a checkpoint without a run.
#include "leasehold/fleet/records.hpp"
#include "leasehold/fleet_actor/session.hpp"
#include "leasehold/protocol/run_end.hpp"
#include "leasehold/unit/past.hpp"

namespace leasehold::fleet {

namespace {

[[noreturn]] void refuse_as_changed(const correction_request& request) {
  throw blocking::failure{ec::fenced, ec::none,
                          internal::printable(request.work_id)
                            + " is no longer released with token "
                            + std::to_string(request.number)
                            + ", so nothing was changed; look at it again"};
}

correction_report replace_state(session steps,
                                const correction_request& request) {
  auto record = steps.read_past(request.work_id);
  if (!record || record->number != request.number
      || record->exit == exit_mode::none)
    refuse_as_changed(request);
  auto now = steps.now();
  run_note note{.ending = run_ending::corrected,
                .by = name_or_operator(request.by),
                .reason = request.reason};
  auto lease = steps.borrow(*record, note.by);
  if (!lease)
    refuse_as_changed(request);
  record->state_bytes = request.state.size();
  auto past = internal::past_of(*record, now);
  // Compare with the old checkpoint now, or the new one would count as progress
  // that the last run has made.
  note_progress(past.standing, internal::state_digest(lease->found.state));
  if (past.standing != internal::standing{})
    note.standing = to_public(past.standing);
  note.due_us = internal::to_us(past.due_of_state());
  auto got = steps.apply(
    backend::operation::checkpoint(lease->tok, writer_ttl, request.state));
  if (!got.ok() && got.code != ec::unknown_outcome)
    steps.apply(internal::undo(lease->tok, lease->found.exit));
  else
    steps.warn_on_failure("the checkpoint may be stored: see checkpoint get");
  steps.or_throw(got);
  steps.write_history_mark(*lease, note);
  return {lease->tok.number(), note.due_us,
          past.last && past.last->note.is_afresh && !past.unfinished_since};
}

} // namespace

blocking::result<correction_report>
correct_checkpoint(backend::store& store, const correction_request& request) {
  return attempt([&] {
    check_work_id(request.work_id);
    check_text("name", request.by);
    check_text("reason", request.reason);
    return replace_state({store, {}}, request);
  });
}

} // namespace leasehold::fleet
