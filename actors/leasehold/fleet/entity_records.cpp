// SPDX-License-Identifier: Apache-2.0
#include "leasehold/fleet/entity_records.hpp"

#include "leasehold/fleet/lines.hpp"

#include <algorithm>
#include <charconv>

namespace leasehold::fleet {

namespace {

constexpr std::size_t marker_time_digits = 18;

// So that the work ID of a marker has room for max_alarm_name_bytes.
constexpr std::uint64_t marker_unique_limit = 1'000'000'000'000'000'000;

std::string type_record(std::string_view type, std::string_view kind) {
  return std::string{entity_prefix}.append(type).append("#").append(kind);
}

template <class F>
void each_key(shard_complaint& x, F&& f) {
  f("work", x.work_id);
  f("token", x.number);
  f("problem", x.problem);
}

} // namespace

std::string alarm_work_id(std::string_view type, std::string_view id) {
  return type_record(type, "alarm:").append(id);
}

std::string encode(const alarm_record& x) {
  line_writer out;
  for (auto at_us : x.times)
    out("at", at_us);
  if (x.failures != 0) {
    out("failures", x.failures);
    out("due", x.due_us);
  }
  if (x.has_begun)
    out("begun", x.has_begun);
  out("final", x.is_final);
  out("marker", x.marker.work_id());
  out("holder", x.marker.holder_id());
  out("token", x.marker.number());
  return out.text;
}

alarm_record decode_alarm(const std::optional<std::string>& state) {
  alarm_record x;
  if (!state)
    return x;
  backend::row marker;
  for (line_reader in{*state}; in.next();) {
    std::int64_t at_us = 0;
    in("at", at_us);
    if (at_us != 0)
      x.times.push_back(std::min(at_us, latest_alarm_us));
    in("failures", x.failures);
    in("due", x.due_us);
    in("final", x.is_final);
    in("begun", x.has_begun);
    in("marker", marker.work_id);
    in("holder", marker.holder_id);
    in("token", marker.number);
  }
  std::ranges::sort(x.times);
  x.due_us = x.failures == 0 ? 0 : std::min(x.due_us, latest_alarm_us);
  if (marker_in(marker.work_id).at_us != 0)
    x.marker = token_of_row(marker);
  return x;
}

std::string marker_prefix(std::string_view type, marker_list list) {
  return type_record(type, list == marker_list::wake ? "wake/" : "retry/");
}

std::string marker_work_id(std::string_view type, const marker_name& x) {
  auto time = std::to_string(std::min(x.at_us, latest_alarm_us));
  return marker_prefix(type, x.list)
    .append(marker_time_digits - time.size(), '0')
    .append(time)
    .append(".")
    .append(std::to_string(x.unique % marker_unique_limit))
    .append(":")
    .append(x.id);
}

marker_name marker_in(std::string_view work_id) noexcept {
  auto colon = work_id.find(':');
  auto mark = work_id.find('#');
  if (colon == work_id.npos || mark > colon
      || !work_id.starts_with(entity_prefix))
    return {};
  auto rest = work_id.substr(mark);
  marker_name x{.id = work_id.substr(colon + 1)};
  if (rest.starts_with("#retry/"))
    x.list = marker_list::retry;
  else if (!rest.starts_with("#wake/"))
    return {};
  auto unique = rest.substr(rest.find('.') + 1);
  std::from_chars(unique.data(), unique.data() + unique.size(), x.unique);
  rest = rest.substr(rest.find('/') + 1, marker_time_digits);
  auto got = std::from_chars(rest.data(), rest.data() + rest.size(), x.at_us);
  auto digits = static_cast<std::size_t>(got.ptr - rest.data());
  return digits == marker_time_digits && x.at_us > 0 ? x : marker_name{};
}

std::string roster_prefix(std::string_view type) {
  return type_record(type, "active/");
}

std::vector<std::string> decode_roster(std::string_view state) {
  std::vector<std::string> ids;
  for (auto end = state.find('\0'); end != state.npos; end = state.find('\0')) {
    ids.emplace_back(state.substr(0, end));
    state.remove_prefix(end + 1);
  }
  return ids;
}

std::string complaint_prefix(std::string_view type) {
  return type_record(type, "trouble/");
}

std::string encode(shard_complaint x) {
  line_writer out;
  each_key(x, out);
  return out.text;
}

shard_complaint decode_complaint(std::string_view state) {
  shard_complaint x;
  for (line_reader in{state}; in.next();)
    each_key(x, in);
  return x;
}

token token_of_row(const backend::row& x) {
  return internal::token_access::make(x.work_id, x.holder_id, x.number, 0);
}

} // namespace leasehold::fleet
