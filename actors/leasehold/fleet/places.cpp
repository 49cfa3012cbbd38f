// SPDX-License-Identifier: Apache-2.0
#include "leasehold/fleet/places.hpp"

#include "leasehold/fleet/entity_records.hpp"
#include "leasehold/fleet/options.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/support/text.hpp"

#include <algorithm>
#include <numeric>

namespace leasehold::fleet {

std::string semaphore_problem(const std::string& name, std::uint32_t places) {
  constexpr auto longest = internal::max_identifier_bytes - waiter_suffix_bytes;
  auto title = "the name " + internal::printable(name) + " of a semaphore ";
  if (auto problem = work_id_problem(name); !problem.empty())
    return title.append(problem);
  if (name.size() > longest)
    return title + "is too long; use at most " + std::to_string(longest)
           + " bytes";
  if (places > internal::max_places)
    return "a semaphore cannot have " + std::to_string(places)
           + " places; use 1 to " + std::to_string(internal::max_places);
  return {};
}

semaphore_sizes semaphores_of(const view& all) {
  semaphore_sizes result;
  for (auto& x : all.members)
    if (!x.semaphore.empty()) {
      auto& size = result[x.semaphore];
      size = std::max(size, x.places);
    }
  return result;
}

bool is_place_of_pool(const view& all, std::string_view work_id) {
  return place_in(work_id).number != 0
         && is_place_of(semaphores_of(all), work_id);
}

place_choice choose_places(const std::string& name, std::uint32_t places,
                           const std::vector<token>& own,
                           const std::set<std::string>& settled,
                           const backend::listing& records,
                           std::uint64_t luck) {
  place_choice result;
  std::map<std::string_view, std::int64_t> waiters;
  for (auto& x : own)
    if (!x.empty())
      waiters.emplace(x.work_id(), x.number());
  std::vector<std::uint32_t> vacant(places);
  std::iota(vacant.begin(), vacant.end(), 1);
  for (auto& x : records.rows) {
    auto held = is_held(x, records.now_us);
    auto [semaphore, number] = place_in(x.work_id);
    if (number >= 1 && number <= places && semaphore == name) {
      result.newest = std::max(result.newest, x.number);
      if (held)
        vacant[number - 1] = 0;
    } else if (!is_waiter(x) || waiters.contains(x.work_id)
               || settled.contains(x.work_id)
               || x.work_id.size() != name.size() + waiter_suffix_bytes) {
      continue;
    } else if (held) {
      waiters.emplace(x.work_id, x.number);
    } else {
      result.lapsed.push_back(token_of_row(x));
    }
    if (held)
      result.left
        = std::min(result.left, duration{x.expires_us - records.now_us});
  }
  for (auto& x : settled)
    if (auto number = place_in(x).number; number != 0)
      vacant.at(number - 1) = 0;
  std::erase(vacant, 0);
  // Records that a store writes together may share a token.
  std::vector<std::pair<std::int64_t, std::string_view>> order;
  order.reserve(waiters.size());
  for (auto& [work_id, number] : waiters)
    order.emplace_back(number, work_id);
  std::ranges::sort(order);
  auto next = result.waiters = order.size();
  if (next < vacant.size()) {
    auto spare = std::span{vacant}.subspan(next);
    auto first = static_cast<std::ptrdiff_t>(luck % spare.size());
    std::rotate(spare.begin(), spare.begin() + first, spare.end());
  }
  for (auto& x : own) {
    auto pos = std::ranges::lower_bound(
      order, std::pair{x.number(), std::string_view{x.work_id()}});
    auto rank
      = x.empty() ? next++ : static_cast<std::size_t>(pos - order.begin());
    if (result.places.empty())
      result.ahead = rank;
    result.places.push_back(
      rank < vacant.size() ? place_work_id(name, vacant[rank]) : "");
  }
  return result;
}

std::string describe_other_form(const backend::row& held) {
  return internal::printable(held.work_id) + " is held by "
         + internal::printable(held.holder_id)
         + ", but a plain lock and a semaphore of one name do not exclude each "
           "other, so both run; use places with this name everywhere or "
           "nowhere";
}

} // namespace leasehold::fleet
