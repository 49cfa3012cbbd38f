// SPDX-License-Identifier: Apache-2.0
#include "leasehold/fleet/completion.hpp"

#include "leasehold/fleet/key_values.hpp"
#include "leasehold/fleet/records.hpp"

#include <algorithm>
#include <map>

namespace leasehold::fleet {

namespace {

/// Each pool of the store reads them with each poll.
constexpr std::size_t most_gaps = 32;

completion decode_completion(std::string_view text) {
  completion x;
  for (key_value_reader in{text}; in.next();) {
    std::int64_t time_us = 0;
    in(in.key, time_us);
    auto time = internal::time_if_set(std::min(time_us, latest_alarm_us));
    if (in.key == "until")
      x.until = time;
    else if (in.key == "horizon")
      x.horizon = time;
    else if (in.key == "gap" && time)
      x.gaps.insert(*time);
    in("over", x.is_over);
  }
  x.trim();
  return x;
}

/// The times that `x` or `y` covers.
completion union_of(const completion& x, const completion& y) {
  completion result{.until = std::max(x.until, y.until),
                    .horizon = std::max(x.horizon, y.horizon),
                    .is_over = x.is_over || y.is_over};
  for (const auto* gaps : {&x.gaps, &y.gaps})
    for (auto time : *gaps)
      if (!x.covers(time) && !y.covers(time))
        result.gaps.insert(time);
  return result;
}

} // namespace

void completion::trim() {
  std::erase_if(gaps, [this](store_time x) { return x <= horizon; });
  while (gaps.size() > most_gaps)
    horizon = gaps.extract(gaps.begin()).value();
}

std::optional<internal::store_time>
followed_pool::needed_for(std::optional<internal::store_time> due) const {
  if (!times || !due)
    return std::nullopt;
  return internal::to_time(times->latest(internal::to_us(*due)));
}

std::string encode(const completion& x) {
  key_value_writer out;
  if (x.until)
    out("until", internal::to_us(x.until));
  if (x.horizon)
    out("horizon", internal::to_us(x.horizon));
  for (auto time : x.gaps)
    out("gap", internal::to_us(time));
  if (x.is_over)
    out("over", x.is_over);
  return out.text;
}

std::string encode(const pool_record& x) {
  key_value_writer out;
  out("pool", x.pool);
  out("schedule", x.schedule);
  return out.text + encode(x.done);
}

std::optional<pool_record> find_pool_record(const backend::listing& records,
                                            std::string_view name) {
  auto id = pool_work_id(name);
  auto pos
    = std::ranges::lower_bound(records.rows, id, {}, &backend::row::work_id);
  if (pos == records.rows.end() || pos->work_id != id)
    return std::nullopt;
  const auto& state = pos->state;
  if (!state)
    return std::nullopt;
  pool_record x{.done = decode_completion(*state)};
  for (key_value_reader in{*state}; in.next();) {
    in("pool", x.pool);
    in("schedule", x.schedule);
  }
  if (x.done.until > internal::to_time(records.now_us) + clock_tolerance)
    x.done = {.is_over = x.done.is_over};
  return x.pool == name ? std::optional{std::move(x)} : std::nullopt;
}

completion completion_of(std::span<const member* const> members) {
  if (members.empty())
    return {};
  completion result{.until = internal::store_time::max(), .is_over = true};
  std::map<std::uint64_t, completion> by_units;
  for (const auto* x : members) {
    auto& known = by_units[x->digest];
    known = union_of(known, decode_completion(x->completion));
    if (auto listed = internal::time_if_set(x->listed_us))
      result.until = std::min(result.until, listed);
  }
  for (const auto& [digest, x] : by_units) {
    if (x.until || !x.is_over)
      result.until = std::min(result.until, x.until);
    result.gaps.insert(x.gaps.begin(), x.gaps.end());
    result.horizon = std::max(result.horizon, x.horizon);
    result.is_over = result.is_over && x.is_over;
  }
  if (result.until == internal::store_time::max())
    result.until.reset();
  result.trim();
  return result;
}

completion advanced(const completion& stored, const completion& found) {
  auto before = stored;
  before.is_over = false;
  auto result = union_of(before, found);
  result.trim();
  return result;
}

} // namespace leasehold::fleet
