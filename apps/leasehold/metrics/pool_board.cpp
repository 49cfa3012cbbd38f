// SPDX-License-Identifier: Apache-2.0
#include "leasehold/metrics/pool_board.hpp"

#include "leasehold/protocol/run_end.hpp"

#include <utility>

namespace leasehold::app {

using std::chrono::steady_clock;

pool_board::pool_board(std::string name, std::uint32_t max_held, duration ttl,
                       duration margin)
  : pool_{std::move(name), max_held, ttl, {}}, margin_(margin) {
  // nop
}

void pool_board::set_work(const std::vector<std::string>& work_ids) {
  std::lock_guard guard{mtx_};
  auto old = std::exchange(units_, {});
  for (auto& work_id : work_ids) {
    if (auto node = old.extract(work_id)) {
      units_.insert(std::move(node));
      continue;
    }
    unit_status unit;
    unit.work_id = work_id;
    unit.since = steady_clock::now();
    units_.emplace(work_id, std::move(unit));
  }
}

pool_status pool_board::status() const {
  std::lock_guard guard{mtx_};
  auto result = pool_;
  result.units.reserve(units_.size());
  for (auto& [work_id, unit] : units_)
    result.units.push_back(unit);
  return result;
}

void pool_board::on_acquire(std::string_view work_id, const token& tok,
                            const prior&, const result_info& info) {
  std::lock_guard guard{mtx_};
  auto* unit = find(work_id);
  if (unit == nullptr)
    return;
  if (info.code == ec::lease_held || info.code == ec::not_due) {
    unit->number = 0;
    auto phase
      = info.code == ec::not_due ? unit_phase::idle : unit_phase::elsewhere;
    if (unit->phase != phase)
      enter(*unit, phase);
  } else if (info.code == ec::none) {
    unit->number = tok.number();
    extend(*unit, info.took);
  }
}

void pool_board::on_checkpoint(const token& tok, std::size_t state_bytes,
                               const result_info& info) {
  std::lock_guard guard{mtx_};
  auto* unit = find(tok);
  if (unit == nullptr || info.code != ec::none)
    return;
  unit->stored_at = steady_clock::now();
  unit->state_bytes = state_bytes;
  extend(*unit, info.took);
}

void pool_board::on_renew(const token& tok, int, duration,
                          const result_info& info) {
  std::lock_guard guard{mtx_};
  if (auto* unit = find(tok); unit != nullptr && info.code == ec::none)
    extend(*unit, info.took);
}

void pool_board::on_release(const token& tok, exit_mode,
                            const result_info& info) {
  std::lock_guard guard{mtx_};
  if (auto* unit = find(tok);
      unit != nullptr && internal::is_released(info.code))
    unit->number = 0;
}

void pool_board::on_lost(const token& tok, const loss_report& report) {
  std::lock_guard guard{mtx_};
  auto* unit = find(tok);
  if (unit == nullptr)
    return;
  unit->number = 0;
  unit->problem = to_string(report.cause);
  if (unit->phase == unit_phase::running)
    enter(*unit, unit_phase::stopping);
}

void pool_board::on_slot_acquired(const token& tok, const prior& found) {
  std::lock_guard guard{mtx_};
  auto* unit = find(tok);
  if (unit == nullptr)
    return;
  enter(*unit, unit_phase::running);
  unit->stored_at.reset();
  unit->state_bytes.reset();
  if (found.state)
    unit->state_bytes = found.state->size();
  unit->prior_exit = found.exit;
  unit->prior_holder = found.holder_id;
}

void pool_board::on_slot_lost(const token& tok, ec, std::string_view) {
  std::lock_guard guard{mtx_};
  if (auto* unit = find(tok.work_id()))
    enter(*unit, unit_phase::acquiring);
}

void pool_board::on_slot_backoff(std::string_view work_id, const token& tok,
                                 ec cause, std::string_view detail,
                                 duration pause) {
  std::lock_guard guard{mtx_};
  auto* unit = find(work_id);
  if (unit == nullptr)
    return;
  if (unit->phase != unit_phase::backoff)
    enter(*unit, unit_phase::backoff);
  unit->problem = detail.empty() ? to_string(cause) : std::string{detail};
  // Without a token it was the store's failure.
  if (!tok.empty() && !internal::is_loss(cause))
    ++unit->failures_in_a_row;
  unit->again_at = steady_clock::now() + pause;
}

void pool_board::on_slot_released(const token& tok, exit_mode mode) {
  std::lock_guard guard{mtx_};
  auto* unit = find(tok.work_id());
  if (unit == nullptr)
    return;
  if (mode == exit_mode::finished || mode == exit_mode::retired) {
    unit->failures_in_a_row = 0;
    unit->problem.clear();
  }
  enter(*unit, unit_phase::idle);
}

void pool_board::on_slot_retired(const token& tok) {
  std::lock_guard guard{mtx_};
  if (auto* unit = find(tok.work_id()))
    enter(*unit, unit_phase::retired);
}

void pool_board::on_slot_dead(std::string_view work_id, ec cause,
                              std::string_view detail) {
  std::lock_guard guard{mtx_};
  auto* unit = find(work_id);
  if (unit == nullptr)
    return;
  enter(*unit, unit_phase::dead);
  unit->problem = detail.empty() ? to_string(cause) : std::string{detail};
}

void pool_board::note_quarantine(const token& tok, std::uint32_t failures,
                                 std::string_view detail) {
  std::lock_guard guard{mtx_};
  auto* unit = find(tok);
  if (unit == nullptr)
    return;
  enter(*unit, unit_phase::quarantined);
  unit->problem = detail;
  unit->failures_in_a_row = failures;
}

void pool_board::note_elsewhere(std::string_view work_id) {
  result_info refusal;
  refusal.code = ec::lease_held;
  on_acquire(work_id, {}, {}, refusal);
}

void pool_board::note_share(std::uint32_t members, std::uint32_t share) {
  std::lock_guard guard{mtx_};
  pool_.members = members;
  pool_.share = share;
}

void pool_board::note_interrupt(release_reason reason) {
  std::lock_guard guard{mtx_};
  ++(reason == release_reason::pause ? pool_.pauses : pool_.handovers);
}

void pool_board::note_next_due(std::int64_t time_us) {
  std::lock_guard guard{mtx_};
  pool_.next_due_us = time_us;
}

unit_status* pool_board::find(std::string_view work_id) {
  auto pos = units_.find(work_id);
  return pos == units_.end() ? nullptr : &pos->second;
}

unit_status* pool_board::find(const token& tok) {
  auto* unit = find(tok.work_id());
  return unit != nullptr && unit->number == tok.number() ? unit : nullptr;
}

// As a LEASE counts: from before the request was sent.
void pool_board::extend(unit_status& unit, duration took) const {
  unit.window_end = steady_clock::now() - took + pool_.ttl - margin_;
}

void pool_board::enter(unit_status& unit, unit_phase phase) {
  unit.phase = phase;
  unit.since = steady_clock::now();
}

} // namespace leasehold::app
