// SPDX-License-Identifier: Apache-2.0
#include "leasehold/waiting/whose_turn.hpp"

#include "leasehold/fleet/options.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/support/shared_holder.hpp"
#include "leasehold/support/text.hpp"

#include <algorithm>

namespace leasehold::internal {

namespace {

/// Waiters with different numbers of places do not go in together, or those
/// with the greater number would never leave room for the others.
std::string suffix_of_waiter(const line_claim& claim) {
  if (claim.places > 1)
    return " (" + std::to_string(claim.places) + " places)";
  return std::string{claim.reads ? shared_suffix : ""};
}

struct queued_waiter {
  /// Records that a store writes together may share a token.
  std::pair<std::int64_t, std::string_view> order;
  /// Null for a record of the callers.
  const backend::row* stranger = nullptr;
};

std::vector<queued_waiter> waiters_in(const line_claim& claim,
                                      const std::vector<token>& own,
                                      std::set<std::string> ignored,
                                      const backend::listing& got,
                                      line_view& out) {
  std::vector<queued_waiter> result;
  for (const auto& x : own)
    if (!x.empty() && ignored.insert(x.work_id()).second)
      result.push_back({{x.number(), x.work_id()}});
  for (const auto& x : got.rows) {
    if (claim.is_nested || !fleet::is_waiter(x) || ignored.contains(x.work_id)
        || fleet::name_of_waiter(x.work_id) != claim.name)
      continue;
    if (fleet::is_held(x, got.now_us)) {
      result.push_back({{x.number, x.work_id}, &x});
      out.left = std::min(out.left, duration{x.expires_us - got.now_us});
    } else {
      out.lapsed.push_back(fleet::token_of_row(x));
    }
  }
  std::ranges::sort(result, {}, &queued_waiter::order);
  return result;
}

/// As many free places as may be taken before `claim.places` are held.
std::vector<std::string> vacant_places(const line_claim& claim,
                                       const std::set<std::string>& settled,
                                       const backend::listing& got,
                                       line_view& out) {
  auto held = held_places(claim, got);
  for (const auto& x : got.rows) {
    if (held.contains(x.work_id))
      out.left = std::min(out.left, duration{x.expires_us - got.now_us});
    if (fleet::place_in(x.work_id).number != 0)
      out.front.first = std::max(out.front.first, x.number);
  }
  for (const auto& x : settled)
    if (fleet::place_in(x).number != 0)
      held.insert(x);
  std::vector<std::string> result;
  for (std::uint32_t i = 1; held.size() + result.size() < claim.places; ++i)
    if (auto place = fleet::place_work_id(claim.name, i); !held.contains(place))
      result.push_back(std::move(place));
  return result;
}

} // namespace

backend::list_query line_query(const line_claim& claim) {
  if (claim.is_writer())
    return {.prefix = fleet::waiter_prefix(claim.name)};
  return {.prefix = fleet::semaphore_prefix(claim.name),
          .after = fleet::line_cursor(claim.name, !claim.reads),
          .with_details = !claim.reads};
}

std::string waiter_holder_id(std::string_view holder_id,
                             const line_claim& claim) {
  auto suffix = suffix_of_waiter(claim);
  return std::string{
           utf8_prefix(holder_id, max_identifier_bytes - suffix.size())}
         + suffix;
}

std::set<std::string> held_places(const line_claim& claim,
                                  const backend::listing& got) {
  std::set<std::string> result;
  for (const auto& x : got.rows) {
    auto [name, number] = fleet::place_in(x.work_id);
    // Beyond the claim's number, the record may be that of a unit.
    auto is_place
      = number <= claim.places
        || (number <= max_places && x.details.reason == release_reason::unused);
    if (number != 0 && name == claim.name && is_place
        && fleet::is_held(x, got.now_us))
      result.insert(x.work_id);
  }
  return result;
}

line_view view_of_line(const line_claim& claim, const std::vector<token>& own,
                       const std::set<std::string>& settled,
                       const backend::listing& got, std::uint64_t luck) {
  line_view result;
  auto all = waiters_in(claim, own, settled, got, result);
  result.waiters = all.size();
  result.front.second = all.empty() ? 0 : all.front().order.first;
  auto vacant = claim.places != 0 ? vacant_places(claim, settled, got, result)
                                  : std::vector<std::string>{};
  if (all.size() < vacant.size()) {
    auto spare = std::span{vacant}.subspan(all.size());
    auto first = static_cast<std::ptrdiff_t>(luck % spare.size());
    std::rotate(spare.begin(), spare.begin() + first, spare.end());
  }
  auto is_rival = [&, suffix = suffix_of_waiter(claim)](auto& x) {
    return x.stranger != nullptr
           && !(claim.is_joint() && x.stranger->holder_id.ends_with(suffix));
  };
  auto rival = std::ranges::find_if(all, is_rival);
  auto next = all.size();
  for (const auto& x : own) {
    auto pos = x.empty()
                 ? all.end()
                 : std::ranges::lower_bound(
                   all, std::pair{x.number(), std::string_view{x.work_id()}},
                   {}, &queued_waiter::order);
    auto rank
      = x.empty() ? next++ : static_cast<std::size_t>(pos - all.begin());
    if (result.turns.empty())
      result.rank = rank;
    auto& turn = result.turns.emplace_back();
    if (pos <= rival && (claim.places == 0 || rank < vacant.size()))
      turn = claim.places == 0 ? "" : vacant[rank];
  }
  for (const auto& x : std::span{all}.first(result.rank))
    if (claim.reads ? is_rival(x) : x.stranger != nullptr) {
      if (result.ahead.empty())
        result.first_holder = x.stranger->holder_id;
      result.ahead.insert(x.stranger->work_id);
    }
  return result;
}

} // namespace leasehold::internal
