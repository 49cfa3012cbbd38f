// SPDX-License-Identifier: Apache-2.0
#include "leasehold/fleet/places.hpp"

#include "leasehold/fleet/entity_records.hpp"
#include "leasehold/fleet/options.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/run_history.hpp"
#include "leasehold/support/text.hpp"

#include <algorithm>

namespace leasehold::fleet {

namespace {

constexpr std::string_view waiter_mark = "#wait-";
constexpr std::size_t waiter_suffix_bytes = waiter_mark.size() + 16;

/// The NAME of a work ID of the form "NAME#3"; else empty.
std::string_view semaphore_of(std::string_view work_id) {
  auto end = work_id.rfind('#');
  auto has_number
    = end != work_id.npos
      && internal::parse_number<std::uint32_t>(work_id.substr(end + 1));
  return work_id.substr(0, has_number ? end : 0);
}

} // namespace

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

std::string waiter_id(const std::string& name, std::uint64_t random) {
  return name + std::string{waiter_mark} + internal::hex_digits(random);
}

bool is_waiter(std::string_view work_id) {
  return work_id.size() > waiter_suffix_bytes
         && work_id.substr(work_id.size() - waiter_suffix_bytes)
              .starts_with(waiter_mark);
}

bool is_place_of_pool(const view& all, std::string_view work_id) {
  auto name = semaphore_of(work_id);
  return !name.empty()
         && std::ranges::count(all.members, name, &member::semaphore) > 0;
}

bool is_place(const view& all, const backend::row& record) {
  if (semaphore_of(record.work_id).empty())
    return false;
  // A pool gives its places back as unused, which leaves no line.
  auto lines = lines_of(record, all.now_us);
  return is_place_of_pool(all, record.work_id) || lines.empty()
         || std::ranges::any_of(
           lines, [](auto& x) { return x.note.reason == place_remark; });
}

place_choice choose_place(const std::string& name, std::uint32_t places,
                          const token& own, const backend::listing& records) {
  place_choice result;
  std::vector<bool> is_taken(places);
  for (auto& x : records.rows) {
    auto held = is_held(x, records.now_us);
    auto suffix = x.work_id.substr(name.size() + 1);
    auto number = internal::parse_number<std::uint32_t>(suffix).value_or(0);
    if (number >= 1 && number <= places && suffix == std::to_string(number)) {
      is_taken[number - 1] = held;
    } else if (!is_waiter(x.work_id) || x.work_id == own.work_id()
               || suffix.size() + 1 != waiter_suffix_bytes) {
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
      result.place = name + '#' + std::to_string(i + 1);
  return result;
}

} // namespace leasehold::fleet
