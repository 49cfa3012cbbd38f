// SPDX-License-Identifier: Apache-2.0
//
// The kinds of records that share a table: what a row is, and how its name is
// made. docs/reference/records.md has their contents, writers and ends.
#pragma once

#include "leasehold/backend/store.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/run_note.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace leasehold::fleet {

enum class record_kind : std::uint8_t {
  /// A unit, an election, a singleton, a lock or a plain lease.
  work,
  // These three have names that work can have too.
  place,
  place_waiter,
  shard,
  // Under `reserved_prefix`.
  member,
  wish,
  // Under `entity_prefix`.
  entity,
  alarm,
  marker,
  roster,
  complaint,
  /// It is under one of those prefixes, and this version has no such name.
  unknown,
};

/// How many places each semaphore has.
using semaphore_sizes = std::map<std::string, std::uint32_t, std::less<>>;

/// What the name alone says, so never a place, a waiter or a shard.
record_kind kind_of(std::string_view work_id) noexcept;

/// A shard is known by its state. A place is known by its history, or as one of
/// the semaphores `in_use`.
record_kind kind_of(const backend::row& record,
                    const semaphore_sizes& in_use = {});

/// Why a sweep cannot take all work under this prefix; empty if it can.
std::string_view sweep_prefix_problem(std::string_view prefix) noexcept;

// -- members and wishes -------------------------------------------------------

inline bool is_fleet_record(std::string_view work_id) noexcept {
  return work_id.starts_with(reserved_prefix);
}

inline bool is_member_record(std::string_view work_id) noexcept {
  return work_id.starts_with(member_prefix);
}

inline bool is_wish_record(std::string_view work_id) noexcept {
  return work_id.starts_with(wish_prefix);
}

std::string member_work_id(std::uint64_t random);

std::string wish_work_id(std::string_view kind, std::string_view subject,
                         bool is_exact);

// -- semaphores ---------------------------------------------------------------

inline constexpr duration waiter_ttl = std::chrono::seconds{5};

/// What a waiter adds to the name of its semaphore.
inline constexpr std::size_t waiter_suffix_bytes = 22;

/// Earlier versions know a place only by this `reason` in its note.
inline constexpr std::string_view place_remark = "it is a place of a semaphore";

/// "database#", with which its places and waiters begin.
std::string semaphore_prefix(std::string_view name);

/// "database#3". The numbers begin at 1.
std::string place_work_id(std::string_view name, std::uint32_t number);

struct place_name {
  std::string_view semaphore{};
  /// 0 if no place has such a work ID.
  std::uint32_t number = 0;
};

place_name place_in(std::string_view work_id) noexcept;

bool is_place_of(const semaphore_sizes& all, std::string_view work_id);

/// Makes `note` say that its lease is a place.
void note_place(run_note& note);

bool is_note_of_place(const run_note& note) noexcept;

std::string waiter_work_id(std::string_view name, std::uint64_t random);

bool is_waiter(const backend::row& record);

/// Whether commands that go through the units pass over the record.
inline bool is_hidden(const backend::row& record) {
  return is_fleet_record(record.work_id) || is_waiter(record);
}

// -- entities -----------------------------------------------------------------

/// Whether it is an entity, or a record that its type keeps beside them.
inline bool is_entity_record(std::string_view work_id) noexcept {
  return work_id.starts_with(entity_prefix);
}

/// "leasehold.entity/customer:17".
std::string entity_work_id(std::string_view type, std::string_view id);

/// The ID in such a work ID; empty for other work.
std::string_view entity_id_in(std::string_view work_id) noexcept;

/// "customer" for a shard or any entity record of that type; otherwise the work
/// ID itself, which may be that of a singleton.
std::string_view type_in(std::string_view work_id) noexcept;

/// A cursor after all records that have the type and the kind of this one.
/// @pre `is_entity_record(work_id)`
std::string cursor_after_kind(std::string_view work_id);

/// A cursor that follows all entity records, and precedes all later ones.
std::string cursor_after_entities();

/// The first line in the state of a shard.
inline constexpr std::string_view shard_mark = "leasehold shard\n";

/// "customer#", with which its shards begin.
std::string shard_prefix(std::string_view type);

/// "customer#3". The indexes begin at 0.
std::string shard_work_id(std::string_view type, std::uint32_t index);

/// The index in the work ID of a shard of `type`.
std::optional<std::uint32_t> shard_index_in(std::string_view work_id,
                                            std::string_view type) noexcept;

/// The end of the year 9999.
inline constexpr std::int64_t latest_alarm_us = 253'402'300'799'000'000;

/// "leasehold.entity/order#alarm:17".
std::string alarm_work_id(std::string_view type, std::string_view id);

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

/// "leasehold.entity/order#active/".
std::string roster_prefix(std::string_view type);

/// "leasehold.entity/order#trouble/", which the index of a shard follows.
std::string complaint_prefix(std::string_view type);

} // namespace leasehold::fleet
