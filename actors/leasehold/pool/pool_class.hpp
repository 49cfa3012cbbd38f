// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/actor_port.hpp"
#include "leasehold/member/agent.hpp"
#include "leasehold/pool.hpp"
#include "leasehold/pool/fixed_pool.hpp"
#include "leasehold/protocol/alarms.hpp"
#include "leasehold/slot/slot.hpp"

#include <memory>
#include <optional>

namespace leasehold::internal {

using pool_impl = pool_actor::extend_with<
  work_list_actor, actor_with<
                     // From SLOTs.
                     caf::result<void>(slot_is), caf::result<void>(slot_sleeps),
                     caf::result<void>(slot_asks),
                     // From the program: see remove_units.
                     caf::result<void>(remove_work),
                     // From BACKEND.
                     caf::result<void>(freed),
                     // To itself: a timer is due, such as the end of a slot's
                     // pause.
                     caf::result<void>(wake)>>;

/// The POOL: see pool_actor. It gives its slots the permits to try their leases
/// (max_held), times all their pauses with one timer, and counts how they end.
/// If it is killed while slots are running, they are stopped as by stop_pool
/// and end by themselves.
class pool : public pool_impl::base {
public:
  pool(caf::actor_config& cfg, pool_options options, pool_watcher watcher,
       pool_origin origin);

  const char* name() const override;

protected:
  behavior_type make_behavior() override;

  void on_exit() override;

private:
  /// A call that is answered when the units that it removes have ended.
  struct removal {
    std::function<void(const caf::error&)> answer;
    std::size_t missing = 0;
  };

  /// The SLOT of the unit with the same index in `permits_`. An index stays the
  /// same while its unit is in the pool.
  struct slot_entry {
    slot_impl actor;
    /// The calls that wait for this unit's removal. Empty unless it is being
    /// removed.
    std::vector<std::shared_ptr<removal>> leaving;
    /// The unit was added again before its removal had ended.
    bool returns = false;
    /// The unit gets a SLOT once `scan` has read its record.
    bool is_unread = false;
    /// The scan has found the unit retired.
    bool was_retired = false;
    /// This pool was the first in which the unit has failed for good.
    bool has_died_here = false;
    /// The log has the reason for which the unit's runs are refused.
    bool is_refusal_logged = false;
    /// See agent::listing_time. Absent once the unit has got a SLOT.
    std::optional<fleet::moment> listed_at;
    /// The place of the semaphore that the unit's current attempt or run uses.
    std::shared_ptr<semaphore_place> place;
  };

  /// The key in `alarms_` for the pause after a failed request for a place of
  /// the semaphore.
  static constexpr auto place_alarm = std::numeric_limits<std::uint32_t>::max();

  // -- the pool's runs, permits and semaphore places: pool.cpp ----------------

  caf::result<pool_result> run();

  /// Puts the pool into the running state, without starting any unit yet.
  void begin_run();

  void stop(stop_mode how);
  void wind_down(const caf::error& reason);
  bool is_hurried() const;

  /// Why the pool will never run a unit again; no error if it still may.
  caf::error why_over() const;

  /// Whether the exiting pool still waits for releases that have outlasted
  /// their SLOTs.
  bool awaits_releases();

  void follow(std::uint32_t index, unit_events::follow report, run_tally tally);
  void on_sleep(const slot_sleeps& x);
  void request_permit(fleet::unit& x);

  /// Lets queued units try their leases. With a semaphore, each permit needs
  /// one of its places: `place`, or a newly requested one.
  void hand_out_permits(std::shared_ptr<semaphore_place> place = nullptr);

  /// Releases a place of the semaphore. The POOL does not end before that
  /// release, since its process may exit with it.
  void vacate(semaphore_place& place);

  /// Has the LEASE delete the waiter records of the units, and waits for that.
  void leave_lines();

  void request_place();
  void on_place(std::shared_ptr<semaphore_place> place);

  void obey_agent();
  void obey(const fleet::orders::revive& order);
  void obey(const fleet::orders::recall& x);
  void obey(fleet::orders::answer& x);
  void obey(fleet::orders::interrupt& x);
  void obey(fleet::orders::hint& x);

