// SPDX-License-Identifier: Apache-2.0
#include "leasehold/text/records.hpp"

#include "leasehold/duration.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/text/document.hpp"
#include "leasehold/text/escape.hpp"
#include "leasehold/text/fleet.hpp"
#include "leasehold/text/output.hpp"
#include "leasehold/text/quantity.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace leasehold::app {

namespace {

std::string ago(std::int64_t when_us, std::int64_t now_us) {
  // Lock tables do not record times.
  if (when_us == 0)
    return "-";
  return approximate(duration{std::max<std::int64_t>(now_us - when_us, 0)})
         + " ago";
}

tone tone_of(std::string_view state) {
  return state == "held"     ? tone::good
         : state == "lapsed" ? tone::bad
                             : tone::quiet;
}

std::vector<cell> to_cells(const backend::row& x, std::int64_t now_us,
                           bool wide, const canvas& on) {
  auto& holder = holder_of(x);
  std::vector<cell> result{
    {shown_id(x.work_id)},
    state_cell(state_of(x, now_us), on),
    {holder.empty() ? "-" : shown_id(holder)},
    {std::to_string(x.number)},
    {left_of(x, now_us)},
    {x.state_bytes ? short_size(*x.state_bytes) : "-"},
    {ago(x.updated_us, now_us)},
    exit_cell(x.exit == exit_mode::none ? x.previous_exit : x.exit, on),
  };
  if (wide) {
    result.push_back({rfc3339(x.acquired_us)});
    result.push_back(
      {x.previous_holder_id.empty() ? "-" : shown_id(x.previous_holder_id)});
  }
  return result;
}

} // namespace

std::string_view state_of(const backend::row& x, std::int64_t now_us) {
  if (x.exit == exit_mode::retired)
    return "retired";
  if (x.exit != exit_mode::none)
    return "free";
  return x.expires_us >= now_us ? "held" : "lapsed";
}

nlohmann::ordered_json to_json(const backend::row& x, std::int64_t now_us) {
  auto held = state_of(x, now_us) == "held";
  nlohmann::ordered_json result;
  result["work_id"] = x.work_id;
  result["state"] = state_of(x, now_us);
  result["holder_id"] = held ? text_or_null(x.holder_id) : nullptr;
  result["last_holder_id"] = x.holder_id;
  result["token"] = x.number;
  result["expires_at"] = rfc3339(x.expires_us);
  result["left_seconds"]
    = static_cast<double>(x.expires_us - now_us) / 1'000'000;
  result["acquired_at"] = rfc3339(x.acquired_us);
  result["updated_at"] = rfc3339(x.updated_us);
  result["exit"] = x.exit == exit_mode::none
                     ? nlohmann::ordered_json(nullptr)
                     : nlohmann::ordered_json(to_string(x.exit));
  result["previous_exit"] = to_string(x.previous_exit);
  result["previous_holder_id"] = text_or_null(x.previous_holder_id);
  result["state_bytes"] = x.state_bytes ? nlohmann::ordered_json(*x.state_bytes)
                                        : nlohmann::ordered_json(nullptr);
  result["contact"] = text_or_null(x.details.contact);
  result["exit_reason"] = to_string(x.details.reason);
  result["last_success_began_at"] = time_or_null(x.details.success_began_us);
  result["last_success_ended_at"] = time_or_null(x.details.success_ended_us);
  return result;
}

std::string left_of(const backend::row& x, std::int64_t now_us) {
  if (x.exit != exit_mode::none)
    return "-";
  return approximate(duration{x.expires_us - now_us});
}

const std::string& holder_of(const backend::row& x) {
  static const std::string nobody;
  return x.exit == exit_mode::none ? x.holder_id : nobody;
}

std::string standing(const backend::row& x, std::int64_t now_us) {
  auto state = state_of(x, now_us);
  auto holder = printable(x.holder_id);
  if (state == "held")
    return fmt::format("held by {} (token {}) for another {}, or longer if it "
                       "is renewed",
                       holder, x.number, left_of(x, now_us));
  if (state == "lapsed")
    return fmt::format("lapsed: last held by {} (token {})", holder, x.number);
  return fmt::format("{}: {} (token {}) released it as {}", state, holder,
                     x.number, to_string(x.exit));
}

cell state_cell(std::string_view state, const canvas& on) {
  auto color = tone_of(state);
  if (!on.is_terminal)
    return {std::string{state}, color};
  return {fmt::format("{} {}", on.symbol(color), state), color};
}

cell exit_cell(exit_mode mode, const canvas& on) {
  auto color = mode == exit_mode::expired ? tone::attention : tone::plain;
  if (!on.is_terminal || color == tone::plain)
    return {to_string(mode), color};
  return {fmt::format("{} {}", to_string(mode), on.symbol(color)), color};
}

void print_records(const globals& flags, const std::vector<backend::row>& rows,
                   std::int64_t now_us, const std::vector<std::string>& when,
                   const fleet::view& all) {
  auto on = canvas_of(flags);
  auto wide = flags.output == "wide";
  // The work ID is neither dropped nor shortened.
  std::vector<std::size_t> minor{5, 6, 3, 7};
  std::vector<std::size_t> elastic{2};
  std::vector<std::vector<cell>> lines(1);
  for (auto* name : {"WORK", "STATE", "HOLDER", "TOKEN", "LEFT", "STATE SIZE",
                     "UPDATED", "LAST EXIT"})
    lines[0].push_back({name});
  if (wide) {
    lines[0].push_back({"ACQUIRED"});
    lines[0].push_back({"PREVIOUS HOLDER"});
    minor = {9, 8, 5, 6, 3, 7};
  }
  for (auto& x : rows)
    lines.push_back(to_cells(x, now_us, wide, on));
  auto note_of = [&all](auto& x) { return wish_note(all, x.work_id); };
  if (std::ranges::any_of(rows, [&](auto& x) { return !note_of(x).empty(); })) {
    elastic.push_back(lines[0].size());
    lines[0].push_back({"NOTE"});
    for (std::size_t i = 0; i < rows.size(); ++i) {
      auto note = note_of(rows[i]);
      lines[i + 1].push_back(note.empty() ? cell{"-"}
                                          : cell{note, tone::attention});
    }
  }
  if (!when.empty()) {
    for (std::size_t i = 0; i < lines.size(); ++i)
      lines[i].insert(lines[i].begin(), cell{i == 0 ? "WHEN" : when[i - 1]});
    for (auto* columns : {&minor, &elastic})
      for (auto& i : *columns)
        ++i;
  }
  if (flags.no_headers)
    lines.erase(lines.begin());
  print(to_table(lines, minor, elastic, on));
}

} // namespace leasehold::app
