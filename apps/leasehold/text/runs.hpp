// SPDX-License-Identifier: Apache-2.0
//
// How runs and the condition of a unit are shown, to people and to programs.
// The returned sentences contain text that other processes have stored, so
// callers must escape them before printing.
#pragma once

#include "leasehold/fleet/overview.hpp"
#include "leasehold/text/document.hpp"
#include "leasehold/text/table.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace leasehold::app {

/// Formats a time as "3m12s ago" or "2h in the future". The time 0 means
/// unknown, as in a table of plain locks, and gives "-".
std::string time_ago(std::int64_t when_us, std::int64_t now_us);

/// Formats a time in this machine's time zone; `format` is that of strftime.
std::string local_time(std::int64_t when_us,
                       const char* format = "%Y-%m-%d %H:%M:%S");

/// The duration of a run: until its end, or until now if it has not ended.
duration length_of(const run_record& x, std::int64_t now_us);

/// How a run ended, in words such as "handed over".
std::string ending_text(run_ending x);

tone tone_of(run_ending x);

tone tone_of(fleet::unit_condition x);

/// Returns a table cell of this color. On a terminal, the color's symbol
/// precedes the text.
cell marked_cell(std::string text, tone color, const canvas& on);

/// Why a run ended as it did; empty if there is nothing to say.
std::string why_text(const run_record& x);

/// Describes a run, as in "failed 9h ago (Thu 02:00) on node-b: the command
/// exited with 3".
std::string run_text(const run_record& x, std::int64_t now_us);

/// Formats the output of a command for a terminal, with "  | " before each
/// line.
std::string quoted_lines(const std::string& output);

/// Whole percent, if the total is known.
std::optional<unsigned> percent_of(const run_progress& x);

/// "40/5000 (0%)", or "40"; empty without progress.
std::string progress_text(const std::optional<run_progress>& x);

/// The reason for the condition of a unit; empty if it needs none.
std::string condition_text(const fleet::unit_report& x, const fleet::view& all);

/// A short form of `condition_text`, for a narrow column.
std::string brief_text(const fleet::unit_report& x, const fleet::view& all);

/// The run that makes a unit quarantined, failed or failing; else null.
const run_record* trouble_run(const fleet::unit_report& x);

/// The time for which a run was scheduled, such as "Mon 2027-03-01 02:00 CET",
/// in this machine's time zone, or the date that it was for; empty if it has
/// neither.
std::string due_time_text(const run_record& x);

/// The last failure of a unit, if it is at most seven days old and its
/// condition does not show it already; else null.
const run_record* past_failure(const fleet::unit_report& x,
                               std::int64_t now_us);

/// A run, and the work ID to show with it.
struct unit_run {
  std::string work_id;
  run_record run;
};

/// Returns the table that `leasehold history` prints.
std::string runs_table(const std::vector<unit_run>& all, std::int64_t now_us,
                       bool with_work, bool with_header, const canvas& on);

/// Writes `began_at`, `ended_at` and `duration_seconds`; null without a run.
void write_times(document_writer& out, const run_record* x,
                 std::int64_t now_us);

void write_fields(document_writer& out, const std::string& work_id,
                  const run_record& x, std::int64_t now_us);

void write_progress(document_writer& out, const std::optional<run_progress>& x);

} // namespace leasehold::app
