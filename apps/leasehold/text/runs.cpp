// SPDX-License-Identifier: Apache-2.0
#include "leasehold/text/runs.hpp"

#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/schedule/due_text.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/support/text.hpp"
#include "leasehold/text/escape.hpp"
#include "leasehold/text/fleet.hpp"
#include "leasehold/text/quantity.hpp"
#include "leasehold/text/remedy.hpp"
#include "leasehold/text/warnings.hpp"
#include "leasehold/unit/lateness.hpp"
#include "leasehold/unit/reporter.hpp"

#include <algorithm>
#include <array>
#include <ctime>

namespace leasehold::app {

using fleet::unit_condition;

namespace {

std::string time_span(std::int64_t from_us, std::int64_t to_us) {
  return internal::approximate(
    duration{std::max<std::int64_t>(to_us - from_us, 0)});
}

/// Whether a due time from the note `x` stands for a date, which is the same in
/// every zone. Without a schedule, midnight in UTC does.
bool is_date_in(const run_note& x, std::int64_t time_us) {
  return internal::is_midnight(time_us) && x.next_us == 0
         && (!x.standing || x.standing->owed_us == 0);
}

/// Formats a due time from the note `x` as `local_time` does, or as a date.
std::string night_text(const run_note& x, std::int64_t time_us,
                       const char* format = "%Y-%m-%d %H:%M") {
  return is_date_in(x, time_us) ? internal::rfc3339(time_us).substr(0, 10)
                                : local_time(time_us, format);
}

std::string failing_text(const fleet::unit_report& x, const fleet::view& all) {
  auto now_us = all.now_us;
  const auto* run = trouble_run(x);
  auto text = run == nullptr ? "it has failed" : run_text(*run, now_us);
  if (x.standing.failures > 1 && x.condition == unit_condition::failing)
    text += formatted("; {} times in a row", x.standing.failures);
  if (auto next_us = std::max(x.retry_us, x.due_us);
      next_us > now_us + 1'000'000 && has_running_pool(x, all))
    text += "; next run in " + time_span(now_us, next_us);
  if (x.holds_back_times)
    text += "; later times wait until this one succeeds or is cancelled";
  return text;
}

/// Names the times that nobody ran; empty if there are none. One that was given
/// up counts as the first of `skipped`, but has had a run.
std::string skipped_text(const run_note& x) {
  const auto* at_least = x.skipped >= 100 ? "at least " : "";
  if (x.given_up_us != 0)
    return x.skipped <= 1 ? ""
           : x.skipped == 2
             ? "the run after it"
             : formatted("{}{} runs after it", at_least, x.skipped - 1);
  if (x.skipped == 0)
    return {};
  auto first = night_text(x, x.skipped_us);
  if (x.skipped > 1)
    return formatted("{}{} runs due since {}", at_least, x.skipped, first);
  return (is_date_in(x, x.skipped_us) ? "the run for " : "the run due at ")
         + first;
}

/// What a run or a mark has left of earlier due times.
std::vector<std::string> earlier_times_of(const run_record& x) {
  const auto& note = x.note;
  std::vector<std::string> parts;
  auto discarded_us = internal::is_mark(x.ending) ? 0 : note.discarded_us;
  auto is_one_run = discarded_us == note.given_up_us;
  if (discarded_us != 0)
    parts.push_back("discarded the checkpoint of "
                    + night_text(note, discarded_us)
                    + (is_one_run ? ", and gave up that run" : ""));
  if (note.given_up_us != 0 && !is_one_run)
    parts.push_back("gave up the unfinished run for "
                    + night_text(note, note.given_up_us));
  // Only the run of a pool does the work of the times before it.
  auto stands_for = note.next_us != 0 && x.ending != run_ending::skipped;
  if (auto text = skipped_text(note); !text.empty())
    parts.push_back((stands_for ? "also stands for " : "skipped ") + text);
  return parts;
}

std::string uncovered_text(const fleet::unit_report& x, std::int64_t now_us) {
  if (x.runs.empty())
    return "nobody works on it, and nobody ever has";
  return "nobody works on it; its last run " + run_text(x.runs.front(), now_us);
}

std::string overdue_stop_text(const fleet::unit_report& x) {
  return "its stop is overdue: the work on " + x.holder_id
         + " has outlasted its grace period, and keeps the lease until it or "
           "its process ends";
}

std::string late_text(const fleet::unit_report& x, const fleet::view& all) {
  auto now_us = all.now_us;
  if (x.is_stuck())
    return overdue_stop_text(x);
  if (x.is_misdated)
    return "its record is dated "
           + time_ago(
             std::max(x.record ? x.record->updated_us : 0, x.success_us()),
             now_us)
           + ", so the store's clock was ahead or is behind";
  if (x.longest_run != duration::zero())
    return "seems to hang; it has been running for over an hour, and over ten "
           "times as long as its longest whole run, which took "
           + internal::approximate(x.longest_run);
  if (auto run
      = std::ranges::find(x.runs, run_ending::skipped, &run_record::ending);
      x.has_skipped && run != x.runs.end())
    return why_text(*run);
  auto is_running = !x.runs.empty() && x.runs.front().ended_us == 0;
  auto success = std::ranges::find_if(x.runs, is_success, &run_record::ending);
  auto night = success == x.runs.end() ? "" : due_time_text(*success);
  auto wait = wait_of(all, x.pool);
  return formatted("was due {}, and {}; {}{}", time_ago(x.due_us, now_us),
                   is_running       ? "is still running"
                   : !wait.empty()  ? wait
                   : x.awaits_place ? "waits for a place in its semaphore"
                                    : "nobody works on it",
                   x.success_us() == 0 ? "it has never succeeded"
                                       : "its last success was "
                                           + time_ago(x.success_us(), now_us),
                   night.empty() ? "" : ", for " + night);
}

std::string exit_code_text(const run_note& x) {
  return x.exit_code     ? std::to_string(*x.exit_code)
         : x.signal != 0 ? "signal " + std::to_string(x.signal)
                         : "-";
}

std::string operator_text(const run_note& x) {
  return x.by.empty()
           ? x.reason
           : "by " + x.by + (x.reason.empty() ? "" : ": ") + x.reason;
}

std::string ending_reason(const run_record& x) {
  auto& note = x.note;
  auto or_else = [](const std::string& text, const char* otherwise) {
    return text.empty() ? std::string{otherwise} : text;
  };
  switch (x.ending) {
    case run_ending::running:
      return {};
    case run_ending::failed:
      return or_else(note.detail, "it was released unfinished");
    case run_ending::crashed:
      return "its holder was last heard of at "
             + local_time(x.seen_us, "%H:%M:%S");
    case run_ending::lost:
      return or_else(note.detail, "its holder was too late to renew it");
    case run_ending::removed:
      if (note.by.empty())
        return "it was no longer on the list of its pool";
      [[fallthrough]];
    case run_ending::broken:
    case run_ending::cancelled:
      return operator_text(note);
    case run_ending::reset:
      return operator_text(note)
             + (note.detail.empty() ? "" : "; " + note.detail);
    case run_ending::corrected:
      return "the checkpoint was replaced by " + note.by
             + (note.reason.empty() ? "" : ": " + note.reason)
             + (note.detail.empty() ? "" : "; " + note.detail);
    case run_ending::handed_over:
    case run_ending::paused:
      return note.reason;
    case run_ending::stopped:
      return or_else(note.reason, "its holder was asked to stop");
    default:
      return note.detail;
  }
}

std::string last_run_remark(const fleet::unit_report& x) {
  if (x.runs.empty())
    return {};
  auto& last = x.runs.front();
  if (last.ending == run_ending::cancelled)
    return "; its last run was cancelled " + why_text(last);
  // A warning says more of a time that was dropped.
  return last.note.skipped == 0 || !x.dropped_us.empty()
           ? ""
           : "; its last run " + why_text(last);
}

/// Whether nothing says when the unit is due, so that its `due_us` is only the
/// end of its `--late-after`.
bool has_only_a_limit(const fleet::unit_report& x) {
  auto run = std::ranges::find_if(x.runs, [](auto& each) {
    return (each.note.late_after + each.note.period).count() != 0;
  });
  return x.pool.empty() && x.standing.owed_us == 0 && run != x.runs.end()
         && run->note.next_us == 0
         && (run->note.period + run->note.rerun).count() == 0;
}

std::string text_by_condition(const fleet::unit_report& x,
                              const fleet::view& all) {
  auto now_us = all.now_us;
  switch (x.condition) {
    case unit_condition::quarantined:
      for (auto& run : x.runs)
        if (run.ending == run_ending::quarantined
            || run.ending == run_ending::gave_up)
          return why_text(run);
      [[fallthrough]];
    case unit_condition::failed:
    case unit_condition::failing:
      return failing_text(x, all);
    case unit_condition::uncovered:
      return uncovered_text(x, now_us);
    case unit_condition::late:
      return late_text(x, all);
    case unit_condition::idle:
      if (auto wait = wait_of(all, x.pool); !wait.empty() && x.due_us <= now_us)
        return wait;
      if (x.awaits_place)
        return "waits for a place in its semaphore";
      if (x.due_us <= now_us)
        return x.runs.empty() ? "has not run yet" : "";
      return (has_only_a_limit(x) ? "must succeed again within " : "due in ")
             + time_span(now_us, x.due_us) + last_run_remark(x);
    case unit_condition::retired:
      return {};
    default:
      return wish_note(all, x.work_id);
  }
}

} // namespace

std::string time_ago(std::int64_t when_us, std::int64_t now_us) {
  if (when_us > now_us + internal::least_lateness.count())
    return time_span(now_us, when_us) + " in the future";
  return when_us == 0 ? "-" : time_span(when_us, now_us) + " ago";
}

std::string local_time(std::int64_t when_us, const char* format) {
  std::time_t seconds = when_us / 1'000'000;
  std::tm parts{};
  std::array<char, 64> text{};
  if (when_us == 0 || ::localtime_r(&seconds, &parts) == nullptr)
    return "-";
  return {text.data(), std::strftime(text.data(), text.size(), format, &parts)};
}

duration length_of(const run_record& x, std::int64_t now_us) {
  return duration{std::max<std::int64_t>(
    (x.ended_us != 0 ? x.ended_us : now_us) - x.began_us, 0)};
}

std::string ending_text(run_ending x) {
  return internal::replace_all(to_string(x), "_", " ");
}

tone tone_of(run_ending x) {
  return is_failure(x) || x == run_ending::gave_up   ? tone::bad
         : x == run_ending::skipped                  ? tone::attention
         : is_success(x) || x == run_ending::running ? tone::good
                                                     : tone::quiet;
}

tone tone_of(unit_condition x) {
  return x <= unit_condition::uncovered ? tone::bad
         : x <= unit_condition::paused  ? tone::attention
         : x == unit_condition::running ? tone::good
                                        : tone::quiet;
}

cell marked_cell(std::string text, tone color, const canvas& on) {
  if (!on.is_terminal)
    return {std::move(text), color};
  return {formatted("{} {}", on.symbol(color), text), color};
}

std::string why_text(const run_record& x) {
  auto reason = ending_reason(x);
  auto earlier = internal::join(earlier_times_of(x), "; ");
  if (reason.empty() || earlier.empty())
    return reason + earlier;
  return x.ending == run_ending::skipped ? earlier + ": " + reason
                                         : reason + "; " + earlier;
}

std::string quoted_lines(const std::string& output) {
  std::string result;
  for (auto& line : internal::split(output, '\n'))
    result.append(result.empty() ? "  | " : "\n  | ").append(on_one_line(line));
  return result;
}

std::string run_text(const run_record& x, std::int64_t now_us) {
  // A run has no times if it comes from a table of plain locks.
  if (x.began_us == 0)
    return ending_text(x.ending) + " on " + x.holder_id;
  constexpr duration week = std::chrono::hours{6 * 24};
  auto when_us = x.ended_us != 0 ? x.ended_us : x.began_us;
  auto is_verb = x.ending == run_ending::failed || is_success(x.ending)
                 || x.ending == run_ending::crashed
                 || x.ending == run_ending::gave_up;
  auto text = formatted(
    "{}{} {} ({}) on {}", is_verb || x.ended_us == 0 ? "" : "was ",
    x.ended_us == 0 ? "began" : ending_text(x.ending),
    time_ago(when_us, now_us),
    local_time(when_us,
               now_us - when_us < week.count() ? "%a %H:%M" : "%Y-%m-%d"),
    x.holder_id);
  auto why = why_text(x);
  return why.empty() ? text : text + ": " + why;
}

std::optional<unsigned> percent_of(const run_progress& x) {
  if (x.total == 0)
    return std::nullopt;
  // Show 100% only when all is done, and never because of rounding.
  return x.done >= x.total
           ? 100u
           : std::min(static_cast<unsigned>(100 * static_cast<double>(x.done)
                                            / static_cast<double>(x.total)),
                      99u);
}

std::string progress_text(const std::optional<run_progress>& x) {
  if (!x)
    return {};
  if (auto percent = percent_of(*x))
    return formatted("{}/{} ({}%)", x->done, x->total, *percent);
  return std::to_string(x->done);
}

const run_record* trouble_run(const fleet::unit_report& x) {
  auto run = std::ranges::find_if(x.runs, [](auto& each) {
    return each.ending == run_ending::failed
           || each.ending == run_ending::crashed
           || each.ending == run_ending::quarantined
           || each.ending == run_ending::gave_up;
  });
  return x.condition > unit_condition::failing || run == x.runs.end() ? nullptr
                                                                      : &*run;
}

std::string due_time_text(const run_record& x) {
  return x.note.due_us == 0
           ? ""
           : night_text(x.note, x.note.due_us, "%a %Y-%m-%d %H:%M %Z");
}

const run_record* past_failure(const fleet::unit_report& x,
                               std::int64_t now_us) {
  constexpr duration memory = std::chrono::hours{7 * 24};
  auto* run = x.last_failure();
  if (run == nullptr || x.condition <= unit_condition::failing
      || (x.condition == unit_condition::uncovered && run == &x.runs.front()))
    return nullptr;
  return now_us - run->ended_us < memory.count() ? run : nullptr;
}

std::string brief_text(const fleet::unit_report& x, const fleet::view& all) {
  auto run = std::ranges::find(x.runs, run_ending::failed, &run_record::ending);
  if ((x.condition == unit_condition::failing
       || x.condition == unit_condition::failed)
      && run != x.runs.end())
    return why_text(*run);
  if (x.condition == unit_condition::late && x.is_stuck())
    return "its stop is overdue";
  if (x.has_warning() && x.condition > unit_condition::paused)
    return brief_warning(x);
  if (x.condition == unit_condition::late && !x.has_skipped && !x.is_misdated
      && x.longest_run == duration::zero())
    return "due " + time_ago(x.due_us, all.now_us);
  auto* pause = pause_of(all, x.work_id);
  if (x.condition == unit_condition::paused && pause != nullptr
      && !pause->reason.empty())
    return pause->reason;
  return condition_text(x, all);
}

std::string condition_text(const fleet::unit_report& x,
                           const fleet::view& all) {
  if (x.is_removed)
    return "was taken off its list";
  auto text = text_by_condition(x, all);
  if (x.is_stuck() && x.condition < unit_condition::late)
    text += "; " + overdue_stop_text(x);
  else if (x.is_unlisted && internal::is_trouble(x.condition) && !x.is_stuck())
    text += "; no running member of pool " + internal::printable(x.pool)
            + " lists it, so start one, or run: " + remedy_of(x, all);
  return text;
}

std::string runs_table(const std::vector<unit_run>& all, std::int64_t now_us,
                       bool with_work, bool with_header, const canvas& on) {
  auto has_due = std::ranges::any_of(
    all, [](const unit_run& x) { return x.run.note.due_us != 0; });
  auto has_attempt = std::ranges::any_of(
    all, [](const unit_run& x) { return x.run.note.attempt != 0; });
  std::vector<std::vector<cell>> lines;
  if (with_header)
    lines.push_back({{with_work ? "WORK" : ""},
                     {"BEGAN " + local_time(now_us, "(%Z)")},
                     {"TOOK"},
                     {"ENDING"},
                     {"HOLDER"},
                     {"TOKEN"},
                     {"EXIT"},
                     {"STATE SIZE"},
                     {has_due ? "DUE" : ""},
                     {has_attempt ? "ATTEMPT" : ""},
                     {"WHY"}});
  for (auto& [work_id, x] : all) {
    auto why = x.ending == run_ending::running ? progress_text(x.note.progress)
                                               : why_text(x);
    lines.push_back(
      {{with_work ? shown_id(work_id) : ""},
       {local_time(x.began_us,
                   on.width > 0 ? "%m-%d %H:%M:%S" : "%Y-%m-%d %H:%M:%S")},
       {x.began_us == 0 ? "-" : internal::approximate(length_of(x, now_us))},
       marked_cell(to_string(x.ending), tone_of(x.ending), on),
       {shown_id(x.holder_id)},
       {std::to_string(x.number)},
       {exit_code_text(x.note)},
       {x.state_bytes == 0 ? "-" : short_size(x.state_bytes)},
       {has_due ? night_text(x.note, x.note.due_us,
                             on.width > 0 ? "%m-%d %H:%M" : "%Y-%m-%d %H:%M")
                : ""},
       {x.note.attempt != 0 ? std::to_string(x.note.attempt)
        : has_attempt       ? "-"
                            : ""},
       why.empty() ? cell{"-"} : cell{on_one_line(why), tone::quiet}});
  }
  return to_table(
    lines, {7, 5, 6}, {}, on,
    {.below = 10, .last = {2, 9}, .name = 0, .last_elastic = {4}});
}

void write_times(document_writer& out, const run_record* x,
                 std::int64_t now_us) {
  auto is_known = x != nullptr && x->began_us != 0;
  out.time_or_null("began_at", is_known ? x->began_us : 0);
  out.time_or_null("ended_at", is_known ? x->ended_us : 0);
  if (is_known)
    out.seconds("duration_seconds", length_of(*x, now_us).count());
  else
    out.null("duration_seconds");
}

void write_fields(document_writer& out, const std::string& work_id,
                  const run_record& x, std::int64_t now_us) {
  out.text("work_id", work_id);
  out.text("holder_id", x.holder_id);
  out.number("token", x.number);
  write_times(out, &x, now_us);
  out.time_or_null("last_seen_at", x.seen_us);
  out.text("ending", to_string(x.ending));
  out.text_or_null("why", why_text(x));
  out.number("exit_code", x.note.exit_code.value_or(0),
             x.note.exit_code.has_value());
  out.number("signal", x.note.signal, x.note.signal != 0);
  out.number("state_bytes", x.state_bytes, x.state_bytes != 0);
  out.time_or_null("due_at", x.note.due_us);
  out.number("attempt", x.note.attempt, x.note.attempt != 0);
  out.number("skipped", x.note.skipped);
  out.time_or_null("skipped_since", x.note.skipped_us);
  out.time_or_null("given_up", x.note.given_up_us);
  out.time_or_null("discarded", x.note.discarded_us);
  out.text_or_null("stderr", x.note.output);
  write_progress(out, x.note.progress);
}

void write_progress(document_writer& out,
                    const std::optional<run_progress>& x) {
  if (!x)
    return out.null("progress");
  out.begin_object("progress");
  out.number("done", x->done);
  out.number("total", x->total, x->total != 0);
  out.end();
}

} // namespace leasehold::app
