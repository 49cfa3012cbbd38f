// SPDX-License-Identifier: Apache-2.0
//
// The calls that run a work function: run, elect and run_pool.
#include "leasehold/blocking.hpp"
#include "leasehold/blocking/rendezvous.hpp"
#include "leasehold/fleet/control.hpp"
#include "leasehold/pool.hpp"
#include "leasehold/protocol/run_end.hpp"
#include "leasehold/protocol/run_series.hpp"
#include "leasehold/runner/runner.hpp"
#include "leasehold/slot/finishing.hpp"
#include "leasehold/waiting/waiters.hpp"
#include "leasehold/work.hpp"
#include "leasehold/worker/stuck_work.hpp"

#include <atomic>
#include <exception>
#include <mutex>
#include <shared_mutex>
#include <utility>

namespace leasehold::blocking {

namespace {

namespace actors = leasehold::internal;

/// Holds the work function of a pool. The pool's actors briefly outlive
/// run_pool. After run_pool has returned, they must neither call the function
/// nor destroy it, since it may own the client.
struct pool_function {
  work_result call(leasehold::internal::work_context& job) {
    std::shared_lock guard{calls};
    if (is_closed)
      return actors::unused_result(job.found.exit);
    const actors::finish_rule rule{finish, job.control->spec.get(), job.found};
    std::atomic<bool> may_go_on{finish > duration::zero()};
    const std::stop_callback on_stop{
      stop, [&, tok = job.tok] { may_go_on = rule.lets_go_on(tok); }};
    work_context context{job};
    auto result = fn(context);
    if (!may_go_on)
      job.note_stop(stop);
    return result;
  }

  /// Waits for the calls in progress.
  void close() {
    is_closed = true;
    std::unique_lock guard{calls};
    fn = nullptr;
  }

