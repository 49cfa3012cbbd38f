// SPDX-License-Identifier: Apache-2.0
#include "leasehold/fleet/standing.hpp"

#include "leasehold/fleet/records.hpp"
#include "leasehold/support/digest.hpp"

#include <algorithm>

namespace leasehold::fleet {

namespace {

/// An outage is not the fault of the unit, and a lease that was abandoned
/// without a note was given up on purpose.
bool counts_as_failure(const run_record& run) {
  return is_failure(run.ending) && run.ending != run_ending::lost
         && (run.ending != run_ending::failed || run.note != run_note{});
}

/// Single runs and earlier versions write no standing, and a crash leaves that
/// of the start. So the end of each run is applied to the last standing.
void count_run(unit_past& past, const run_record& run) {
  auto& x = past.standing;
  auto& note = run.note;
  if (!note.standing && note.next_us != 0) {
    if (std::exchange(x.tried_us, note.due_us) != note.due_us)
      x.attempts = 0;
    x.owed_us = note.due_us;
  }
  auto is_open = std::exchange(x.is_open, false) || !note.standing;
  past.failed_us = 0;
  if (is_success(run.ending)) {
    forgive(x);
    if (note.next_us != 0)
      settle(x, note.due_us, note.next_us);
    else if (x.owed_us != 0 && run.began_us >= x.owed_us && note.attempt == 0)
      x.covered_us = run.began_us;
  } else if (run.ending == run_ending::broken || !note.by.empty()) {
    forgive(x);
  } else if (!is_open) {
    past.failed_us = run.updated_us;
  } else if (counts_as_failure(run)) {
    ++x.failures;
    x.attempts += note.attempt != 0 || note.next_us != 0 ? 1u : 0u;
    x.is_triggered = false;
    x.pause = {};
    past.failed_us = run.updated_us;
  }
}

/// Marks keep an exit that a holder has declared.
prior predecessor(const run_record& run, exit_mode kept) {
  auto has_lapsed = run.ended_us > run.seen_us
                    || run.ending == run_ending::crashed
                    || run.ending == run_ending::broken;
  return {std::nullopt, has_lapsed ? exit_mode::expired : kept, run.holder_id,
          run.ending == run_ending::handed_over ? release_reason::handover
          : run.ending == run_ending::paused    ? release_reason::pause
          : run.ending == run_ending::stopped   ? release_reason::stop
                                                : release_reason::none};
}

} // namespace

unit_past past_of(const backend::row& record, std::int64_t now_us) {
  unit_past past;
  auto lines = lines_of(record, now_us);
  std::ranges::reverse(lines);
  auto success_us = record.details.success_began_us;
  for (auto& run : lines) {
    if (run.is_detached || (run.ended_us == 0 && !run.note.standing))
      continue;
    past.lines += run.ended_us != 0 ? 1u : 0u;
    past.seen_us = run.seen_us;
    if (run.note.standing)
      past.standing = *run.note.standing;
    if (run.ending == run_ending::scheduled)
      past.pool = run.note.pool;
    if (!is_mark(run.ending)) {
      count_run(past, run);
      past.found.reset();
      past.last = std::move(run);
    } else if (past.last) {
      past.found = predecessor(*past.last, record.previous_exit);
      if (run.ending == run_ending::reset)
        past.failed_us = 0;
    } else if (success_us == 0 && !record.state_bytes) {
      past.found.emplace();
    }
  }
  return past;
}

bool awaits_first_run(const backend::row& record, std::int64_t now_us) {
  return runs_of(record, now_us).empty() && !lines_of(record, now_us).empty();
}

backend::list_query past_query(std::string_view work_id) {
  auto query = holder_query(work_id);
  query.with_history = true;
  return query;
}

std::uint32_t state_digest(const std::optional<std::string>& state) {
  return state && !state->empty()
           ? static_cast<std::uint32_t>(internal::digest_of(*state)) | 2
           : 1;
}

void note_progress(unit_standing& x, std::uint32_t state) {
  if (auto before = std::exchange(x.state, 0); before != 0 && before != state)
    x.failures = 0;
}

void forgive(unit_standing& x) {
  x.failures = x.attempts = x.state = 0;
  x.has_given_up = x.is_quarantined = x.is_triggered = false;
  x.pause = {};
}

void settle(unit_standing& x, std::int64_t due_us, std::int64_t next_us) {
  x.owed_us = next_us;
  x.attempts = 0;
  auto& all = x.settled;
  // What a clock has run this far ahead to must be done again in its time.
  // But if most was done there, it is more likely behind now.
  auto is_far = [due_us](auto& stretch) {
    return duration{stretch.first - due_us} > std::chrono::days{30};
  };
  duration near{0};
  duration far{0};
  for (auto& stretch : all)
    (is_far(stretch) ? far : near) += duration{stretch.second - stretch.first};
  if (near >= far)
    std::erase_if(all, is_far);
  auto pos = std::ranges::find_if(
    all, [due_us](auto& stretch) { return stretch.second >= due_us; });
  if (pos == all.end() || pos->first > due_us)
    all.insert(pos, {due_us, due_us});
  if (all.size() > x.max_stretches) {
    all[1].first = all[0].first;
    all.erase(all.begin());
  }
}

duration backoff_after(std::uint32_t failures, duration first,
                       const failure_policy& policy) {
  auto most = std::clamp(policy.max_backoff, first, max_duration);
  for (; failures > 1 && first < most; --failures)
    first *= 2;
  return std::min(first, most);
}

bool judge_failure(unit_standing& x, run_note& failure,
                   const failure_policy& policy) {
  auto counted = [](std::uint32_t count, const char* word) {
    return std::to_string(count) + word + (count == 1 ? "" : "s");
  };
  // Between due times, a triggered run has one attempt.
  auto is_extra = failure.standing && failure.standing->is_triggered
                  && failure.due_us < failure.standing->owed_us
                  && x.attempts != 0;
  if (policy.quarantine_after != 0 && x.failures >= policy.quarantine_after
      && !failure.is_unstarted) {
    if (std::exchange(x.is_quarantined, true))
      return false;
    failure.ending = run_ending::quarantined;
    failure.detail += "; " + counted(x.failures, " time") + " in a row";
  } else if (is_extra) {
    x.attempts = 0;
  } else if (policy.attempts != 0 && x.attempts >= policy.attempts) {
    failure.detail += "; gave up after " + counted(x.attempts, " attempt");
    x.attempts = 0;
    if (failure.next_us != 0)
      settle(x, failure.due_us, failure.next_us);
  } else {
    return false;
  }
  x.has_given_up = true;
  x.pause = {};
  return true;
}

backend::operation mark(const token& tok, exit_mode found,
                        const run_note& note) {
  // With a reason it is neither a success nor a failure, in any version.
  auto op = backend::operation::release(
    tok, is_declarable(found) ? found : exit_mode::abandoned);
  op.reason = release_reason::stop;
  op.note = encode_note(note);
  return op;
}

} // namespace leasehold::fleet
