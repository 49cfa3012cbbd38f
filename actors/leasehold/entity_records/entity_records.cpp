// SPDX-License-Identifier: Apache-2.0
#include "leasehold/entity_records/entity_records.hpp"

#include "leasehold/fleet/key_values.hpp"

#include <algorithm>

namespace leasehold::fleet {

namespace {

template <class F>
void each_key(trouble_report& x, F&& f) {
  f("work", x.work_id);
  f("token", x.number);
  f("problem", x.problem);
}

} // namespace

std::string encode(const alarm_record& x) {
  key_value_writer out;
  for (auto at_us : x.times)
    out("at", at_us);
  if (x.failures != 0) {
    out("failures", x.failures);
    out("due", x.due_us);
    out("error", x.error);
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
  for (key_value_reader in{*state}; in.next();) {
    std::int64_t at_us = 0;
    in("at", at_us);
    if (at_us != 0)
      x.times.push_back(std::min(at_us, latest_alarm_us));
    in("failures", x.failures);
    in("due", x.due_us);
    in("error", x.error);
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

std::string encode(trouble_report x) {
  key_value_writer out;
  each_key(x, out);
  return out.text;
}

trouble_report decode_trouble_report(std::string_view state) {
  trouble_report x;
  for (key_value_reader in{state}; in.next();)
    each_key(x, in);
  return x;
}

} // namespace leasehold::fleet
