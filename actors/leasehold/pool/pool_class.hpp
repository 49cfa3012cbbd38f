// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/actor_port.hpp"
#include "leasehold/pool.hpp"
#include "leasehold/pool/agent.hpp"
#include "leasehold/pool/retired_scan.hpp"
#include "leasehold/protocol/alarms.hpp"
#include "leasehold/slot/slot.hpp"

#include <memory>
#include <optional>

namespace leasehold::internal {

using pool_impl = pool_actor::extend_with<
  work_list_actor, typed_actor<
                     // From SLOTs.
                     caf::result<void>(slot_is), caf::result<void>(slot_sleeps),
                     caf::result<void>(slot_asks),
                     // From BACKEND.
                     caf::result<void>(freed),
                     // To itself: a pause is over.
                     caf::result<void>(wake)>>;

/// See pool_actor. Hands out permits (max_held), keeps the pauses of all slots
/// behind one timer, and counts how slots end. If it is killed before them,
/// they are stopped as by stop_pool and end by themselves.
class pool : public pool_impl::base {
public:
  pool(caf::actor_config& cfg, pool_options options);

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
    /// Not empty while it is being removed.
    std::vector<std::shared_ptr<removal>> leaving;
    /// It was added again before its removal had ended.
    bool returns = false;
    /// It gets a SLOT once `scan_` has read its record.
    bool is_unread = false;
    /// The scan has found it retired.
    bool was_retired = false;
    /// The place of its attempt and its run.
    std::shared_ptr<semaphore_place> place;
  };

  /// In `alarms_`: the pause after a failed request for a place.
  static constexpr auto place_alarm = std::numeric_limits<std::uint32_t>::max();

  // -- its runs, permits and places: pool.cpp ---------------------------------

  caf::result<pool_result> run();

  /// Begins a run that has no units yet.
  void begin_run();

  void stop(stop_mode how);
  void wind_down(const caf::error& reason);
  bool is_hurried() const;

  /// Why it will never run a unit again, if that is so.
  caf::error why_over() const;

  /// Whether an exit still waits for releases that have outlasted their SLOTs.
  bool awaits_releases();

  void follow(std::uint32_t index, unit_events::follow report, run_tally tally);
  void on_sleep(const slot_sleeps& x);
  void request_permit(fleet::unit& x);

  /// With a semaphore, each permit takes a place: `place`, or a new one.
  void hand_out_permits(std::shared_ptr<semaphore_place> place = nullptr);

  /// The POOL outlasts the release, since its process may end with it.
  void vacate(semaphore_place& place);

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

  // -- its list of units, and their SLOTs: work_list.cpp ----------------------

  caf::result<added_work> add(const add_work& request);
  caf::result<removed_work> remove(const remove_work& request);
  caf::result<replaced_work_ids> replace(const replace_work_ids& request);

  /// Returns `why`, and logs it if nobody will hear of it.
  caf::error refuse(caf::error why);

  /// False also for a unit that is on its way out.
  bool has_unit(const std::string& work_id) const;

  /// Adds a unit that it does not have, and enlists it unless it is stopped.
  void put(const std::string& work_id);

  /// Removes units that are in `permits_`, each named once. Calls `answer` when
  /// they have ended.
  void withdraw(const std::vector<std::uint32_t>& indexes, stop_mode how,
                std::function<void(const caf::error&)> answer);

  /// Makes room for another unit.
  void erase(std::uint32_t index);

  /// Makes a unit without a SLOT a part of this run.
  void enlist(std::uint32_t index);

  /// After the last of several calls of `enlist`.
  void end_enlisting();

  void on_scan(std::vector<fleet::retired_scan::finding>& found);
  void start_agent();
  void start_slot(std::uint32_t index);
  void on_slot_down(std::uint32_t index);

  fleet::dispatcher permits_;
  std::optional<fleet::actor_port<pool_impl>> io_;
  /// Absent if the pool is no member of a fleet.
  std::optional<fleet::agent> agent_;
  /// Absent unless it skips retired units, and is a member.
  std::optional<fleet::retired_scan> scan_;
  bool subscribed_ = false;
  /// Its ticket is set from the request until the next may be made.
  acquire_request place_request_;
  bool is_place_delayed_ = false;
  std::size_t vacating_ = 0;
  /// For the releases of places. stop_mode::now gives them up. Null before the
  /// first run.
  repeats_ptr place_repeats_;
  std::shared_ptr<const slot_options> shared_;
  watches watches_;
  std::vector<slot_entry> slots_;
  /// Indexes without a unit.
  std::vector<std::uint32_t> vacant_;
  /// The units that have a SLOT or are unread.
  std::uint32_t alive_ = 0;
  bool outlives_units_;
  bool running_ = false;
  /// From a stop until the next run_pool.
  bool stopping_ = false;
  /// New units have begun this run, and no run_pool has joined it.
  bool is_resumed_ = false;
  bool lease_is_gone_ = false;
  /// Set by an exit message.
  caf::error exit_reason_;
  /// A list may be sent again and again, but is logged only once.
  std::string last_refusal_;
  bool has_asked_for_releases_ = false;
  bool are_releases_over_ = false;
  caf::typed_response_promise<pool_result> promise_;
  alarms<std::uint32_t> alarms_;
};

} // namespace leasehold::internal
