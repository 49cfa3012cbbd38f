// SPDX-License-Identifier: Apache-2.0
#include "leasehold/metrics/pool_board.hpp"

#include "leasehold/protocol/run_end.hpp"

#include <utility>

namespace leasehold::app {

using std::chrono::steady_clock;

namespace {

void enter_phase(unit_status& unit, shown_phase phase) {
  unit.phase = phase;
  unit.since = steady_clock::now();
}

/// Keeps `since` if the unit is in that phase already.
void keep_phase(unit_status& unit, shown_phase phase) {
  if (unit.phase != phase)
    enter_phase(unit, phase);
}

std::string problem_of(const result_info& x) {
  return x.detail.empty() ? to_string(x.code) : std::string{x.detail};
}

} // namespace

pool_board::pool_board(std::string name, std::uint32_t max_held, duration ttl,
                       const held_leases& held)
  : held_(held), pool_{std::move(name), max_held, ttl, {}} {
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
  held_.fill_in(result);
  return result;
}

void pool_board::read(const event_view& x) {
  // The most frequent event changes no phase.
  if (x.kind == event_kind::renew)
    return;
  std::lock_guard guard{mtx_};
  if (x.kind == event_kind::fleet_share) {
    pool_.members = x.members;
    pool_.share = x.share;
  } else if (x.kind == event_kind::fleet_interrupt) {
    ++(x.reason == release_reason::pause ? pool_.pauses : pool_.handovers);
  } else if (auto pos = units_.find(x.work_id); pos != units_.end()) {
    update(pos->second, x);
  }
}

void pool_board::update(unit_status& unit, const event_view& x) const {
  auto code = x.result.code;
  switch (x.kind) {
    case event_kind::acquire:
      if (code == ec::lease_held || code == ec::not_due)
        keep_phase(unit, code == ec::not_due ? shown_phase::idle
                                             : shown_phase::elsewhere);
      return;
    case event_kind::fleet_elsewhere:
      return keep_phase(unit, shown_phase::elsewhere);
    case event_kind::checkpoint:
      if (code == ec::none && is_held(x.tok)) {
        unit.stored_at = steady_clock::now();
        unit.state_bytes = x.state_bytes;
      }
      return;
    case event_kind::lost:
      // If the unit is still held, the loss was that of an older lease.
      if (held_.number_of(x.work_id) != 0)
        return;
      unit.problem = to_string(code);
      if (unit.phase == shown_phase::running)
        enter_phase(unit, shown_phase::stopping);
      return;
    case event_kind::slot_acquired:
      if (!is_held(x.tok))
        return;
      unit.stored_at.reset();
      unit.state_bytes.reset();
      if (x.found.state)
        unit.state_bytes = x.found.state->size();
      unit.prior_exit = x.found.exit;
      unit.prior_holder = x.found.holder_id;
      return enter_phase(unit, shown_phase::running);
    case event_kind::slot_lost:
      return enter_phase(unit, shown_phase::acquiring);
    case event_kind::slot_backoff:
      unit.problem = problem_of(x.result);
      // Without a token it was the store's failure.
      if (!x.tok.empty() && !internal::is_loss(code))
        ++unit.failures_in_a_row;
      unit.again_at = steady_clock::now() + x.span;
      return keep_phase(unit, shown_phase::backoff);
    case event_kind::slot_released:
      if (x.exit == exit_mode::finished || x.exit == exit_mode::retired) {
        unit.failures_in_a_row = 0;
        unit.problem.clear();
      }
      return enter_phase(unit, shown_phase::idle);
    case event_kind::slot_gave_up:
      unit.problem = x.note->detail;
      if (auto& standing = x.note->standing)
        unit.failures_in_a_row = standing->failures;
      return enter_phase(unit, x.note->ending == run_ending::quarantined
                                 ? shown_phase::quarantined
                                 : shown_phase::idle);
    case event_kind::fleet_waiting:
      // A backoff of its own has begun with its failure.
      if (x.in_force || unit.phase != shown_phase::backoff
          || unit.again_at <= steady_clock::now())
        keep_phase(unit,
                   x.in_force ? shown_phase::quarantined : shown_phase::idle);
      return;
    case event_kind::slot_retired:
      return enter_phase(unit, shown_phase::retired);
    case event_kind::slot_dead:
      unit.problem = problem_of(x.result);
      return enter_phase(unit, shown_phase::dead);
    default:
      return;
  }
}

void pool_board::note_next_due(std::int64_t time_us) {
  std::lock_guard guard{mtx_};
  pool_.next_due_us = time_us;
}

bool pool_board::is_held(const token& tok) const {
  return held_.number_of(tok.work_id()) == tok.number();
}

} // namespace leasehold::app
