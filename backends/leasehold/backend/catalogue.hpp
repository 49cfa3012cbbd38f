// SPDX-License-Identifier: Apache-2.0
//
// The kinds of records that share a table: how to tell the kind of a row, and
// how its work ID is made. docs/reference/records.md says what each record
// contains and what deletes it.
#pragma once

#include "leasehold/backend/store.hpp"
#include "leasehold/failure.hpp"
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
  // A place is one of the leases that make up a semaphore, and a waiter waits
  // for one. A shard is a lease on a group of entities. These three kinds have
  // no reserved prefix, so ordinary work can have work IDs of the same form.
  place,
  place_waiter,
  shard,
  // The work IDs of these begin with `reserved_prefix`. A member is a process
  // in a pool. A wish is an operator's request to pause, hand over or drain.
  // The record of a pool says for which due times that pool is complete.
  member,
  wish,
  pool,
  // The work IDs of these begin with `entity_prefix`. A marker says when to
  // check an entity's alarm, a roster is a list of active entities from version
  // 0.6 or earlier, and a trouble report says why requests to a shard fail.
  entity,
  alarm,
  marker,
  roster,
  trouble_report,
  /// The work ID has one of the reserved prefixes, but this version does not
  /// know the rest of it.
  unknown,
};

/// How many places each semaphore has, which is how many may hold it at once.
using semaphore_sizes = std::map<std::string, std::uint32_t, std::less<>>;

/// The kind that the work ID alone shows. That is never a place, a waiter or a
/// shard, which look like ordinary work.
record_kind kind_of(std::string_view work_id) noexcept;

/// The kind of a listed record. A shard is recognized by its state. A place is
/// recognized by its history, or by belonging to a semaphore in `in_use`.
record_kind kind_of(const backend::row& record,
                    const semaphore_sizes& in_use = {});

/// The token of a listed record, with which anybody can delete that record.
token token_of_row(const backend::row& x);

/// Checks that `prefix` may select the work IDs for a sweep, which deletes old
/// records. A failure continues a sentence about the prefix.
internal::fallible<> check_sweep_prefix(std::string_view prefix);

// -- members and wishes -------------------------------------------------------

inline bool is_fleet_record(std::string_view work_id) noexcept {
  return work_id.starts_with(internal::reserved_prefix);
}

/// As identifier_problem, and refuses reserved names.
std::string_view work_id_problem(std::string_view id) noexcept;

inline bool is_member_record(std::string_view work_id) noexcept {
  return work_id.starts_with(internal::member_prefix);
}

inline bool is_wish_record(std::string_view work_id) noexcept {
  return work_id.starts_with(internal::wish_prefix);
}

inline constexpr std::string_view pool_prefix = "leasehold:pool/";

inline bool is_pool_record(std::string_view work_id) noexcept {
  return work_id.starts_with(pool_prefix);
}

/// A node that keeps groups apart appends '@' and the group to this work ID.
std::string pool_work_id(std::string_view name);

std::string member_work_id(std::uint64_t random);

std::string wish_work_id(std::string_view kind, std::string_view subject,
                         bool is_exact);

// -- semaphores ---------------------------------------------------------------

inline constexpr duration waiter_ttl = std::chrono::seconds{5};

/// The length of the suffix that a waiter's work ID adds to the name of its
/// semaphore.
inline constexpr std::size_t waiter_suffix_bytes = 22;

/// The prefix of the work IDs of a semaphore's places and waiters, such as
/// "database#".
std::string semaphore_prefix(std::string_view name);

/// The work ID of a place, such as "database#3". The numbers begin at 1.
std::string place_work_id(std::string_view name, std::uint32_t number);

struct place_name {
  std::string_view semaphore{};
  /// 0 if the work ID does not have the form of a place.
  std::uint32_t number = 0;
};

place_name place_in(std::string_view work_id) noexcept;

bool is_place_of(const semaphore_sizes& all, std::string_view work_id);

bool is_note_of_place(const run_note& note) noexcept;

std::string waiter_work_id(std::string_view name, std::uint64_t random);

bool is_waiter_id(std::string_view id) noexcept;

bool is_waiter(const backend::row& record);

// -- shared locks -------------------------------------------------------------

/// A holder ID for a message. For a shared lock it says only "readers", since
/// the reader that its record names may have left.
std::string holder_in_words(std::string_view holder_id);

/// Refuses a name that readers or places cannot hold together. The message
/// calls it the name of a `kind`.
internal::fallible<> check_joint_name(const std::string& name,
                                      const char* kind);

/// The prefix of the work IDs of a lock's beacons, such as "backup#share#".
std::string beacon_prefix(std::string_view name);

