// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend/fleet_mirror.hpp"

#include "leasehold/backend/digests.hpp"
#include "leasehold/support/digest.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::internal {

namespace {

// A row's update time is set before its commit, so each query for changes
// starts this long before the previous list. A change whose commit takes longer
// is missed, and all rows must then be read again.
constexpr std::int64_t commit_allowance_us = 250'000;

constexpr int lists_after_refusal = 600;

bool is_fleet_list(const backend::list_query& x) {
  return (x.prefix == reserved_prefix || x.prefix == wish_prefix)
         && x == backend::list_query{.prefix = x.prefix, .with_state = true};
}

std::int64_t sum_of_rows(const std::vector<backend::row>& rows) {
  std::int64_t sum = 0;
  for (auto& x : rows)
    sum += x.updated_us % digest::modulus + x.expires_us % digest::modulus
           + static_cast<std::int64_t>(x.state ? x.state->size() : 0) + 1;
  return sum;
}

} // namespace

changes changes_in(backend::listing whole, const change_query& query) {
  changes result{std::move(whole)};
  auto& rows = result.recent.rows;
  result.sum = sum_of_rows(rows);
  for (auto& x : rows)
    result.digest += static_cast<std::int64_t>(
      digest_of(std::to_string(x.number).append(x.state.value_or(""))) >> 24);
  std::erase_if(rows, [&](auto& x) { return x.updated_us < query.since_us; });
  if (result.digest == query.digest)
    for (auto& x : rows)
      x.state.reset();
  return result;
}

bool fleet_mirror::copy::apply(changes got) {
  auto has_states = got.digest != digest;
  // If the server's hash of all tokens and states has changed, one of the
  // returned rows must differ from our copy. Otherwise the copy is not trusted:
  // an edit by hand changes a row without updating its time.
  auto is_explained = !has_states || digest < 0;
  auto& rows = whole.rows;
  for (auto& x : got.recent.rows) {
    auto pos
      = std::ranges::lower_bound(rows, x.work_id, {}, &backend::row::work_id);
    if (pos == rows.end() || pos->work_id != x.work_id)
      pos = rows.emplace(pos);
    if (!has_states)
      x.state = std::move(pos->state);
    else if (x.number != pos->number || x.state != pos->state)
      is_explained = true;
    *pos = std::move(x);
  }
  whole.now_us = got.recent.now_us;
  whole.is_replica = got.recent.is_replica;
  digest = got.digest;
  return is_explained && sum_of_rows(rows) == got.sum;
}

backend::listing fleet_mirror::list(
  const backend::list_query& query,
  const std::function<backend::listing()>& read_whole,
  const std::function<changes(const change_query&)>& read_changes) {
  if (!is_fleet_list(query))
    return read_whole();
  auto& own = by_prefix_[query.prefix];
  auto is_refused = false;
  if (plain_lists_ > 0) {
    --plain_lists_;
  } else if (!own.whole.rows.empty()) {
    auto got = read_changes(
      {query.prefix, own.whole.now_us - commit_allowance_us, own.digest});
    if (is_outage(got.recent.code)) {
      // The query for changes may itself be what timed out, so the next list is
      // read in full.
      own = {};
      return std::move(got.recent);
    }
    is_refused = got.recent.code != ec::none;
    if (!is_refused && own.apply(std::move(got)))
      return own.whole;
  }
  auto whole = read_whole();
  if (is_refused && whole.code == ec::none)
    plain_lists_ = lists_after_refusal;
  own = whole.code == ec::none && whole.detail.empty() ? copy{whole} : copy{};
  return whole;
}

} // namespace leasehold::internal