  void proceed();
  void finish_if_all_ended();

  /// The answer to run_pool. @pre All units have ended.
  caf::expected<pool_result> result_of_run() const;

  pool_stage current_stage() const;

  /// Calls the watcher, if it has something to learn.
  void tell_watcher(pool_stage stage);

  // -- the pool's list of units, and their SLOTs: work_list.cpp ---------------

  void remove(const remove_work& request);
  caf::result<replaced_work_ids> replace(const replace_work_ids& request);

  /// Returns the error `why`, and logs it if the request has no sender to
  /// receive it.
  caf::error refuse(caf::error why);

  /// Whether the pool has the unit. False for a unit that is being removed.
  bool has_unit(const std::string& work_id) const;

  /// Adds a unit that the pool does not have, and starts it unless the pool is
  /// stopped.
  void put(const std::string& work_id);

  /// Removes units that are in `permits_`, each named once. Calls `answer` when
  /// they have ended.
  void withdraw(const std::vector<std::uint32_t>& indexes, stop_mode how,
                std::function<void(const caf::error&)> answer);

  /// Frees the index of a removed unit for reuse.
  void erase(std::uint32_t index);

  /// Makes a unit without a SLOT take part in the pool's current run. It gets
  /// its SLOT at once, or after `scan` has read its record.
  void enlist(std::uint32_t index);

  /// Call it after a series of `enlist` calls. It starts the scan of those
  /// units.
  void end_enlisting();

  /// Reads the records of new units in pages, so that a retired one needs no
  /// SLOT and no acquire. This is only an optimisation: if the scan misses a
  /// retirement, the acquire finds it.
  void scan();

  /// `retired` has the token of the last grant of each retired unit.
  void on_scan(const std::vector<std::string>& work_ids,
               const std::unordered_map<std::string, token>& retired);

  /// Tells the agent of the list that it has asked for, once all its units have
  /// their SLOTs.
  void confirm_list();

  void start_agent();
  void start_slot(std::uint32_t index);
  void on_slot_down(std::uint32_t index);

  fleet::dispatcher permits_;
  std::optional<fleet::actor_port<pool_impl>> io_;
  /// Absent if the pool is no member of a fleet.
  std::optional<fleet::agent> agent_;
  /// The work IDs for the next `scan`.
  std::vector<std::string> unread_;
  bool is_scanning_ = false;
  /// The due time of a list that the agent has not been told of.
  std::optional<store_time> listed_for_;
  bool subscribed_ = false;
  /// The request for a place of the semaphore. Its ticket is 0 unless the
  /// request is in flight, or has failed and waits for its retry.
  acquire_request place_request_;
  bool is_place_delayed_ = false;
  bool has_left_lines_ = false;
  std::size_t vacating_ = 0;
  /// Controls the retries of the releases of places, which stop_mode::now gives
  /// up. Null before the pool's first run.
  repeats_ptr place_repeats_;
  std::shared_ptr<const slot_options> shared_;
  watches watches_;
  std::vector<slot_entry> slots_;
  /// Indexes without a unit.
  std::vector<std::uint32_t> vacant_;
  /// The number of units that have a SLOT or wait for `scan`.
  std::uint32_t alive_ = 0;
  bool outlives_units_;
  bool has_observer_;
  bool running_ = false;
  bool has_run_ = false;
  /// True from a stop until the next run_pool.
  bool stopping_ = false;
  /// Added units have restarted the idle pool, and no run_pool request waits
  /// for this run's result.
  bool is_resumed_ = false;
  bool lease_is_gone_ = false;
  /// The actor is ending in the middle of its run, without a stop.
  bool is_killed_ = false;
  /// Set by an exit message.
  caf::error exit_reason_;
  /// The last error that `refuse` has logged. A bad list may be sent again and
  /// again, but is logged only once.
  std::string last_refusal_;
  bool has_asked_for_releases_ = false;
  bool are_releases_over_ = false;
  caf::typed_response_promise<pool_result> promise_;
  alarms<std::uint32_t> alarms_;
  pool_watcher watcher_;
  /// What the watcher was told last.
  pool_report told_;
  std::uint64_t lists_ = 0;
};

} // namespace leasehold::internal
