// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/metrics/status.hpp"
#include "leasehold/observer.hpp"

#include <map>
#include <mutex>
#include <string>
#include <vector>

namespace leasehold::app {

/// What every unit of one pool is doing, from what its LEASE and its slots
/// tell. Thread-safe.
class pool_board : public lease_observer, public pool_observer {
public:
  pool_board(std::string name, std::uint32_t max_held, duration ttl,
             duration margin);

  /// The units of the pool from now on. Those that stay keep what is known.
  void set_work(const std::vector<std::string>& work_ids);

  pool_status status() const;

  void on_acquire(std::string_view work_id, const token& tok,
                  const prior& found, const result_info& info) override;

  void on_checkpoint(const token& tok, std::size_t state_bytes,
                     const result_info& info) override;

  void on_renew(const token& tok, int attempt, duration left,
                const result_info& info) override;

  void on_release(const token& tok, exit_mode mode,
                  const result_info& info) override;

  void on_lost(const token& tok, const loss_report& report) override;

  void on_slot_acquired(const token& tok, const prior& found) override;

  void on_slot_lost(const token& tok, ec cause,
                    std::string_view detail) override;

  void on_slot_backoff(std::string_view work_id, const token& tok, ec cause,
                       std::string_view detail, duration pause) override;

  void on_slot_released(const token& tok, exit_mode mode) override;

  void on_slot_retired(const token& tok) override;

  void on_slot_dead(std::string_view work_id, ec cause,
                    std::string_view detail) override;

  /// It has failed so often in a row that it is kept without running.
  void note_quarantine(const token& tok, std::uint32_t failures,
                       std::string_view detail);

  /// Another holder has it, which the pool has learnt without an attempt.
  void note_elsewhere(std::string_view work_id);

  void note_share(std::uint32_t members, std::uint32_t share);

  void note_interrupt(release_reason reason);

  void note_next_due(std::int64_t time_us);

private:
  /// Null for units that left the pool.
  unit_status* find(std::string_view work_id);

  /// Null as well if a newer lease was granted since.
  unit_status* find(const token& tok);

  /// Its lease was confirmed by a request that took so long.
  void extend(unit_status& unit, duration took) const;

  static void enter(unit_status& unit, unit_phase phase);

  /// Without its units.
  pool_status pool_;
  duration margin_;
  mutable std::mutex mtx_;
  std::map<std::string, unit_status, std::less<>> units_;
};

} // namespace leasehold::app
