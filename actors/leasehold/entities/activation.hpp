// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/entities/alarm_keeper.hpp"
#include "leasehold/entities/entity_state.hpp"
#include "leasehold/entities/request_queue.hpp"
#include "leasehold/entities/shard_table.hpp"
#include "leasehold/support/immovable.hpp"

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>

namespace leasehold::internal {

/// What the activations (the live entities) of one HOST share. A HOST is the
/// actor that runs the entities of one type in this process.
struct activation_context {
  host_context& host;
  host_clients& clients;
  shard_table& shards;
  relay& requests;
  store_calls& store;
  std::span<marker_scan> scans;

  /// An entity's acquire has a ticket, the ID by which it can be cancelled.
  /// That ticket is this number plus the entity's serial number.
  std::uint64_t first_ticket = 0;
  /// Controls the retries of the releases of all entities.
  repeats_ptr repeats = make_repeats();
  /// Maps the actor ID of each worker to the serial number of its entity.
  std::unordered_map<caf::actor_id, std::uint64_t> workers{};
  /// The serial numbers of the entities whose `advance` must be called before
  /// the HOST's current handler returns.
  std::vector<std::uint64_t> touched{};
  std::array<std::size_t, entity_phase_count> in_phase{};

  /// How many entities are in the phases from `first` to `last`.
  std::size_t count(entity_phase first, entity_phase last) const;

  bool has_room() const;

  bool may_stop() const;
};

/// An entity that has a lease, a request, or both. It turns messages into the
/// events of entity_state, and carries out the effects. Its owner must call
/// `advance` after each other member function that is not const.
class activation : immovable {
public:
  activation(activation_context& shared, std::uint64_t number,
             hosted_shard& shard, const std::string& name);

  /// Kills the worker if one is left, as after a failure of the HOST. The
  /// entity's lease then lapses.
  ~activation();

  const std::uint64_t serial;
  hosted_shard& home;
  const std::string& id;

  const entity_state& state() const {
    return state_;
  }

  std::size_t queue_size() const {
    return queue_.size();
  }

  /// Whether the worker has had its current request since `when` or earlier,
  /// and has neither answered it nor left the answer to `store_then`.
  bool waits_since(host_time when) const;

  /// Takes all steps that are possible now, and returns the last effect.
  entity_effect advance(host_time now);

  /// When `advance` must be called next, unless a message comes first.
  host_time next_advance(host_time now) const;

  void enqueue(queued_request x, host_time now);

  /// Fails the queued requests whose deadline is `until` or earlier, except the
  /// one that the worker is handling.
  void refuse_waiting(const std::string& why, ec also,
                      host_time until = host_time::max());

  void on_granted(assignment job);

  /// Takes an answer of the entity's worker or of the LEASE.
  void on_answer(relayed_answer& got, host_time now);

  void on_alarm_asked();

  void on_result(work_result result);

  /// Stops the worker.
  void dismiss(const caf::error& reason);

  void on_worker_down(const caf::error& reason);

  /// Reports the end of a singleton's run to its SLOT.
  void end_session();

  void on_released(const run_report& got);

private:
  /// An answer to a request, which may have to wait until the entity's alarm is
  /// stored.
  struct answered_call {
    queued_request request;
    caf::message content;
    /// Why the request is not known to have taken effect.
    caf::error failure;
  };

  /// What is known about how a run ends. It is collected from when the worker
  /// begins to end until the lease has been released.
  struct ending {
    std::optional<work_result> reported;
    caf::error exit_reason;
    work_result result;
    /// The answer of a worker that was quitting, which waits for the release.
    std::optional<answered_call> last_call;
    /// The digest of the state that the store shows, if that is known.
    std::optional<std::uint64_t> state;
    bool awaits_state = false;
    bool has_failed = false;
    /// The entity's record is deleted instead of released.
    bool forgets = false;
    /// The exit mode that the release has recorded, and the release's error
    /// code.
    exit_mode recorded = exit_mode::none;
    ec release_code = ec::deadline_exceeded;
  };

  // -- steps and the start of a run: activation.cpp ---------------------------

