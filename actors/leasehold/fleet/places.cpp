// SPDX-License-Identifier: Apache-2.0
#include "leasehold/fleet/places.hpp"

#include "leasehold/fleet/entity_records.hpp"
#include "leasehold/fleet/options.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/support/text.hpp"

#include <algorithm>

namespace leasehold::fleet {

std::string semaphore_problem(const std::string& name, std::uint32_t places) {
  constexpr auto longest = max_identifier_bytes - waiter_suffix_bytes;
  auto title = "the name " + printable(name) + " of a semaphore ";
  if (auto problem = work_id_problem(name); !problem.empty())
    return title.append(problem);
  if (name.size() > longest)
    return title + "is too long; use at most " + std::to_string(longest)
           + " bytes";
  if (places > max_places)
    return "a semaphore cannot have " + std::to_string(places)
           + " places; use 1 to " + std::to_string(max_places);
  return {};
}

semaphore_sizes semaphores_of(const view& all, std::uint32_t assumed) {
  semaphore_sizes result;
  for (auto& x : all.members)
    if (!x.semaphore.empty()) {
      auto& size = result[x.semaphore];
      size = std::max(size, x.places != 0 ? x.places : assumed);
    }
  return result;
}

bool is_place_of_pool(const view& all, std::string_view work_id) {
  return place_in(work_id).number != 0
         && is_place_of(semaphores_of(all), work_id);
}

place_choice choose_place(const std::string& name, std::uint32_t places,
                          const token& own, const backend::listing& records) {
  place_choice result;
  std::vector<bool> is_taken(places);
  for (auto& x : records.rows) {
    auto held = is_held(x, records.now_us);
    auto [semaphore, number] = place_in(x.work_id);
    if (number >= 1 && number <= places && semaphore == name) {
      is_taken[number - 1] = held;
    } else if (!is_waiter(x) || x.work_id == own.work_id()
               || x.work_id.size() != name.size() + waiter_suffix_bytes) {
      continue;
    } else if (!held) {
      result.lapsed.push_back(token_of_row(x));
    } else if (own.empty() || x.number < own.number()) {
      ++result.ahead;
    }
    if (held)
      result.left
        = std::min(result.left, duration{x.expires_us - records.now_us});
  }
  auto skip = result.ahead;
  for (std::uint32_t i = 0; i < places && result.place.empty(); ++i)
    if (!is_taken[i] && skip-- == 0)
      result.place = place_work_id(name, i + 1);
  return result;
}

} // namespace leasehold::fleet
