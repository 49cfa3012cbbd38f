// SPDX-License-Identifier: Apache-2.0
#include "leasehold/unit/removal.hpp"

#include "leasehold/unit/past.hpp"

#include <utility>

namespace leasehold::internal {

namespace {

/// The ttl of a grant that is left to lapse.
constexpr duration lapsing_ttl = std::chrono::seconds{1};

bool is_entry_of_pool(const history_entry& x) {
  return !x.note.pool.empty() || x.note.list != 0 || x.note.attempt != 0
         || x.rerun || x.next;
}

bool ends_in_lapse(const backend::row& record) {
  return record.details.reason == release_reason::unused
           ? record.previous_exit == exit_mode::expired
           : record.exit == exit_mode::none;
}

} // namespace

list_status list_status_of(std::span<const history_entry> entries) {
  auto has_run = false;
  for (const auto& x : entries) {
    if (x.note.is_removed || is_entry_of_pool(x))
      return {
        is_entry_of_pool(x), x.note.is_removed, x.note.is_removed && has_run,
        x.note.pool,         x.holder_id,       x.note.list};
    has_run = has_run || !(x.is_mark() || x.note.is_lock);
  }
  return {};
}

list_status list_status_of(const backend::row& record, store_time now) {
  return list_status_of(history_of(record, now));
}

bool list_status_needs_update(const backend::row& record, store_time now,
                              bool is_removed) {
  auto entries = history_of(record, now);
  if (!record.history || entries.empty() || record.exit == exit_mode::retired)
    return false;
  auto x = list_status_of(entries);
  return is_removed ? !x.is_removed || x.has_later_run : x.is_removed;
}

backend::operation acquire_listed(const backend::row& record,
                                  const std::string& holder_id, duration ttl) {
  // Only a run can leave an entry and lapse again: see `end_grant`.
  return backend::operation::acquire(
    record.work_id, holder_id, ends_in_lapse(record) ? lapsing_ttl : ttl, 0,
    {.skips_retired = true,
     .may_defer_state = true,
     .is_run = ends_in_lapse(record)});
}

bool is_unchanged(const backend::row& record, const backend::outcome& grant) {
  // A store that a user has written may not report `free_since_us`. In that
  // case, compare the exit mode that the grant found with the listed one.
  return grant.free_since_us != 0
           ? grant.free_since_us == record.expires_us
           : grant.previous.exit != exit_mode::none
               && (grant.previous.exit == exit_mode::expired)
                    == ends_in_lapse(record);
}

backend::operation end_grant(const backend::row& record,
                             const std::string& holder_id,
                             const backend::outcome& grant,
                             std::optional<run_note> mark) {
  auto tok = token_access::make(record.work_id, holder_id, grant.number, 0);
  auto found = grant.previous.exit;
  if (found == exit_mode::none)
    return backend::operation::forget(tok);
  if (!mark)
    return backend::operation::release(
      tok, is_declarable(found) ? found : exit_mode::abandoned,
      {.reason = release_reason::unused});
  // The new history entry gets the ending `scheduled`, which counts as no run.
  mark->ending = run_ending::scheduled;
  auto now = to_time(grant.now_us);
  if (auto past = past_of(record, now); past.standing != standing{})
    mark->standing = to_public(past.standing);
  // A release cannot store the exit mode `expired`. So for a lease that had
  // expired, only write the history entry, and let the lease expire again.
  return found == exit_mode::expired
           ? backend::operation::annotate(tok, encode_note(*mark))
           : release_with_history_mark(tok, found, *mark,
                                       ledger_of(record, grant.previous, now));
}

} // namespace leasehold::internal
