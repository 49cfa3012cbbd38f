// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/entities/alarm_keeper.hpp"
#include "leasehold/entities/entity_state.hpp"
#include "leasehold/entities/request_queue.hpp"
#include "leasehold/entities/shard_table.hpp"

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>

namespace leasehold::internal {

/// What the activations of one HOST share.
struct activation_context {
  host_context& host;
  host_clients& clients;
  shard_table& shards;
  relay& requests;
  store_calls& store;
  entity_roster& roster;
  lapsed_scan& lapsed;
  std::span<marker_scan> scans;

  /// Plus a serial number, it names an acquire.
  std::uint64_t first_ticket = 0;
  /// For the releases of all entities.
  repeats_ptr repeats = make_repeats();
  /// The serial number of the entity of each worker.
  std::unordered_map<caf::actor_id, std::uint64_t> workers{};
  /// The entities that must look again before the HOST's turn ends.
  std::vector<std::uint64_t> touched{};
  std::array<std::size_t, entity_phase_count> in_phase{};

  /// How many entities are in the phases from `first` to `last`.
  std::size_t count(entity_phase first, entity_phase last) const;

  bool has_room() const;

  bool may_stop() const;
};

/// An entity that has a lease, a request, or both. It turns messages into the
/// events of entity_state, and carries out the effects. Its owner calls
/// `advance` after any other member that is not const.
class activation {
public:
  activation(activation_context& shared, std::uint64_t number,
             hosted_shard& shard, const std::string& name);

  activation(const activation&) = delete;
  activation& operator=(const activation&) = delete;

  /// Kills the worker that a failure of the HOST has left. Its lease lapses.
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

  /// Whether its handler began a call before `when`, and has neither answered
  /// it nor passed it on to `store_then`.
  bool waits_since(host_time when) const;

  /// Takes all steps that are possible now, and returns the last effect.
  entity_effect advance(host_time now);

  /// When `advance` is due again.
  host_time next_look(host_time now) const;

  void enqueue(queued_request x, host_time now);

  /// Fails the requests that wait, and that expire by `until`.
  void refuse_waiting(const std::string& why, ec also,
                      host_time until = host_time::max());

  void on_granted(assignment job);

  /// An answer of its worker or of the LEASE.
  void on_answer(relayed_answer& got, host_time now);

  void on_alarm_asked();

  void on_result(work_result result);

  /// Stops the worker.
  void dismiss(const caf::error& reason);

  void on_worker_down(const caf::error& reason);

  /// Hands the end of a singleton to its SLOT.
  void end_session();

  void on_released(const run_report& got);

private:
  /// An answer that may have to wait for the alarm.
  struct answered_call {
    queued_request request;
    caf::message content;
    /// Why the request is not known to have taken effect.
    caf::error failure;
  };

  /// From the first sign that a run ends until its release is over.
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
    /// Its record is deleted instead of released.
    bool forgets = false;
    /// As in the run_report of the release.
    exit_mode recorded = exit_mode::none;
    ec release_code = ec::deadline_exceeded;
  };

  // -- steps and the start of a run: activation.cpp ---------------------------

  entity_effect step(const entity_events::any& event);

  entity_events::look circumstances(host_time now, bool is_open) const;

  queue_head head() const;

  void carry_out(entity_effect effect, const entity_state& before,
                 host_time now);

  void acquire();

  void on_acquired(caf::message& got, host_time now);

  /// 0 without a state. Only the state of a retired entity is compared, so all
  /// others have the digest 1.
  std::uint64_t digest_of_state(const std::optional<std::string>& state) const;

  void start_worker(host_time now);

  std::string name() const;

  /// Names its latest request, to its worker or to the LEASE.
  relay_key key() const {
    return {serial, calls_};
  }

  relay_key next_key() {
    return {serial, ++calls_};
  }

  // -- requests and alarms: activation_calls.cpp ------------------------------

  void return_waiting();

  void expire_waiting(host_time now);

  /// How long a patient request waits in a queue that does not move.
  duration patience() const;

  void dispatch(host_time now);

  /// True unless it is certain that the worker has not begun its request.
  bool may_have_begun() const;

  bool is_promised() const;

  void on_reply(caf::message content, host_time now);

  void time_out();

  /// Answers the first request with unknown_outcome.
  void fail_call(const std::string& why, ec also = ec::none);

  /// Settles the alarm that the request has set or was, and then answers.
  void finish_call(answered_call call);

  /// Whether the worker has asked for an alarm that is not confirmed yet.
  bool has_new_alarm();

  /// Makes the keeper of this run, if there is none yet.
  alarm_keeper& alarm();

  // -- the end of a run: activation_end.cpp -----------------------------------

  ending& end();

  void stop_worker(const caf::error& reason);

  void forget_worker();

  void abandon_worker();

  void conclude(const entity_state& before);

  void return_grant();

  /// Reads the state and the alarm, if the release depends on them.
  void inspect();

  /// Whether its type and ID leave room for the records of an alarm.
  bool has_short_name() const;

  bool may_have_alarm() const;

  bool may_release(bool is_due) const;

  bool is_written() const;

  /// Whether nothing is left that its record would be needed for.
  bool is_record_needless() const;

  void release();

  void rest();

  /// Confirms what the worker has done to its alarm, if the run has ended well.
  void finish_last_call();

  /// The lease may lapse, and must then be released.
  void leave_to_lapse();

  activation_context& shared_;
  entity_state state_;
  std::uint16_t calls_ = 0;
  /// Failed acquires in a row, and why the last one failed.
  int attempts_ = 0;
  std::unique_ptr<std::string> problem_;
  request_queue queue_;
  /// When the phase is over.
  host_time due_;
  host_time dispatched_at_;
  /// When the keeper may let go of the alarm's record.
  host_time quiet_at_ = host_time::max();
  entity_roster::entry rostered_;
  /// From the grant until the worker takes it.
  std::unique_ptr<assignment> job_;
  token tok_;
  lease_window_ptr window_;
  /// For lease_window::held_cheaply.
  mutable std::int64_t safe_tick_ = 0;
  std::shared_ptr<work_control> control_;
  exit_mode found_exit_ = exit_mode::none;
  /// See `digest_of_state`.
  std::uint64_t found_state_ = 0;
  caf::actor worker_;
  detail::gate* gate_ = nullptr;
  std::shared_ptr<alarm_keeper> alarm_;
  std::unique_ptr<ending> end_;
};

} // namespace leasehold::internal
