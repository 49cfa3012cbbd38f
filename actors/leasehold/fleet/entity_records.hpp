// SPDX-License-Identifier: Apache-2.0
//
// The records that a type keeps beside those of its entities: alarms, their
// markers, rosters and complaints. All begin with "leasehold.entity/TYPE#".
#pragma once

#include "leasehold/backend/store.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold::fleet {

/// How long the type and the ID of an entity with an alarm may be together.
inline constexpr std::size_t max_alarm_name_bytes = 450;

/// The end of the year 9999.
inline constexpr std::int64_t latest_alarm_us = 253'402'300'799'000'000;

/// "leasehold.entity/order#alarm:17".
std::string alarm_work_id(std::string_view type, std::string_view id);

/// The state of that record. It decides when the entity is woken.
struct alarm_record {
  /// In ascending order. There are several while a move is not confirmed.
  std::vector<std::int64_t> times{};

  /// Failures of the handler in a row, and when the alarm was first due.
  std::uint32_t failures = 0;
  std::int64_t due_us = 0;

  /// Its marker, whose time is not after any of `times`.
  token marker{};

  /// The token that has stored this will write nothing more.
  bool is_final = false;

  /// The handler was called, and its end is not stored yet.
  bool has_begun = false;

  friend bool operator==(const alarm_record&, const alarm_record&) = default;
};

std::string encode(const alarm_record& x);

alarm_record decode_alarm(const std::optional<std::string>& state);

/// The markers of a type form two lists in the order of time. Alarms that keep
/// failing move to the second, where they delay no others.
enum class marker_list : std::uint8_t { wake, retry };

/// "leasehold.entity/order#wake/".
std::string marker_prefix(std::string_view type, marker_list list);

/// What the work ID of a marker says: look at this entity's alarm at this time.
struct marker_name {
  marker_list list = marker_list::wake;
  std::int64_t at_us = 0;
  std::string_view id{};

  /// Mostly the fencing token of the alarm's record, and otherwise random.
  std::uint64_t unique = 0;
};

/// The prefix, and then "TIME.UNIQUE:ID".
std::string marker_work_id(std::string_view type, const marker_name& x);

/// Its time is 0 if `work_id` is no marker.
marker_name marker_in(std::string_view work_id) noexcept;

/// "leasehold.entity/order#active/". The state of such a record is a page of a
/// roster: IDs, each followed by a zero byte.
std::string roster_prefix(std::string_view type);

std::vector<std::string> decode_roster(std::string_view state);

/// "leasehold.entity/order#trouble/", which the index of a shard follows.
std::string complaint_prefix(std::string_view type);

/// Why requests to one grant of a shard or a singleton have failed.
struct shard_complaint {
  std::string work_id{};
  std::int64_t number = 0;
  std::string problem{};
};

std::string encode(shard_complaint x);

shard_complaint decode_complaint(std::string_view state);

/// A token with which anybody can delete the record.
token token_of_row(const backend::row& x);

} // namespace leasehold::fleet
