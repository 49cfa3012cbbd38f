// SPDX-License-Identifier: Apache-2.0
#include "leasehold/run_history.hpp"

#include "leasehold/backend/history_text.hpp"
#include "leasehold/backend/operator_grant.hpp"
#include "leasehold/support/shared_holder.hpp"

#include <algorithm>

namespace leasehold {

namespace {

using internal::stored_entry;

run_ending ending_of(const stored_entry& x, const run_note& note,
                     bool is_held) {
  if (note.ending == run_ending::quarantined
      || (note.ending == run_ending::scheduled && !note.is_removed))
    return note.ending;
  if (is_held)
    return run_ending::running;
  if (note.is_removed)
    return run_ending::removed;
  if (x.exit == internal::broken_exit)
    return run_ending::broken;
  auto mode = internal::exit_mode_from_store(x.exit);
  if (note.ending != run_ending::running)
    return note.ending;
  if (x.exit == internal::lost_exit)
    return run_ending::lost;
  if (mode == exit_mode::expired)
    return run_ending::crashed;
  if (x.reason.empty())
    return mode == exit_mode::finished  ? run_ending::succeeded
           : mode == exit_mode::retired ? run_ending::retired
                                        : run_ending::failed;
  return x.reason == to_string(release_reason::handover)
           ? run_ending::handed_over
         : x.reason == to_string(release_reason::pause) ? run_ending::paused
                                                        : run_ending::stopped;
}

run_record to_record(const stored_entry& x, bool is_held) {
  run_record result;
  result.holder_id = x.holder_id;
  result.number = x.number;
  result.note = internal::decode_note(x.note);
  // A node passes no notes on, and readers may crash before they write one.
  result.note.is_lock |= internal::is_joint_holder(x.holder_id);
  result.ending = ending_of(x, result.note, is_held);
  if (auto grant = internal::operator_in(x.holder_id)) {
    result.holder_id = grant->name;
    // An operator's command took this lease, and no work ran. `is_mark` is true
    // once the command has recorded its action, such as a reset. Otherwise it
    // is still running, or was killed before it changed anything. `runs_of`
    // hides such an entry, which it recognizes by the ending `scheduled` and
    // the empty note.
    if (!internal::is_mark(result.ending)) {
      result.ending = run_ending::scheduled;
      result.note = {};
    }
  }
  result.began_us = x.began_us;
  result.updated_us = x.updated_us;
  result.seen_us = std::max(x.updated_us, x.began_us);
  if (!is_held)
    result.ended_us = std::max(x.expires_us, result.seen_us);
  result.state_bytes = x.state_bytes;
  return result;
}

} // namespace

bool is_success(run_ending x) noexcept {
  return x == run_ending::succeeded || x == run_ending::retired;
}

bool is_failure(run_ending x) noexcept {
  return x == run_ending::failed || x == run_ending::quarantined
         || x == run_ending::crashed || x == run_ending::lost
         || x == run_ending::broken;
}

std::vector<run_record> runs_of(const backend::row& record,
                                std::int64_t now_us) {
  auto result = internal::entries_of(record, now_us);
  std::erase_if(result, [](const run_record& x) {
    return x.ending == run_ending::scheduled && x.note.detail.empty();
  });
  return result;
}

std::vector<run_record> internal::entries_of(const backend::row& record,
                                             std::int64_t now_us) {
  auto is_held = record.exit == exit_mode::none && record.expires_us >= now_us;
  if (!record.history) {
    if (record.details.reason == release_reason::unused)
      return {};
    return {to_record(internal::stored_entry_of(record), is_held)};
  }
  std::vector<run_record> result;
  auto is_failure_next = false;
  for (std::string_view rest = *record.history; !rest.empty();) {
    auto text = rest.substr(0, rest.find('\n', 1));
    rest.remove_prefix(text.size());
    is_failure_next = is_failure_next || text == internal::failure_separator;
    auto entry = internal::parse_entry(text);
    if (!entry
        || (is_failure_next
            && std::ranges::count(result, entry->number, &run_record::number)
                 > 0))
      continue;
    result.push_back(
      to_record(*entry, is_held && entry->number == record.number));
    result.back().is_detached = is_failure_next;
  }
  return result;
}

} // namespace leasehold
