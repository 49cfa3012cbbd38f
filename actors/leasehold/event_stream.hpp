// SPDX-License-Identifier: Apache-2.0
//
// The calls of all observer interfaces as one stream of events (ADR 56).
#pragma once

#include "leasehold/fleet/options.hpp"
#include "leasehold/observer.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace leasehold {

/// The observer member that an event stands for. Each kind lists the fields of
/// event_view that it sets, besides `tok` and `work_id`.
enum class event_kind : std::uint8_t {
  // The events of leases.
  acquire,         ///< `found`, `result`
  checkpoint,      ///< `result`, `state_bytes`
  renew,           ///< `result`, `attempt`, `window_left`
  release,         ///< `result`, `exit`
  read_checkpoint, ///< `found`, `result`
  forget,          ///< `result`
  fenced,          ///< `result.code`, `operation`
  window_low,      ///< `result.detail`, `attempt` (failures), `window_left`
  window_safe,     ///< `window_left`
  lost,            ///< `result`, `attempt` (failures), `span` (unconfirmed)
  overrun,         ///< `result.code`
  // The events of pools.
  slot_acquired, ///< `found`
  slot_lost,     ///< `result`
  slot_backoff,  ///< `result`, `span` (the pause)
  slot_released, ///< `exit`
  slot_retired,  ///< No further fields.
  slot_dead,     ///< `result`
  slot_stuck,    ///< `span` (the grace time)
  entity_failed, ///< `result`
  slot_gave_up,  ///< `result`, `note`
  // The events of leaders.
  elected,      ///< `found`
  leader_lost,  ///< `result`
  relinquished, ///< `exit`
  // The event of a vacuum.
  sweep, ///< `result`, `span` (the retention), `include_expired`, `deleted`
  // The events of the fleet.
  fleet_view,      ///< `view`
  fleet_share,     ///< `members`, `share`
  fleet_wish,      ///< `wish`, `in_force`
  fleet_elsewhere, ///< No further fields.
  fleet_interrupt, ///< `result.detail`, `reason`
  fleet_warning,   ///< `result`
  fleet_waiting,   ///< `in_force` (it is quarantined)
  // Further events of leaders.
  term_failed,     ///< `result`
  election_failed, ///< `result`
};

/// The arguments of one observer call. It borrows them, so it allocates nothing
/// and is valid only during the call.
struct event_view {
  static inline const token no_token{};
  static inline const prior no_prior{};

  event_kind kind = event_kind::acquire;
  /// Empty if the event concerns no lease.
  const token& tok = no_token;
  std::string_view work_id = tok.work_id();
  const prior& found = no_prior;
  /// The outcome of an operation, or the cause of a loss or failure.
  result_info result{};
  exit_mode exit = exit_mode::none;
  std::uint64_t state_bytes = 0;
  int attempt = 0;
  duration window_left{0};
  duration span{0};
  std::string_view operation{};
  bool include_expired = false;
  std::uint64_t deleted = 0;
  const fleet::view* view = nullptr;
  std::uint32_t members = 0;
  std::uint32_t share = 0;
  const fleet::wish* wish = nullptr;
  bool in_force = false;
  release_reason reason = release_reason::none;
  const run_note* note = nullptr;
};

/// Identifies one lease in a map. The token number alone does not, because
/// units may share it.
using lease_key = std::pair<std::int64_t, std::string>;

inline lease_key lease_key_of(const token& tok) {
  return {tok.number(), tok.work_id()};
}

/// Turns each call of the observers of leases, pools, leaders and vacuums into
/// one call of `on_event`.
class event_adapter : public lease_observer,
                      public pool_observer,
                      public leader_observer,
                      public vacuum_observer {
public:
  /// Runs in the actor that reports the event, so in several threads at once.
  /// Must return quickly and must not throw.
  virtual void on_event(const event_view& x) = 0;

  void on_acquire(std::string_view work_id, const token& tok,
                  const prior& found, const result_info& info) override;

  void on_checkpoint(const token& tok, std::size_t state_bytes,
                     const result_info& info) override;

  void on_renew(const token& tok, int attempt, duration left,
                const result_info& info) override;

  void on_release(const token& tok, exit_mode mode,
                  const result_info& info) override;

  void on_read_checkpoint(const token& tok, const prior& found,
                          const result_info& info) override;

  void on_forget(const token& tok, const result_info& info) override;

  void on_fenced(const token& tok, std::string_view operation) override;

  void on_window_low(const token& tok, duration left, int attempts,
                     std::string_view last_error) override;

  void on_window_safe(const token& tok, duration left) override;

  void on_lost(const token& tok, const loss_report& report) override;

  void on_overrun(const token& tok, ec cause) override;

  void on_slot_acquired(const token& tok, const prior& found) override;

  void on_slot_lost(const token& tok, ec cause,
                    std::string_view detail) override;

  void on_slot_backoff(std::string_view work_id, const token& tok, ec cause,
                       std::string_view detail, duration pause) override;

  void on_slot_released(const token& tok, exit_mode mode) override;

  void on_slot_retired(const token& tok) override;

  void on_slot_dead(std::string_view work_id, ec cause,
                    std::string_view detail) override;

  void on_slot_stuck(const token& tok, duration since) override;

  void on_entity_failed(std::string_view work_id, ec cause,
                        std::string_view detail) override;

  void on_slot_gave_up(const token& tok, const run_note& last) override;

  void on_elected(const token& tok, const prior& found) override;

  void on_lost(const token& tok, ec cause, std::string_view detail) override;

  void on_relinquished(const token& tok, exit_mode mode) override;

  void on_term_failed(const token& tok, ec cause,
                      std::string_view detail) override;

  void on_election_failed(std::string_view name, ec cause,
                          std::string_view detail) override;

  void on_sweep(duration retention, bool include_expired, std::uint64_t deleted,
                const result_info& info) override;
};

/// A function that gets each event, under the rules of event_adapter::on_event.
using event_reader = std::function<void(const event_view&)>;

/// An observer of every kind, the fleet's included, that passes each event to
/// its readers, in their order:
///
///     auto events = stream_events_to({count, print});
///     lease_options.observer = pool_options.observer = events;
///     pool_options.fleet.observer = events;
class event_stream final : public event_adapter, public fleet::observer {
public:
  explicit event_stream(std::vector<event_reader> readers);

  void on_event(const event_view& x) override;

  void on_view(const fleet::view& all) override;

  void on_share(std::uint32_t members, std::uint32_t share) override;

  void on_wish(const fleet::wish& wish, bool in_force) override;

  void on_elsewhere(std::string_view work_id) override;

  void on_interrupt(std::string_view work_id, release_reason reason,
                    std::string_view detail) override;

  void on_warning(ec code, std::string_view detail) override;

  void on_waiting(std::string_view work_id, bool is_quarantined) override;

private:
  const std::vector<event_reader> readers_;
};

using event_stream_ptr = std::shared_ptr<event_stream>;

/// An event_stream, ready to be assigned to all kinds of observer.
event_stream_ptr stream_events_to(std::vector<event_reader> readers);

} // namespace leasehold
