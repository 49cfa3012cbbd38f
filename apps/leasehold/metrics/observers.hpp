// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/observer.hpp"

#include <functional>
#include <memory>
#include <utility>

namespace leasehold::app {

/// Forwards each event to two observers, in order.
template <class Observer>
class fan_out : public Observer {
public:
  fan_out(std::shared_ptr<Observer> first, std::shared_ptr<Observer> second)
    : first_(std::move(first)), second_(std::move(second)) {
    // nop
  }

protected:
  template <class Member, class... Ts>
  void tell(Member event, const Ts&... xs) {
    std::invoke(event, *first_, xs...);
    std::invoke(event, *second_, xs...);
  }

private:
  std::shared_ptr<Observer> first_;
  std::shared_ptr<Observer> second_;
};

class lease_observers final : public fan_out<lease_observer> {
public:
  using fan_out::fan_out;

  void on_acquire(std::string_view work_id, const token& tok,
                  const prior& found, const result_info& info) override {
    tell(&lease_observer::on_acquire, work_id, tok, found, info);
  }

  void on_checkpoint(const token& tok, std::size_t state_bytes,
                     const result_info& info) override {
    tell(&lease_observer::on_checkpoint, tok, state_bytes, info);
  }

  void on_renew(const token& tok, int attempt, duration left,
                const result_info& info) override {
    tell(&lease_observer::on_renew, tok, attempt, left, info);
  }

  void on_release(const token& tok, exit_mode mode,
                  const result_info& info) override {
    tell(&lease_observer::on_release, tok, mode, info);
  }

  void on_read_checkpoint(const token& tok, const prior& found,
                          const result_info& info) override {
    tell(&lease_observer::on_read_checkpoint, tok, found, info);
  }

  void on_forget(const token& tok, const result_info& info) override {
    tell(&lease_observer::on_forget, tok, info);
  }

  void on_fenced(const token& tok, std::string_view operation) override {
    tell(&lease_observer::on_fenced, tok, operation);
  }

  void on_window_low(const token& tok, duration left, int attempts,
                     std::string_view last_error) override {
    tell(&lease_observer::on_window_low, tok, left, attempts, last_error);
  }

  void on_window_safe(const token& tok, duration left) override {
    tell(&lease_observer::on_window_safe, tok, left);
  }

  void on_lost(const token& tok, const loss_report& report) override {
    tell(&lease_observer::on_lost, tok, report);
  }
};

class pool_observers final : public fan_out<pool_observer> {
public:
  using fan_out::fan_out;

  void on_slot_acquired(const token& tok, const prior& found) override {
    tell(&pool_observer::on_slot_acquired, tok, found);
  }

  void on_slot_lost(const token& tok, ec cause,
                    std::string_view detail) override {
    tell(&pool_observer::on_slot_lost, tok, cause, detail);
  }

  void on_slot_backoff(std::string_view work_id, const token& tok, ec cause,
                       std::string_view detail, duration pause) override {
    tell(&pool_observer::on_slot_backoff, work_id, tok, cause, detail, pause);
  }

  void on_slot_released(const token& tok, exit_mode mode) override {
    tell(&pool_observer::on_slot_released, tok, mode);
  }

  void on_slot_retired(const token& tok) override {
    tell(&pool_observer::on_slot_retired, tok);
  }

  void on_slot_dead(std::string_view work_id, ec cause,
                    std::string_view detail) override {
    tell(&pool_observer::on_slot_dead, work_id, cause, detail);
  }

  void on_slot_stuck(const token& tok, duration since) override {
    tell(&pool_observer::on_slot_stuck, tok, since);
  }
};

class leader_observers final : public fan_out<leader_observer> {
public:
  using fan_out::fan_out;

  void on_elected(const token& tok, const prior& found) override {
    tell(&leader_observer::on_elected, tok, found);
  }

  void on_lost(const token& tok, ec cause, std::string_view detail) override {
    tell(&leader_observer::on_lost, tok, cause, detail);
  }

  void on_relinquished(const token& tok, exit_mode mode) override {
    tell(&leader_observer::on_relinquished, tok, mode);
  }
};

} // namespace leasehold::app
