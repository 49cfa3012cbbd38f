// SPDX-License-Identifier: Apache-2.0
//
// The members and wishes of a store. Times are microseconds since the Unix
// epoch by the store's clock. All text comes from other processes: escape it
// before you show it.
#pragma once

#include "leasehold/backend/store.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold::fleet {

/// Something that keeps a member from its work, or from some of it.
struct member_problem {
  /// What is wrong, and the next step. It must contain no secrets.
  std::string text{};

  /// What it concerns. Without a pool, it concerns the whole process.
  std::string pool{};
  std::string work_id{};

  friend bool operator==(const member_problem&, const member_problem&)
    = default;
};

/// One running pool of one process. Its counts are up to one poll old.
struct member {
  /// The work ID and the fencing token of its record.
  std::string id{};
  std::int64_t number = 0;

  std::string pool{};
  std::string holder_id{};
  std::string contact{};
  std::string version{};

  std::uint32_t weight = 1;

  /// 0 = no limit.
  std::uint32_t max_held = 0;

  /// How many units its pool has, how many it holds, and how many more it would
  /// take now.
  std::uint32_t units = 0;
  std::uint32_t held = 0;
  std::uint32_t room = 0;

  /// Equal for members that have the same units.
  std::uint64_t digest = 0;

  /// When the pool started, when it last joined, and when it last reported.
  std::int64_t started_us = 0;
  std::int64_t joined_us = 0;
  std::int64_t updated_us = 0;

  /// A drain applies to it, or it is stopping.
  bool drained = false;

  /// When its units are due: `rerun` after a success or, with a schedule, last
  /// at `due_us` and next at `next_us`.
  duration rerun{0};
  std::int64_t due_us = 0;
  std::int64_t next_us = 0;

  /// Its work IDs in a short form. Only the oldest member with a digest has it.
  std::string roster{};
  /// See schedule::text and schedule::id. Empty and 0 for earlier versions.
  std::string schedule{};
  std::int64_t schedule_id = 0;
  /// The name of the semaphore that limits its pool, if one does.
  std::string semaphore{};
  /// It takes nothing new, and leaves when its runs have ended. A FLEET tells
  /// another process only that it is `drained`.
  bool stopping = false;
  /// As in its options. A FLEET tells another process none of these four.
  duration late_after{0};
  bool only_triggered = false;
  /// How many failures in a row seem to be its own fault, if it takes work
  /// last.
  std::uint32_t own_failures = 0;
  /// No run has failed on it, or only within an hour of a success.
  bool is_succeeding = false;

  // A FLEET tells another process none of the rest.

  /// The size of its semaphore; 0 for earlier versions.
  std::uint32_t places = 0;
  /// Equal for members that started with the same units. Each run notes it. 0
  /// for earlier versions, which record no removals.
  std::uint32_t list = 0;
  /// How many removals it has recorded.
  std::uint32_t removals = 0;
  std::vector<member_problem> problems{};
  /// It obeys triggers for a named time and for alarms, and knows the grant of
  /// an operator. Earlier versions do not.
  bool knows_repairs = false;

  friend bool operator==(const member&, const member&) = default;
};

enum class wish_kind : std::uint8_t {
  /// Nobody starts work whose ID begins with `subject`.
  pause,
  /// The grants in `units` go to other holders.
  handover,
  /// The pools that holder `subject` was running at `since_us` take only units
  /// that nobody else takes.
  drain,
  /// A member runs each of `units` now, unless a run has begun after the grant
  /// that is named there. A single unit is also the `subject`. A unit may be
  /// the marker of an alarm that is to be tried now.
  trigger,
};

std::string to_string(wish_kind x);

bool from_string(std::string_view name, wish_kind& x);

bool from_integer(std::uint8_t raw, wish_kind& x);

/// A grant that is to be handed over.
struct transfer {
  std::string from{};
  std::int64_t number = 0;

  /// The only holder that may take it for now; empty = any other.
  std::string to{};

  // A FLEET tells another process none of the rest.

  /// trigger: the time that the run is for, if one is named; and whether it
  /// discards the state of another time even without `afresh`.
  std::int64_t due_us = 0;
  bool discards = false;

  friend bool operator==(const transfer&, const transfer&) = default;
};

/// An operator's request to all processes.
struct wish {
  wish_kind kind = wish_kind::pause;

  /// Identifies it among the wishes of its kind.
  std::string subject{};

  std::string by{};
  std::string reason{};
  std::int64_t since_us = 0;

  /// 0 = until it is withdrawn.
  std::int64_t until_us = 0;

  /// pause: running work is stopped too. drain: the holder starts nothing.
  bool stop = false;

  /// handover, trigger: by work ID.
  std::map<std::string, transfer, std::less<>> units{};
  /// pause: `subject` is a whole work ID.
  bool is_exact = false;

  friend bool operator==(const wish&, const wish&) = default;
};

/// `paused by "ann" since 2027-01-05T10:00:00.000Z until ...: "migration"`.
/// Safe to print; a long name or reason is cut.
std::string describe(const wish& x);

/// The live members, oldest first, and the wishes in force.
struct view {
  std::int64_t now_us = 0;
  std::vector<member> members{};
  std::vector<wish> wishes{};
};

/// Selects the records that `to_view` needs.
backend::list_query view_query();

/// Ignores other rows, and records that it cannot read.
view to_view(const backend::listing& records);

/// The pause that applies to a unit, preferably one that stops it; or null.
const wish* pause_of(const view& all, std::string_view work_id);

/// The handover that names a unit, or null.
const wish* handover_of(const view& all, std::string_view work_id);

/// Says with which member of its pool `who` disagrees about the schedule; empty
/// if with none. Safe to print.
std::string schedule_conflict(const view& all, const member& who);

/// The holder of a lease, and its contact address.
struct holder_info {
  std::string work_id{};

  /// These three are empty or 0 while nobody holds it.
  std::string holder_id{};
  std::string contact{};
  std::int64_t number = 0;

  /// How long the lease lasts unless it is renewed or released.
  duration left{0};

  bool held() const noexcept {
    return !holder_id.empty();
  }
};

} // namespace leasehold::fleet
