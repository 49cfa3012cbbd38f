// SPDX-License-Identifier: Apache-2.0
#include "leasehold/fleet/roster.hpp"

#include "leasehold/support/text.hpp"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <tuple>
#include <utility>

namespace leasehold::fleet {

namespace {

// Each entry of a roster is a name, then optionally `count_separator` and the
// number of consecutive names that it stands for, and then `entry_end`. An
// empty entry says that some names are missing.
constexpr char entry_end = '\x1e';
constexpr char count_separator = '\x1f';

/// A name, split at its last number.
struct numbered_name {
  std::string_view prefix;
  std::string_view suffix;
  std::size_t digits = 0;
  std::uint64_t number = 0;

  explicit numbered_name(std::string_view name) : prefix(name) {
    constexpr std::string_view numerals = "0123456789";
    constexpr std::size_t most_digits = 18;
    auto end = name.find_last_of(numerals) + 1;
    if (end == 0)
      return;
    digits = std::min(end - (name.find_last_not_of(numerals, end - 1) + 1),
                      most_digits);
    prefix = name.substr(0, end - digits);
    suffix = name.substr(end);
    std::from_chars(&name[end - digits], name.data() + end, number);
  }

  auto order(std::uint64_t ahead = 0) const {
    return std::tuple{prefix, suffix, digits, number + ahead};
  }

  std::string text(std::uint64_t ahead = 0) const {
    auto middle = digits == 0 ? "" : std::to_string(number + ahead);
    return std::string{prefix}
      .append(digits - std::min(digits, middle.size()), '0')
      .append(middle)
      .append(suffix);
  }
};

/// Removes the first entry of `text`. Returns its first name and its count.
std::pair<numbered_name, std::uint64_t> take_entry(std::string_view& text) {
  auto rest = internal::take_until(text, {&entry_end, 1});
  auto name = internal::take_until(rest, {&count_separator, 1});
  std::uint64_t count = name.empty() ? 0 : 1;
  if (!name.empty())
    std::from_chars(rest.data(), rest.data() + rest.size(), count);
  return {numbered_name{name}, count};
}

} // namespace

std::string encode_roster(const std::vector<std::string_view>& work_ids) {
  std::vector<numbered_name> names{work_ids.begin(), work_ids.end()};
  std::ranges::sort(names, {}, [](auto& x) { return x.order(); });
  std::string result;
  std::size_t stored_bytes = 0;
  auto is_complete = true;
  for (std::size_t i = 0, count = 0; i < names.size(); i += count) {
    for (count = 1; i + count < names.size()
                    && names[i + count].order() == names[i].order(count);)
      ++count;
    auto entry = names[i].text();
    auto is_plain = entry.find_first_of("\x1e\x1f\n") == std::string::npos;
    if (count > 1)
      entry.append(1, count_separator).append(std::to_string(count));
    // A percent sign takes three bytes in the record, where it is escaped.
    auto size = entry.size() + 1
                + 2 * static_cast<std::size_t>(std::ranges::count(entry, '%'));
    if (!is_plain || stored_bytes + size >= max_roster_bytes) {
      is_complete = false;
      continue;
    }
    stored_bytes += size;
    result.append(entry).append(1, entry_end);
  }
  return is_complete ? result : result + entry_end;
}

roster decode_roster(std::string_view text, std::size_t most) {
  roster result;
  while (!text.empty()) {
    auto [first, count] = take_entry(text);
    auto room = most - result.work_ids.size();
    if (count == 0 || count > room)
      result.is_complete = false;
    for (std::uint64_t i = 0; i < std::min<std::uint64_t>(count, room); ++i)
      result.work_ids.push_back(first.text(i));
  }
  return result;
}

bool is_in_roster(std::string_view text, std::string_view work_id) {
  numbered_name wanted{work_id};
  while (!text.empty()) {
    auto [first, count] = take_entry(text);
    if (auto ahead = wanted.number - first.number;
        ahead < count && first.order(ahead) == wanted.order())
      return true;
  }
  return false;
}

bool is_whole_roster(std::string_view text) {
  while (!text.empty())
    if (take_entry(text).second == 0)
      return false;
  return true;
}

bool all_in_roster(std::string_view text,
                   const std::function<bool(std::string_view)>& allows) {
  while (!text.empty()) {
    auto [first, count] = take_entry(text);
    if (count > UINT32_MAX)
      return false;
    // If the first and the last name of a range have the same length, all names
    // between them share their common prefix. Check that prefix, and halve the
    // range if it is not allowed.
    for (std::uint64_t done = 0, step = count; done < count;) {
      auto low = first.text(done);
      auto high = first.text(done + step - 1);
      auto is_same_length = low.size() == high.size();
      low.erase(std::ranges::mismatch(low, high).in1, low.end());
      if (allows(is_same_length ? std::string_view{low} : first.prefix)) {
        done += step;
        step = count - done;
      } else if ((step /= 2) == 0) {
        return false;
      }
    }
  }
  return true;
}

} // namespace leasehold::fleet
