// SPDX-License-Identifier: Apache-2.0
//
// Messages between leasehold's own actors; not part of any public interface.
#pragma once

#include "leasehold/backend/store.hpp"
#include "leasehold/duration.hpp"
#include "leasehold/error.hpp"
#include "leasehold/exit_mode.hpp"
#include "leasehold/failure.hpp"
#include "leasehold/fleet/look_messages.hpp"
#include "leasehold/protocol/call_repeats.hpp"
#include "leasehold/run_note.hpp"
#include "leasehold/token.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace leasehold::internal {

struct planned_run;
struct run_spec;

/// Occupies a type ID that no message has. The IDs after it, which include
/// those of the application, thus stay the same while a fleet is being
/// upgraded.
template <int>
struct unused_type {};

/// An actor to itself: process what has been queued.
struct flush {};

/// A timer has fired. The receiver's own state says what is due.
struct wake {};

/// To a POOL: stops these units and takes them off its list.
struct remove_work {
  std::vector<std::string> work_ids;
};

/// See slot/semaphore_place.hpp.
class semaphore_place;

/// POOL to SLOT: the permit to acquire the unit's lease. A pool limits how many
/// units it holds by the number of its permits.
struct slot_go {
  /// Whether the acquire waits in the LEASE until the lease is free. The LEASE
  /// then polls the store for all waiting acquires at once. False if permits
  /// are scarce, because a waiting SLOT would keep its permit from a SLOT that
  /// could work.
  bool wait = false;
  backend::due_rule due{};
  /// Null unless the pool has a semaphore.
  std::shared_ptr<semaphore_place> place{};
};

/// To a RUNNER: a run_work whose options are resolved. If they name a time, the
/// RUNNER must obey wishes. RUNNER to SLOT: one attempt of such a call, then
/// end.
struct run_once {
  std::string work_id;
  std::shared_ptr<const run_spec> spec;
  /// Only for a SLOT.
  wait_style style{};
};

/// POOL or RUNNER to SLOT: cancel the acquire.
struct slot_recall {
  ec code = ec::none;
  std::string detail{};
};

/// SLOT to POOL or RUNNER: may the work of this grant start?
struct slot_asks {
  std::uint32_t index = 0;
  std::int64_t number = 0;
  ec due_ignored = ec::none;
  /// A digest of the stored state, or 0 if the receiver need not read the
  /// unit's history before the start. It must read the history if failures are
  /// counted and one of these holds: the last run did not succeed, the state
  /// may not be this run's, or the RUNNER's call names a due time.
  std::uint32_t state = 0;
  /// The unit has never had a holder.
  bool is_new = false;
};

/// The answer to slot_asks: start the work.
struct slot_start {
  std::int64_t number = 0;
  /// Null if the unit's record was not read.
  std::shared_ptr<const planned_run> plan{};
  /// For run_note::list.
  std::uint32_t list = 0;
};

/// The negative answer to slot_asks: release the grant unused.
struct slot_give_back {
  std::int64_t number = 0;
  ec code = ec::none;
  std::string detail{};
};

/// POOL or RUNNER to SLOT: stop the work under the fencing token `number`,
/// because of a pause or a handover, or because the pool holds more than its
/// share of the fleet's units.
struct slot_interrupt {
  std::int64_t number = 0;
  ec code = ec::none;
  std::string detail{};
};

/// See slot/unit_state.hpp.
enum class unit_phase : std::uint8_t;

std::string to_string(unit_phase x);

bool from_string(std::string_view name, unit_phase& x);

bool from_integer(std::uint8_t raw, unit_phase& x);

/// How the run that has just ended counts in this pool's own record of
/// successes and failures.
enum class run_tally : std::uint8_t {
  none,
  succeeded,
  failed,
  unstarted,
  /// It has failed for good, as it had in another pool before.
  failed_again,
};

/// SLOT to POOL: the unit is in a new active phase, or has ended.
struct slot_is {
  std::uint32_t index = 0;
  unit_phase phase{};
  run_tally tally = run_tally::none;
  /// The worker has not ended, and its lease is left to lapse.
  bool is_stuck = false;
};

/// SLOT to POOL: the unit rests, and wants a permit after this pause.
struct slot_sleeps {
  std::uint32_t index = 0;
  duration pause{0};

  /// Why the unit rests. `not_due`: its scheduled run is over or was missed.
  /// `lease_held`: another holder has the unit. `work_failed`: the work has
  /// failed here. `store_failed` or an outage: the acquire has failed.
  /// `invalid_argument`: the run was refused for its checkpoint.
  ec cause = ec::none;
  run_tally tally = run_tally::none;
  /// The text of such a refusal.
  std::string refusal{};
};

/// Asks a LEASE to answer once each release that has begun is over, its lease
/// is no longer certain to be held, or it has been awaited for
/// longest_release_wait.
struct await_releases {
  /// Selects the releases by work ID; null means all.
  std::function<bool(const std::string&)> covers{};
  /// Stop retrying the selected releases, and end all waits for them.
  bool gives_up = false;
  /// If not empty, only the releases of this unit are selected.
  std::string work_id{};
};

struct lock_subject;

/// Makes an idle LOCK serve another lock.
struct reuse_lock {
  std::shared_ptr<const lock_subject> subject;
};

enum class sequel : std::uint8_t;

/// How a single run ended.
struct run_report {
  /// Empty if the lease was not granted.
  token tok;

  /// none = success.
  ec code = ec::none;
  ec also = ec::none;
  std::string detail;

  /// The exit mode that the store has recorded, or `none` if there is none.
  exit_mode recorded = exit_mode::none;

  /// fenced or lease_window_exhausted if the lease was lost, else none.
  ec lost = ec::none;

  /// How the work itself has ended, and why it has ended early if it has.
  ec work = ec::none;
  release_reason reason = release_reason::none;

  /// Set by the RUNNER: see run_series.hpp.
  sequel then{};
};

/// The report of a run that failed without a token to report.
inline run_report failed_run(failure why) {
  return {token{}, why.code, why.also, std::move(why.detail)};
}

inline run_report failed_run(ec code, std::string detail) {
  return failed_run({code, ec::none, std::move(detail)});
}

inline run_report stopped_before_start() {
  return failed_run(ec::cancelled, "it was stopped before it began");
}

} // namespace leasehold::internal