/// A reading beacon says that a process has readers under a token. A closing
/// beacon says that a process may be releasing that token.
enum class beacon_kind : std::uint8_t { reading, closing };

struct beacon_name {
  std::string_view lock{};
  /// The token of the lock; 0 if the work ID is not that of a beacon.
  std::int64_t number = 0;
  beacon_kind kind = beacon_kind::reading;
};

/// The work ID of a beacon, such as "backup#share#17-read-0123456789abcdef".
std::string beacon_work_id(const beacon_name& x, std::uint64_t random);

beacon_name beacon_in(std::string_view work_id) noexcept;

bool is_beacon(const backend::row& record);

// -- lines --------------------------------------------------------------------

/// The prefix of the work IDs of a name's waiters, such as "backup#wait-".
std::string waiter_prefix(std::string_view name);

/// The name that a waiter with this work ID waits for; empty for any other ID.
std::string_view name_of_waiter(std::string_view work_id) noexcept;

/// The cursor from which a list of `semaphore_prefix` shows the beacons and the
/// waiters of a name, which sort after its places.
std::string line_cursor(std::string_view name, bool with_places);

/// Whether a query is for the beacons or the line of one name.
bool is_line_query(const backend::list_query& query) noexcept;

/// Whether the record is the library's own bookkeeping, such as a pool member,
/// an operator's request or a waiter. Commands that go through all
/// units skip it.
inline bool is_hidden(const backend::row& record) {
  return is_fleet_record(record.work_id) || is_waiter(record)
         || is_beacon(record);
}

// -- entities -----------------------------------------------------------------

/// Whether the work ID is that of an entity, or of another record of an entity
/// type, such as an alarm.
inline bool is_entity_record(std::string_view work_id) noexcept {
  return work_id.starts_with(internal::entity_prefix);
}

/// The work ID of an entity, such as "leasehold.entity/customer:17".
std::string entity_work_id(std::string_view type, std::string_view id);

/// The entity's ID within the work ID of an entity record; empty for other
/// work.
std::string_view entity_id_in(std::string_view work_id) noexcept;

/// The entity type, such as "customer", in the work ID of a shard or an entity
/// record. Any other work ID, such as a singleton's, is returned whole.
std::string_view type_in(std::string_view work_id) noexcept;

/// A listing cursor that skips all records with the same entity type and record
/// kind as `work_id`.
/// @pre `is_entity_record(work_id)`
std::string cursor_after_kind(std::string_view work_id);

/// A listing cursor that skips all entity records, and nothing after them.
std::string cursor_after_entities();

/// The first line in the state of a shard.
inline constexpr std::string_view shard_header = "leasehold shard\n";

/// The prefix of the work IDs of a type's shards, such as "customer#".
std::string shard_prefix(std::string_view type);

/// The work ID of a shard, such as "customer#3". The indexes begin at 0.
std::string shard_work_id(std::string_view type, std::uint32_t index);

/// The index in the work ID of a shard of `type`; nothing for any other work
/// ID.
std::optional<std::uint32_t> shard_index_in(std::string_view work_id,
                                            std::string_view type) noexcept;

/// The latest time for an alarm: the end of the year 9999.
inline constexpr std::int64_t latest_alarm_us = 253'402'300'799'000'000;

/// The work ID of an entity's alarm, such as "leasehold.entity/order#alarm:17".
std::string alarm_work_id(std::string_view type, std::string_view id);

/// A marker is a record whose work ID contains the time of an alarm, so a
/// listing returns markers in the order of time. Each entity type has two such
/// lists. Alarms that keep failing move to `retry`, where they delay no others.
enum class marker_list : std::uint8_t { wake, retry };

/// The prefix of the markers in one list, such as
/// "leasehold.entity/order#wake/".
std::string marker_prefix(std::string_view type, marker_list list);

/// The parts of a marker's work ID. A marker says that the alarm of the entity
/// `id` is to be checked at `at_us`.
struct marker_name {
  marker_list list = marker_list::wake;
  std::int64_t at_us = 0;
  std::string_view id{};

  /// Makes the work ID unique. It is usually the fencing token of the alarm's
  /// record, and otherwise random.
  std::uint64_t unique = 0;
};

/// The work ID of a marker: `marker_prefix`, followed by "TIME.UNIQUE:ID".
std::string marker_work_id(std::string_view type, const marker_name& x);

/// Parses the work ID of a marker. For any other work ID, `at_us` is 0.
marker_name marker_in(std::string_view work_id) noexcept;

/// The prefix of the records that say why requests to a type's shards fail,
/// such as "leasehold.entity/order#trouble/". The index of a shard follows it.
std::string trouble_report_prefix(std::string_view type);

} // namespace leasehold::fleet
