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

/// Passes the events of a LEADER's SLOTs on, as events of the election.
void tell_as_election(const event_stream_ptr& to, const event_view& x) {
  if (x.kind == event_kind::slot_acquired)
    to->on_event({.kind = event_kind::elected, .tok = x.tok, .found = x.found});
  else if (x.kind == event_kind::slot_backoff)
    to->on_event({.kind = event_kind::election_failed,
                  .work_id = x.work_id,
                  .result = x.result});
}

} // namespace

bool is_relinquished(const run_report& got) {
  return got.lost == ec::none
         && (got.recorded == exit_mode::finished
             || got.recorded == exit_mode::retired
             || (got.recorded == exit_mode::abandoned && got.work == ec::none
                 && got.reason != release_reason::none));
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
      options_.observer->on_event(
        {.kind = event_kind::leader_lost,
         .tok = got.tok,
         .result = {.code = got.lost, .detail = got.detail}});
    else if (is_relinquished(got))
      options_.observer->on_event({.kind = event_kind::relinquished,
                                   .tok = got.tok,
                                   .exit = got.recorded});
    else if (!got.tok.empty() && !is_stopped && got.code != ec::none
             && got.code != ec::handover && got.code != ec::paused)
      options_.observer->on_event(
        {.kind = event_kind::term_failed,
         .tok = got.tok,
         .result = {.code = got.code, .detail = got.detail}});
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
    options.observer = stream_events_to({});
  if (!options.random)
    options.random = internal::system_random();
  runner_options setup{options.lease, options.work,   options.cleanup,
                       options.grace, options.random, options.obeys_wishes,
                       options.policy};
  setup.afresh = false;
  setup.progress_within = options.progress_within;
  return leader_actor{internal::spawn_runner_impl(
    sys, std::move(setup),
    stream_events_to(
      {std::bind_front(internal::tell_as_election, options.observer)}),
    internal::term_end{options})};
}

} // namespace leasehold
