// SPDX-License-Identifier: Apache-2.0
#include "leasehold/leader.hpp"

#include "leasehold/retry.hpp"
#include "leasehold/runner/runner.hpp"
#include "leasehold/settings/overrides.hpp"

#include <algorithm>
#include <utility>

namespace leasehold {

caf::error check(const leader_options& options) {
  if (!options.lease)
    return fail(ec::leader_lease_required, {}, ec::config_invalid);
  if (!options.work)
    return fail(ec::leader_fn_required, {}, ec::config_invalid);
  return {};
}

namespace internal {

namespace {

/// Passes the events of a LEADER's SLOTs on to its leader_observer, as events
/// of the election.
class elected_event : public pool_observer {
public:
  explicit elected_event(leader_observer_ptr to) : to_(std::move(to)) {
    // nop
  }

  void on_slot_acquired(const token& tok, const prior& found) override {
    to_->on_elected(tok, found);
  }

  void on_slot_backoff(std::string_view name, const token&, ec cause,
                       std::string_view detail, duration) override {
    to_->on_election_failed(name, cause, detail);
  }

private:
  leader_observer_ptr to_;
};

} // namespace

bool is_relinquished(const run_report& got) {
  return got.lost == ec::none
         && (got.recorded == exit_mode::finished
             || got.recorded == exit_mode::retired);
}

duration pause_before(const run_report& got, duration idle, duration backoff,
                      double fraction) {
  if (got.code == ec::fenced)
    return duration::zero();
  if (got.tok.empty()) {
    if (got.code == ec::lease_held || got.code == ec::paused)
      return jittered(idle > duration::zero() ? std::min(idle, max_duration)
                                              : std::chrono::seconds{1},
                      fraction);
    // The caller has cancelled or run out of time, so reply at once.
    if (got.code == ec::cancelled || got.code == ec::deadline_exceeded)
      return duration::zero();
  }
  return std::clamp(backoff, duration::zero(), max_duration);
}

namespace {

/// The term_handler of a LEADER: tells the observer how a term has ended.
struct term_end {
  duration operator()(const run_report& got, bool is_stopped) const {
    if (got.lost != ec::none)
      options_.observer->on_lost(got.tok, got.lost, got.detail);
    else if (is_relinquished(got))
      options_.observer->on_relinquished(got.tok, got.recorded);
    else if (!got.tok.empty() && !is_stopped && got.code != ec::none
             && got.code != ec::handover && got.code != ec::paused)
      options_.observer->on_term_failed(got.tok, got.code, got.detail);
    return pause_before(got, options_.idle, options_.backoff,
                        options_.random->fraction());
  }

  leader_options options_;
};

} // namespace

} // namespace internal

spawned<leader_actor> spawn_leader(caf::actor_system& sys,
                                   leader_options options) {
  if (auto err = check(options))
    return err;
  if (auto err = internal::apply_overrides(sys, {{"idle", &options.idle},
                                                 {"backoff", &options.backoff},
                                                 {"cleanup", &options.cleanup},
                                                 {"grace", &options.grace}}))
    return err;
  if (!options.observer)
    options.observer = std::make_shared<leader_observer>();
  if (!options.random)
    options.random = system_random();
  runner_options terms{options.lease, options.work,   options.cleanup,
                       options.grace, options.random, options.obeys_wishes,
                       options.policy};
  terms.skips_retired = options.skips_retired;
  terms.progress_within = options.progress_within;
  return leader_actor{internal::spawn_runner_impl(
    sys, std::move(terms),
    std::make_shared<internal::elected_event>(options.observer),
    internal::term_end{options})};
}

} // namespace leasehold
