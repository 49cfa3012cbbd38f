// SPDX-License-Identifier: Apache-2.0
#include "leasehold/child_worker/transaction_time.hpp"

#include "leasehold/backend/history_text.hpp"

#include <charconv>
#include <string_view>

namespace leasehold::app {

std::optional<duration> transaction_age(const backend::listing& record,
                                        std::int64_t number) {
  constexpr std::string_view key = "stored=";
  // The resolution of the coarsest store clock, which is SQLite's.
  constexpr duration resolution = std::chrono::milliseconds{1};
  if (record.rows.empty())
    return std::nullopt;
  auto history = record.rows.front().history.value_or("");
  auto entry = internal::parse_entry(internal::first_lines(history, 1));
  if (!entry || entry->number != number || !entry->note.starts_with(key))
    return std::nullopt;
  auto digits = std::string_view{entry->note}.substr(key.size());
  std::int64_t stored_us = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), stored_us);
  if (stored_us <= 0)
    return std::nullopt;
  return duration{record.now_us - stored_us} - resolution;
}

} // namespace leasehold::app
