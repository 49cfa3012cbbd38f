// SPDX-License-Identifier: Apache-2.0
#include "leasehold/text/fleet.hpp"

#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/text/escape.hpp"
#include "leasehold/text/records.hpp"
#include "leasehold/text/runs.hpp"
#include "leasehold/text/warnings.hpp"

namespace leasehold::app {

using fleet::wish_kind;
using nlohmann::ordered_json;

std::string paused_text(const fleet::wish& x) {
  if (x.is_exact)
    return internal::printable(x.subject);
  return x.subject.empty()
           ? "all work"
           : "work that starts with " + internal::printable(x.subject);
}

std::array<std::int64_t, 3> next_due_times(const fleet::schedule& times,
                                           std::int64_t now_us) {
  std::array<std::int64_t, 3> result{};
  for (auto& due_us : result)
    due_us = now_us = times.next(now_us);
  return result;
}

std::string schedule_text(const std::string& schedule, std::int64_t now_us) {
  auto text = schedule;
  const auto* separator = "; next at ";
  if (auto times = fleet::schedule::from_text(schedule))
    for (auto due_us : next_due_times(*times, now_us))
      text.append(std::exchange(separator, ", "))
        .append(local_time(due_us, "%a %Y-%m-%d %H:%M %Z"));
  return text;
}

std::string schedule_of(const fleet::view& all, const std::string& pool) {
  auto pos = std::ranges::find(all.members, pool, &fleet::member::pool);
  return pool.empty() || pos == all.members.end() ? "" : pos->schedule;
}

std::string wait_of(const fleet::view& all, const std::string& pool) {
  auto pos = std::ranges::find_if(all.members, [&pool](const fleet::member& x) {
    return x.pool == pool && !x.waiting.empty();
  });
  return pool.empty() || pos == all.members.end() ? "" : pos->waiting;
}

std::map<std::string, std::string> schedule_conflicts(const fleet::view& all) {
  std::map<std::string, std::string> result;
  for (auto& x : all.members)
    if (x.schedule_id != 0 && !result.contains(x.pool))
      if (auto text = schedule_conflict(all, x); !text.empty())
        result[x.pool] = std::move(text);
  return result;
}

std::map<std::string, std::string> failing_members(const fleet::view& all) {
  std::map<std::string, std::string> result;
  for (auto& x : all.members) {
    if (x.own_failures == 0)
      continue;
    auto& text = result[x.pool];
    text += formatted(
      "{}member {} of pool {} is failing, and takes work last; "
      "see why with: leasehold history --failed --holder {}",
      text.empty() ? "" : "; ", internal::printable(x.holder_id),
      internal::printable(x.pool), shell_word(as_name(x.holder_id)));
  }
  return result;
}

std::string wish_text(const fleet::wish& x) {
  auto what
    = x.kind == wish_kind::pause   ? paused_text(x)
      : x.kind == wish_kind::drain ? "holder " + internal::printable(x.subject)
      : x.units.size() == 1        ? internal::printable(x.units.begin()->first)
                            : formatted("a group of {} units", x.units.size());
  return formatted("{} is {}", what, describe(x));
}

std::string wish_summary(const fleet::wish& x, std::int64_t now_us) {
  auto text = x.kind == wish_kind::pause   ? x.subject + (x.is_exact ? "" : "*")
              : x.kind == wish_kind::drain ? x.subject
              : x.units.size() == 1        ? x.units.begin()->first
                                    : formatted("{} units", x.units.size());
  if (!x.reason.empty())
    text += ": " + x.reason;
  text += formatted(" (by {}, {}", x.by, time_ago(x.since_us, now_us));
  if (x.until_us != 0 && x.kind != wish_kind::handover)
    text += ", for another "
            + internal::approximate(duration{x.until_us - now_us});
  return text + ')';
}

std::string subject_of(const fleet::wish& x) {
  return x.kind == wish_kind::handover ? "" : x.subject;
}

std::string wish_note(const fleet::view& all, std::string_view work_id) {
  auto* paused = pause_of(all, work_id);
  auto* x = paused != nullptr ? paused : handover_of(all, work_id);
  if (x == nullptr)
    return {};
  auto text = formatted("{} by {}", x == paused ? "paused" : "handover", x->by);
  if (x == paused && x->until_us != 0)
    text += " for another "
            + internal::approximate(duration{x->until_us - all.now_us});
  return on_one_line(x->reason.empty() ? text : text + ": " + x->reason);
}

std::string health_text(const fleet::type_health& x, std::int64_t now_us) {
  std::string text;
  if (x.overdue != 0)
    text = formatted("{} has {}{} overdue {}: that of {} was due {}{}",
                     internal::printable(x.type),
                     x.overdue >= x.most_counted ? "at least " : "", x.overdue,
                     x.overdue == 1 ? "alarm" : "alarms",
                     internal::printable(x.type + ':' + x.example_id),
                     time_ago(x.example_due_us, now_us),
                     x.failing != 0 ? ", and its handler keeps failing" : "");
  if (!x.example_error.empty())
    text += formatted(": {}; once that is mended, run: {}",
                      on_one_line(x.example_error),
                      unit_command("trigger --prefix", x.type + ':'));
  if (x.troubled != 0)
    text += formatted("{}requests to {}{} fail: {}", text.empty() ? "" : "; ",
                      x.troubled == 1 ? ""
                                      : formatted("{} shards of ", x.troubled),
                      internal::printable(x.type), on_one_line(x.trouble));
  return text;
}

std::string activity_text(const fleet::unit_report& x) {
  if (!x.shard)
    return progress_text(x.progress);
  auto rate = x.shard->requests_per_second;
  return formatted("{} active, {:.{}f} requests/s", x.shard->active_entities,
                   rate, rate > 0 && rate < 10 ? 1 : 0);
}

void write_fields(document_writer& out, const fleet::wish& x) {
  out.text("kind", to_string(x.kind));
  out.text("subject", subject_of(x));
  out.text("by", x.by);
  out.text_or_null("reason", x.reason);
  out.time("since", x.since_us);
  out.time_or_null("until", x.until_us);
  out.flag("stop", x.stop || x.kind == wish_kind::handover);
  out.flag("exact", x.is_exact);
  out.text("text", wish_text(x));
}

ordered_json to_json(const std::vector<fleet::wish>& all) {
  auto result = ordered_json::array();
  for (auto& x : all)
    result.push_back(to_object(x));
  return result;
}

ordered_json to_json(const std::vector<fleet::member>& all) {
  auto result = ordered_json::array();
  for (auto& x : all) {
    auto& item = result.emplace_back();
    item["pool"] = x.pool;
    item["holder_id"] = x.holder_id;
    item["contact"] = text_or_null(x.contact);
    item["version"] = x.version;
    item["weight"] = x.weight;
    item["max_held"] = x.max_held;
    item["units"] = x.units;
    item["held"] = x.held;
    item["drained"] = x.drained;
    item["stopping"] = x.stopping;
    item["failing"] = x.own_failures != 0;
    item["schedule"] = text_or_null(x.schedule);
    item["after"] = text_or_null(x.after);
    item["waiting"] = text_or_null(x.waiting);
    item["started_at"] = internal::rfc3339(x.started_us);
    auto& problems = item["problems"] = ordered_json::array();
    for (auto& each : x.problems)
      problems.push_back({{"text", each.text},
                          {"pool", text_or_null(each.pool)},
                          {"work_id", text_or_null(each.work_id)}});
  }
  return result;
}

void write_fields(document_writer& out, const fleet::unit_report& x,
                  const fleet::view& all) {
  auto object_or_null = [&out](std::string_view key, auto* found, auto write) {
    if (found == nullptr)
      return out.null(key);
    out.begin_object(key);
    write(*found);
    out.end();
  };
  auto write_wish = [&out](const fleet::wish& y) { write_fields(out, y); };
  auto* last = x.runs.empty() ? nullptr : &x.runs.front();
  if (x.record)
    write_fields(out, *x.record, last, all.now_us);
  else
    out.text("work_id", x.work_id);
  object_or_null("pause", pause_of(all, x.work_id), write_wish);
  object_or_null("handover", handover_of(all, x.work_id), write_wish);
  out.text("condition", to_string(x.condition));
  out.time_or_null("due_at", x.due_us);
  out.flag("late", x.is_late);
  out.flag("removed", x.is_removed);
  out.number("failures", x.standing.failures);
  out.time_or_null("retry_at", x.retry_us);
  out.text_or_null("warning", warning_text(x, all));
  out.begin_list("dropped");
  for (auto due_us : x.dropped_us)
    out.time({}, due_us);
  out.end();
  write_progress(out, x.progress);
  object_or_null("last_run", last, [&](const run_record& run) {
    write_fields(out, x.work_id, run, all.now_us);
  });
}

} // namespace leasehold::app
