// SPDX-License-Identifier: Apache-2.0
#include "leasehold/text/fleet.hpp"

#include "leasehold/identifier.hpp"
#include "leasehold/text/document.hpp"
#include "leasehold/text/escape.hpp"
#include "leasehold/text/records.hpp"
#include "leasehold/text/runs.hpp"

#include <fmt/format.h>

namespace leasehold::app {

using fleet::wish_kind;
using nlohmann::ordered_json;

std::string prefix_text(std::string_view prefix) {
  return prefix.empty() ? "all work"
                        : "work that starts with " + printable(prefix);
}

std::string wish_text(const fleet::wish& x) {
  auto what = x.kind == wish_kind::pause   ? prefix_text(x.subject)
              : x.kind == wish_kind::drain ? "holder " + printable(x.subject)
              : x.units.size() == 1
                ? printable(x.units.begin()->first)
                : fmt::format("a group of {} units", x.units.size());
  return fmt::format("{} is {}", what, describe(x));
}

std::string wish_summary(const fleet::wish& x, std::int64_t now_us) {
  auto text = x.kind == wish_kind::pause   ? x.subject + '*'
              : x.kind == wish_kind::drain ? x.subject
              : x.units.size() == 1        ? x.units.begin()->first
                                    : fmt::format("{} units", x.units.size());
  if (!x.reason.empty())
    text += ": " + x.reason;
  text += fmt::format(" (by {}, {}", x.by, time_ago(x.since_us, now_us));
  if (x.until_us != 0 && x.kind != wish_kind::handover)
    text += ", for another " + approximate(duration{x.until_us - now_us});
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
  auto text
    = fmt::format("{} by {}", x == paused ? "paused" : "handover", x->by);
  if (x == paused && x->until_us != 0)
    text += " for another " + approximate(duration{x->until_us - all.now_us});
  return on_one_line(x->reason.empty() ? text : text + ": " + x->reason);
}

ordered_json to_json(const fleet::wish& x) {
  ordered_json result;
  result["kind"] = to_string(x.kind);
  result["subject"] = subject_of(x);
  result["by"] = x.by;
  result["reason"] = text_or_null(x.reason);
  result["since"] = rfc3339(x.since_us);
  result["until"] = time_or_null(x.until_us);
  result["stop"] = x.stop || x.kind == wish_kind::handover;
  result["text"] = wish_text(x);
  return result;
}

ordered_json to_json(const std::vector<fleet::wish>& all) {
  auto result = ordered_json::array();
  for (auto& x : all)
    result.push_back(to_json(x));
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
    item["started_at"] = rfc3339(x.started_us);
  }
  return result;
}

ordered_json to_json(const fleet::unit_report& x, const fleet::view& all) {
  auto or_null = [](const fleet::wish* found) {
    return found == nullptr ? ordered_json(nullptr) : to_json(*found);
  };
  auto result = to_json(x.record.value_or(backend::row{}), all.now_us);
  auto* last = x.runs.empty() ? nullptr : &x.runs.front();
  add_times(result, last, all.now_us);
  result["pause"] = or_null(pause_of(all, x.work_id));
  result["handover"] = or_null(handover_of(all, x.work_id));
  result["condition"] = to_string(x.condition);
  result["due_at"] = time_or_null(x.due_us);
  result["late"] = x.is_late;
  result["progress"] = to_json(x.progress);
  result["last_run"] = last == nullptr ? ordered_json(nullptr)
                                       : to_json(x.work_id, *last, all.now_us);
  return result;
}

} // namespace leasehold::app
