// SPDX-License-Identifier: Apache-2.0
//
// The members of a fleet and the wishes (operators' requests) in its store.
// Times are microseconds since the Unix epoch by the store's clock. All text
// comes from other processes: escape it before you show it.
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

  /// The pool and the unit that the problem concerns. Without a pool, it
  /// concerns the whole process.
  std::string pool{};
  std::string work_id{};

  friend bool operator==(const member_problem&, const member_problem&)
    = default;
};

/// One running pool of one process. Its counts are up to one poll old.
struct member {
  /// The work ID and the fencing token of the member's own record in the store.
  std::string id{};
  std::int64_t number = 0;

  std::string pool{};
  std::string holder_id{};
  std::string contact{};
  std::string version{};

  std::uint32_t weight = 1;

  /// The most units that the member may hold at once; 0 means no limit.
  std::uint32_t max_held = 0;

  /// How many units its pool has, how many it holds, and how many more it would
  /// take now.
  std::uint32_t units = 0;
  std::uint32_t held = 0;
  std::uint32_t room = 0;

  /// A hash of the pool's work IDs, which is equal for members that have the
  /// same units.
  std::uint64_t digest = 0;

  /// When the pool started, when it last joined, and when it last reported.
  std::int64_t started_us = 0;
  std::int64_t joined_us = 0;
  std::int64_t updated_us = 0;

  /// An operator has asked that new work be kept away from the member (a
  /// drain), or the member is stopping.
  bool drained = false;

  /// When its units are due: `rerun` after a success or, with a schedule, last
  /// at `due_us` and next at `next_us`.
  duration rerun{0};
  std::int64_t due_us = 0;
  std::int64_t next_us = 0;

  /// The pool's work IDs in a compact encoding. Of the members with the same
  /// `digest`, only the oldest publishes it.
  std::string roster{};
  /// See schedule::text and schedule::id. Empty and 0 without a schedule.
  std::string schedule{};
  std::int64_t schedule_id = 0;
  /// The name of the semaphore that limits its pool, if one does.
  std::string semaphore{};
  /// The member takes no new units, and leaves when its runs have ended.
  bool stopping = false;
  /// `late_after` and `only_triggered` are copies of the pool's options.
  duration late_after{0};
  bool only_triggered = false;
  /// The number of failures in a row that seem to be this member's own fault; 0
  /// if it is not to blame. A member with such failures leaves free units to
  /// the other members first.
  std::uint32_t own_failures = 0;
  /// No run has failed on this member, or the last failure came within an hour
  /// of a success.
  bool is_succeeding = false;

  /// The size of its semaphore; 0 without one.
  std::uint32_t places = 0;
  /// Identifies the pool's list of units, and is equal for members that started
  /// with the same units. Each run stores it in its history entry. It is 0
  /// until the pool has a unit.
  std::uint32_t list = 0;
  /// How many removals of units from its list the member has recorded.
  std::uint32_t removals = 0;
  std::vector<member_problem> problems{};
  /// Some unit keeps failing on this member, and waits for another to take it.
  bool has_offers = false;
  /// The pool that its own runs after; empty if there is none.
  std::string after{};
  /// What its due units wait for, as in `waits for pool "import" to complete
  /// 2027-03-01T01:00:00Z`; empty if none does.
  std::string waiting{};
  /// If it reads its list for each due time: the list is good for the times up
  /// to this one. Otherwise 0.
  std::int64_t listed_us = 0;
  /// The due times for which it has found all its units done, in a compact
  /// encoding.
  std::string completion{};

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
  /// A member runs each of `units` now, unless a run has begun with a higher
  /// token than the unit's `transfer::number`. For a single unit, `subject` is
  /// its work ID. To retry an entity's alarm now, `units` names the record that
  /// indexes the alarm by time (see alarm_record::marker).
  trigger,
};

std::string to_string(wish_kind x);

bool from_string(std::string_view name, wish_kind& x);

bool from_integer(std::uint8_t raw, wish_kind& x);

/// Names one lease of a unit in an operator's request, by its holder `from` and
/// its token `number`. A handover moves that lease to another holder, and a
/// trigger asks for a run with a higher token.
struct transfer {
  std::string from{};
  std::int64_t number = 0;

  /// The only holder that may take the lease for now; empty = any but `from`.
  std::string to{};

  /// For a trigger: the time that the run is for, if one is named; and whether
  /// the run discards the checkpoint of another time even without `afresh`.
  std::int64_t due_us = 0;
  bool discards = false;

  friend bool operator==(const transfer&, const transfer&) = default;
};

/// A wish is an operator's request to all processes, such as a pause. It is a
/// record in the store, which the processes poll and obey.
struct wish {
  wish_kind kind = wish_kind::pause;

  /// Identifies the wish among those of its kind: see wish_kind.
  std::string subject{};

  std::string by{};
  std::string reason{};
  std::int64_t since_us = 0;

  /// When the wish ends; 0 = when it is withdrawn.
  std::int64_t until_us = 0;

  /// For a pause: running work is stopped too. For a drain: the holder starts
  /// nothing at all.
  bool stop = false;

  /// For a handover or a trigger: the units, by work ID.
  std::map<std::string, transfer, std::less<>> units{};
  /// For a pause: `subject` is a whole work ID, and not a prefix.
  bool is_exact = false;

  friend bool operator==(const wish&, const wish&) = default;
};

/// The live members, oldest first, and the wishes in force.
struct view {
  std::int64_t now_us = 0;
  std::vector<member> members{};
  std::vector<wish> wishes{};
};

/// The holder of a lease, and its contact address.
struct holder_info {
  std::string work_id{};

  /// These three fields are empty or 0 while nobody holds the lease.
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
