// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/caf.hpp"
#include "leasehold/log/held_leases.hpp"
#include "leasehold/log/log.hpp"
#include "leasehold/observer.hpp"
#include "leasehold/process/supervisor.hpp"

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>
#include <set>
#include <string>

namespace leasehold::app {

/// Notes when the store stops answering, or refuses every claim, and when it
/// works again: one line each, and one a minute in between with a count,
/// however many leases ask. Shared by all pools of the process; thread-safe.
class outage_log {
public:
  enum class call : std::uint8_t { acquire, checkpoint, other };

  /// @param settled How long no call has failed before a look can end an
  ///                outage: longer than the pause between two attempts.
  explicit outage_log(logger& log, duration settled = std::chrono::seconds{10})
    : log_(log), settled_(settled) {
    // nop
  }

  void note(call what, const result_info& info);

  /// Somebody has looked at the store, and all was well there.
  void note_good_look();

  bool down() const noexcept {
    return down_;
  }

private:
  void go_down(const result_info& info);

  logger& log_;
  const duration settled_;
  std::atomic<bool> down_{false};
  /// There are failures that may be an outage.
  std::atomic<bool> doubtful_{false};
  /// The kind of failure that was written down last.
  bool refused_ = false;
  std::mutex mtx_;
  std::chrono::steady_clock::time_point since_;
  std::chrono::steady_clock::time_point last_line_;
  std::chrono::steady_clock::time_point last_failure_;
  std::uint64_t failures_ = 0;
};

/// Why a lease was lost, and what to do about it.
std::string explain_loss(const loss_report& report);

/// Remembers the runs that have ended because their lease was lost, from the
/// end of their work until the slot says what comes next. Thread-safe.
class lost_runs {
public:
  void note(const token& tok) {
    std::lock_guard guard{mtx_};
    numbers_.insert(tok.number());
  }

  /// Whether it was noted.
  bool take(const token& tok) {
    std::lock_guard guard{mtx_};
    return numbers_.erase(tok.number()) > 0;
  }

private:
  std::mutex mtx_;
  std::set<std::int64_t> numbers_;
};

/// What a command of a pool wanted to store and could not.
void log_refusal(logger& log, const outage_log& outages,
                 const std::string& pool, const token& tok,
                 const caf::error& why);

/// Has a supervisor tell the log what a person must look at.
void tell_of_trouble(process::supervisor_options& options, logger& log);

/// Lease events of one pool in the log.
class lease_log : public lease_observer {
public:
  lease_log(logger& log, outage_log& outages, held_leases& held,
            std::string pool, duration ttl)
    : log_(log), outages_(outages), held_(held), pool_(std::move(pool)),
      ttl_(ttl) {
    // nop
  }

  void on_acquire(std::string_view work_id, const token& tok,
                  const prior& found, const result_info& info) override;

  void on_checkpoint(const token& tok, std::size_t state_bytes,
                     const result_info& info) override;

  void on_renew(const token& tok, int attempt, duration left,
                const result_info& info) override;

  void on_release(const token& tok, exit_mode mode,
                  const result_info& info) override;

  void on_window_low(const token& tok, duration left, int attempts,
                     std::string_view last_error) override;

  void on_window_safe(const token& tok, duration left) override;

  void on_lost(const token& tok, const loss_report& report) override;

private:
  logger& log_;
  outage_log& outages_;
  held_leases& held_;
  std::string pool_;
  duration ttl_;
};

/// Slot events of one pool in the log.
class pool_log : public pool_observer {
public:
  pool_log(logger& log, const outage_log& outages,
           std::shared_ptr<lost_runs> lost, std::string pool)
    : log_(log), outages_(outages), lost_(std::move(lost)),
      pool_(std::move(pool)) {
    // nop
  }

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

private:
  logger& log_;
  const outage_log& outages_;
  std::shared_ptr<lost_runs> lost_;
  std::string pool_;
};

/// Terms of one election in the log.
class leader_log : public leader_observer {
public:
  leader_log(logger& log, std::string election)
    : log_(log), election_(std::move(election)) {
    // nop
  }

  void on_elected(const token& tok, const prior& found) override;

  void on_lost(const token& tok, ec cause, std::string_view detail) override;

  void on_relinquished(const token& tok, exit_mode mode) override;

private:
  logger& log_;
  std::string election_;
};

/// Sweeps in the log.
class sweep_log : public vacuum_observer {
public:
  explicit sweep_log(logger& log) : log_(log) {
    // nop
  }

  void on_sweep(duration retention, bool include_expired, std::uint64_t deleted,
                const result_info& info) override;

private:
  logger& log_;
};

} // namespace leasehold::app