  work_function fn;
  std::stop_token stop;
  std::optional<duration> finish;
  std::shared_mutex calls;
  std::atomic<bool> is_closed{false};
};

using on_grant = std::function<void(const token&, const prior&)>;

actors::run_request request_of(const run_options& options) {
  actors::run_request request{.every = options.every,
                              .missed = options.missed,
                              .once = options.once,
                              .at_most_every = options.at_most_every,
                              .again = options.again,
                              .afresh = options.afresh,
                              .discard = options.discard,
                              .places = options.places,
                              .poll = options.poll,
                              .timeout = options.timeout,
                              .time_limit = options.time_limit,
                              .progress_within = options.progress_within,
                              .late_after = options.late_after};
  if (!options.due.empty())
    request.due = options.due;
  if (options.wait)
    request.wait = true;
  return request;
}

/// Performs one run, with its work on the calling thread. An exception of the
/// work is left in `thrown`.
run_report run_here(host& owner, const std::string& name,
                    const work_function& work, const run_options& options,
                    const actors::run_spec& spec, const on_grant& granted,
                    std::exception_ptr& thrown) {
  auto& stop = options.stop;
  auto handoff = std::make_shared<rendezvous>();
  if (stop.stop_requested())
    return handoff->refusal();
  auto runner
    = handoff->start(owner, name, spec, options.cleanup, options.grace);
  // Kill the `runner` actor on return, which also ends a run that is still
  // going on. After a normal exit message it would wait for its lease releases,
  // but waiting for those is the client's job.
  scope_exit end_runner{
    [runner] { caf::anon_send_exit(runner, caf::exit_reason::kill); }};
  auto given = handoff->wait_for_job(stop);
  if (!given)
    return handoff->refusal();
  scope_exit leave{[handoff] { handoff->finish(std::nullopt); }};
  auto tok = given->tok;
  {
    auto own_hold = owner.holds->add(
      name, [window = given->window] { return window->held(); });
    actors::work_context job{owner.system(), std::move(*given)};
    given.reset();
    std::stop_callback on_stop{stop, run_stopper{runner}};
    work_result got;
    try {
      if (granted)
        granted(tok, job.found);
      work_context context{job};
      got = work(context);
    } catch (const std::exception& x) {
      thrown = std::current_exception();
      got = {ec::work_threw, x.what(), {}};
    } catch (...) {
      thrown = std::current_exception();
      got.code = ec::work_threw;
      got.detail = "the work threw an exception";
    }
    job.note_stop(stop);
    handoff->finish(std::move(got));
  }
  return *handoff->wait_for_answer();
}

/// Performs the runs of one call, and then throws the last exception of their
/// work, if there was one.
run_report call_here(host& owner, std::string_view work_id,
                     const work_function& work, const run_options& options,
                     actors::run_owner kind, const on_grant& granted) {
  if (options.stop.stop_requested())
    return actors::stopped_before_start();
  const caf_scope scope;
  const std::string name{work_id};
  auto request = request_of(options);
  request.owner = kind;
  request.nested = owner.holds->has(name);
  auto spec = actors::resolve(request, actors::to_time(system_store_clock()()));
  if (!spec)
    return actors::failed_run(spec.error());
  actors::run_series series;
  std::exception_ptr thrown;
  for (auto goes_on = true; goes_on;)
    goes_on = series.add(
      run_here(owner, name, work, options, *spec, granted, thrown));
  if (thrown)
    std::rethrow_exception(thrown);
  return series.take_result();
}

} // namespace

work_result stopped(std::optional<std::string> state) {
  return {ec::cancelled, "the work was asked to stop", std::move(state)};
}

const token& work_context::token() const noexcept {
  return real_.tok;
}

const prior& work_context::found() const noexcept {
  return real_.found;
}

const run_info& work_context::info() const noexcept {
  return real_.info;
}

bool work_context::stop_requested() const noexcept {
  return real_.control->stop_requested();
}

std::stop_token work_context::stop_token() const noexcept {
  return real_.control->stop_token();
}

release_reason work_context::stop_reason() const noexcept {
  return real_.control->stop_reason();
}

duration work_context::window_left() const noexcept {
  return real_.control->window_left();
}

bool work_context::wait_for(duration pause) {
  return real_.control->wait_for(pause);
}

result<void> work_context::checkpoint(std::optional<std::string> state) {
  return to_failure(real_.checkpoint(std::move(state)));
}

result<run_outcome> client::run(std::string_view work_id,
                                const work_function& work,
                                run_options options) {
  auto owner = impl_;
  if (!work)
    return failure{ec::worker_work_fn_required, ec::config_invalid,
                   "run needs a work function"};
  return to_result(call_here(*owner, work_id, work, options,
                             actors::run_owner::caller, nullptr));
}

result<run_outcome> client::elect(std::string_view name,
                                  const work_function& work,
                                  elect_options options) {
  auto owner = impl_;
  if (!work)
    return failure{ec::leader_fn_required, ec::config_invalid,
                   "elect needs a work function"};
  run_options term{options.wait, options.poll,    options.timeout,
                   options.stop, options.cleanup, options.grace};
  if (term.poll <= duration::zero())
    term.poll = actors::default_poll;
  term.progress_within = options.progress_within;
  term.afresh = false;
  auto got = call_here(*owner, name, work, term, actors::run_owner::service,
                       options.on_elected);
  if (got.lost != ec::none) {
    if (options.on_lost)
      options.on_lost(got.tok, loss_of(got));
  } else if (actors::is_relinquished(got) && options.on_relinquished) {
    options.on_relinquished(got.tok, got.recorded);
  }
  fleet::wait_unless(options.stop)(actors::pause_before(
    got, options.idle, options.backoff, owner->random->fraction()));
  return to_result(std::move(got));
}

result<pool_outcome> client::run_pool(std::vector<std::string> work_ids,
                                      work_function work,
                                      pool_options options) {
  auto owner = impl_;
  leasehold::pool_options real;
  real.lease = owner->lease();
  real.work_ids = std::move(work_ids);
  auto shared = std::make_shared<pool_function>();
  shared->fn = std::move(work);
  shared->stop = options.stop;
  shared->finish = options.finish;
  if (shared->fn)
    real.work = actors::awaited_by_owner(
      actors::run_function(std::bind_front(&pool_function::call, shared)));
  real.timing = {options.idle,    options.rerun, options.backoff,
                 options.cleanup, options.grace, options.finish};
  real.failures = options.failures;
  real.afresh = options.afresh;
  real.progress_within = options.progress_within;
  real.max_held = options.max_held;
  real.observer = std::move(options.observer);
  real.fleet = std::move(options.fleet);
  real.random = owner->random;
  if (auto err = check(real))
    return to_failure(err);
  if (options.stop.stop_requested())
    return pool_outcome{};
  caf_scope scope;
  auto spawned_pool = spawn_pool(owner->system(), std::move(real));
  if (!spawned_pool)
    return to_failure(spawned_pool.error());
  auto pool = *spawned_pool;
  scope_exit end_pool{[&] {
    caf::anon_send_exit(pool, caf::exit_reason::kill);
    shared->close();
  }};
  // No timeout, because a pool may run for days.
  auto got = owner->call<pool_result>(pool, leasehold::run_pool{}, options.stop,
                                      [&] { post_anon(pool, stop_pool{}); });
  if (!got.ok())
    return got.why();
  return pool_outcome{got->retired, got->dead};
}

} // namespace leasehold::blocking
