// SPDX-License-Identifier: Apache-2.0
//
// How a pool works with the pools of other processes.
#pragma once

#include "leasehold/event_stream.hpp"
#include "leasehold/fleet/view.hpp"
#include "leasehold/schedule.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace leasehold::internal {

inline constexpr std::uint32_t max_weight = 1000;
inline constexpr std::uint32_t max_places = 1000;

} // namespace leasehold::internal

namespace leasehold::fleet {

enum class share_mode : std::uint8_t {
  /// The pool takes all units that it can get, but leaves some to members that
  /// have none.
  greedy,
  /// The pool takes only its share. The balance returns as runs end.
  even,
  /// As `even`, and hands running work over to restore the balance.
  move,
};

/// The settings that decide when the units of a pool run. `rerun` and `backoff`
/// are as in slot_timing, and the other fields as in `options`.
struct timetable {
  std::optional<fleet::schedule> schedule{};
  missed_mode missed = missed_mode::once;
  duration jitter{0};
  duration deadline{0};
  duration late_after{0};
  bool only_triggered = false;
  duration rerun{0};
  duration backoff = std::chrono::seconds{1};
  std::string after{};
  /// `options::read_list` is not called, since the list cannot change now.
  bool has_fixed_list = false;
};

struct options {
  /// Pools with the same name share their units. Without a name, pools with the
  /// same work IDs do.
  std::string name{};

  share_mode share = share_mode::greedy;

  /// The relative size of this pool's share, up to max_weight. 0 counts as 1.
  /// Any other value implies at least `share_mode::even`.
  std::uint32_t weight = 0;

  /// If set, it replaces `rerun`: each unit has one successful run for each due
  /// time, in the whole fleet.
  std::optional<fleet::schedule> schedule{};

  missed_mode missed = missed_mode::once;

  /// How often the pool reads the fleet's members and the operators' requests
  /// from the store. Zero or less means 1 s.
  duration poll = std::chrono::seconds{1};

  /// May be null.
  event_stream_ptr observer{};

  /// If false, the pool is not a member of the fleet, ignores operators'
  /// requests such as pauses, and applies `rerun` to its own runs only.
  bool enabled = true;
  /// Each unit starts up to this long after its due time: by a delay that
  /// follows from its work ID, and so is the same each time.
  duration jitter{0};
  /// At most this many units run at once in the whole fleet; 0 = no limit.
  std::uint32_t places = 0;
  /// The name of the semaphore that has those places; empty = `name`.
  std::string semaphore{};
  /// A unit is late if it has not succeeded this long after it was due. With 0,
  /// it is late if it has not begun within a tenth of its interval; that
  /// allowance is at least 10 s and at most an hour.
  duration late_after{0};
  /// No run begins or is retried for a due time once this much time has passed
  /// since, except after a trigger. A run that was just stopped or handed over
  /// is still resumed. 0 = no limit.
  duration deadline{0};
  /// Replaces `rerun`: a unit runs only after a trigger, with one attempt
  /// unless the failure_policy allows more.
  bool only_triggered = false;
  /// Called after each poll, to ask for the problems that keep this process
  /// from its work. The member publishes them, and `leasehold check` warns of
  /// them. A problem that names this pool and no unit means that the pool's
  /// list of units may be wrong, so no removals are recorded while it lasts.
  /// Must not block. May be null.
  std::function<std::vector<member_problem>()> current_problems{};
  /// For a timetable that changes while the pool runs: its result replaces the
  /// options of the same names. A change applies within a poll, and stops no
  /// run. Called from several threads at once, and must not block. May be null.
  std::function<timetable()> current_timetable{};
  /// The name of another pool. This pool's units run for a due time only when
  /// that pool has succeeded for it. Without a `schedule`, this pool takes the
  /// due times of the other. If that has none, all its units must have retired.
  std::string after{};
  /// Asks for the pool's list of units at a due time. No unit runs for that
  /// time until the pool has got a replace_work_ids with this `due_us`, and the
  /// units that are new then run too. Called at each poll until then, and must
  /// not block. May be null. A lease_service sets it for a pool with a `list`.
  std::function<void(std::int64_t due_us)> read_list{};
};

} // namespace leasehold::fleet
