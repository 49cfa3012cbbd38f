// SPDX-License-Identifier: Apache-2.0
//
// The extra records that are stored for a type of entities: alarms, markers
// (which index the alarms by time) and reports of failing shards.
// backend/catalogue.hpp has their names.
#pragma once

#include "leasehold/backend/catalogue.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold::fleet {

/// How long the type and the ID of an entity with an alarm may be together.
inline constexpr std::size_t max_alarm_name_bytes = 450;

/// The state of an alarm's record. It decides when the entity is woken.
struct alarm_record {
  /// When the entity is to be woken, in ascending order. There are several
  /// times while a change of the alarm is not confirmed.
  std::vector<std::int64_t> times{};

  /// Failures of the handler in a row, and when the alarm was first due.
  std::uint32_t failures = 0;
  std::int64_t due_us = 0;

  /// The token of the alarm's marker: a second record, whose name has a time
  /// and by which due alarms are found. That time is not after any of `times`.
  token marker{};

  /// The holder that has stored this state will write nothing more with its
  /// token.
  bool is_final = false;

  /// The handler was called, and its end is not stored yet.
  bool has_begun = false;

  /// The beginning of the error of the last failure.
  std::string error{};

  friend bool operator==(const alarm_record&, const alarm_record&) = default;
};

std::string encode(const alarm_record& x);

alarm_record decode_alarm(const std::optional<std::string>& state);

/// Why requests to one grant of a shard or a singleton have failed.
struct trouble_report {
  std::string work_id{};
  std::int64_t number = 0;
  std::string problem{};
};

std::string encode(trouble_report x);

trouble_report decode_trouble_report(std::string_view state);

} // namespace leasehold::fleet
