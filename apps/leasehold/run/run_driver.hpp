// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/messages.hpp"
#include "leasehold/run/run_settings.hpp"
#include "leasehold/run/term_report.hpp"
#include "leasehold/run/wait_display.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

namespace leasehold::app {

/// What a driver tells its program. Called in the driver's thread.
struct driver_events {
  /// Completes what is known of the child.
  std::function<void(term_report&)> on_child;
  /// Returns the exit code of the program, should this be the last term.
  std::function<int(term_report&)> on_term;
  std::function<void(int exit_code)> on_end;
};

/// Tries to get the lease and runs the command, once or repeatedly, through a
/// RUNNER. `lead` needs no LEADER: the driver does its own pausing, after it
/// has reported a term.
class run_driver : public caf::event_based_actor {
public:
  /// @param settings, display Outlive the driver.
  run_driver(caf::actor_config& cfg, const run_settings& settings,
             runner_actor runner, lease_actor lease, backend_actor store,
             wait_display& display, driver_events events);

  const char* name() const override;

protected:
  caf::behavior make_behavior() override;

  void on_exit() override;

private:
  using time_point = caf::actor_clock::time_point;

  void begin_wait();

  /// Starts a term. Looks for a pause first, to leave a paused record
  /// untouched.
  void begin_term();

  void attempt(bool wait);

  void on_success(const run_result& got);

  void on_failure(const caf::error& err);

  enum class obstacle : std::uint8_t { none, holder, store, pause };

  /// Tells the user what we are waiting for.
  void wait_for(obstacle what, std::string text);

  /// Before another attempt.
  void pause(caf::actor_clock::duration_type time);

  void conclude(term_report& report);

  /// Releases a lock with the exit that it found.
  void release_lock(term_report report);

  /// Deletes a record unless it has a state, then ends.
  void forget(const token& tok, term_report report);

  /// Finds out who has taken the lease away.
  void end_term(term_report& report);

  /// Finds out who has taken a lost lease.
  void explain_term(term_report& report);

  std::string explain_fence(const backend::listing& now) const;

  void finish_term(term_report& report);

  bool should_repeat(const term_report& report) const;

  void refresh_display();

  void stop(stop_mode how);

  const run_settings& settings_;
  runner_actor runner_;
  lease_actor lease_;
  backend_actor store_;
  wait_display& display_;
  driver_events events_;
  /// When waiting ends.
  std::optional<time_point> wait_deadline_;
  bool waits_ = false;
  bool reads_wishes_ = false;
  bool refreshing_ = false;
  time_point next_refresh_;
  /// Who has the lease, as far as is known.
  std::string wait_reason_;
  /// When the pause between two terms ends, and what the program exits with if
  /// it is stopped before.
  std::optional<time_point> retry_at_;
  int exit_code_ = 0;
  /// What we wait for.
  obstacle obstacle_ = obstacle::none;
  bool stopping_ = false;
};

} // namespace leasehold::app