  entity_effect step(const entity_events::any& event);

  entity_events::recheck circumstances(host_time now, bool is_open) const;

  queue_head head() const;

  void carry_out(entity_effect effect, const entity_state& before,
                 host_time now);

  void acquire();

  void on_acquired(caf::message& got, host_time now);

  /// A digest for comparing states; 0 if there is no state. States are compared
  /// only if the entity's last run ended as `retired`. Otherwise every state
  /// gets the digest 1, which saves hashing it.
  std::uint64_t digest_of_state(const std::optional<std::string>& state) const;

  void start_worker(host_time now);

  std::string name() const;

  /// Identifies the latest request that this activation has sent to its worker
  /// or to the LEASE.
  relay_key key() const {
    return {serial, calls_};
  }

  relay_key next_key() {
    return {serial, ++calls_};
  }

  // -- requests and alarms: activation_calls.cpp ------------------------------

  void return_waiting();

  void expire_waiting(host_time now);

  /// After an answer, fails the next requests whose callers would probably have
  /// left before their own answers.
  void refuse_hopeless(host_time now);

  /// How long a message whose sender awaits no answer may wait in a queue that
  /// does not move.
  duration patience() const;

  void dispatch(host_time now);

  /// True unless it is certain that the worker has not begun the current
  /// request.
  bool may_have_begun() const;

  bool is_promised() const;

  void on_reply(caf::message content, host_time now);

  void time_out();

  /// Answers the current request with unknown_outcome.
  void fail_call(const std::string& why, ec also = ec::none);

  /// Answers a request. If the request has set an alarm or was itself an alarm,
  /// the alarm's record is updated too, and the answer waits for that unless it
  /// already reports a failure.
  void finish_call(answered_call call);

  /// Whether the worker has asked for an alarm that is not confirmed yet.
  bool has_new_alarm();

  /// The alarm_keeper of this run, which is created on first use.
  alarm_keeper& alarm();

  // -- the end of a run: activation_end.cpp -----------------------------------

  ending& end();

  void stop_worker(const caf::error& reason);

  void forget_worker();

  void abandon_worker();

  void conclude(const entity_state& before);

  void return_grant();

  /// Reads the entity's state and alarm from the store, if they decide how its
  /// record is released or whether it is deleted.
  void inspect();

  /// Whether the entity's type and ID are short enough for the work IDs of an
  /// alarm's records.
  bool has_short_name() const;

  bool may_have_alarm() const;

  bool may_release(bool is_due) const;

  bool is_written() const;

  /// Whether the entity's record can be deleted, because no state, alarm or
  /// failure is left to remember.
  bool is_record_needless() const;

  void release();

  void rest();

  /// Sends the worker's last answer, which was held back until the lease was
  /// released. The worker's last change of its alarm is confirmed only if the
  /// run has ended well.
  void finish_last_call();

  activation_context& shared_;
  entity_state state_;
  std::uint16_t calls_ = 0;
  /// Failed acquires in a row, and why the last one failed.
  int attempts_ = 0;
  std::unique_ptr<std::string> problem_;
  request_queue queue_;
  /// When the time limit or the pause of the current phase is over.
  host_time due_;
  host_time dispatched_at_;
  /// The time at which the lease on the alarm's record is released, if the
  /// entity is idle and has not used its alarm again by then.
  host_time quiet_at_ = host_time::max();
  /// Set from the grant until the worker starts and takes the assignment.
  std::unique_ptr<assignment> job_;
  token tok_;
  lease_window_ptr window_;
  /// The cache that lease_window::held_cheaply keeps between its calls.
  mutable std::int64_t safe_tick_ = 0;
  std::shared_ptr<work_control> control_;
  exit_mode found_exit_ = exit_mode::none;
  /// The digest of the state that came with the grant: see `digest_of_state`.
  std::uint64_t found_state_ = 0;
  caf::actor worker_;
  detail::gate* gate_ = nullptr;
  std::shared_ptr<alarm_keeper> alarm_;
  std::unique_ptr<ending> end_;
};

} // namespace leasehold::internal
