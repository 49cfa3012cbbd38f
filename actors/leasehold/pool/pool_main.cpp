// SPDX-License-Identifier: Apache-2.0
#include "leasehold/pool_main.hpp"

#include "leasehold/log_events.hpp"
#include "leasehold/pool/stop_signals.hpp"

#include <atomic>
#include <cstdio>
#include <memory>
#include <utility>

namespace leasehold {

namespace {

void print_error(const std::string& text) {
  std::fprintf(stderr, "%s\n", text.c_str());
}

/// Runs a pool until it has ended. `listen` is called with a function that
/// stops the pool, and its result is kept alive while the pool runs.
template <class Listen>
caf::expected<pool_result> run_pool_here(caf::actor_system& sys,
                                         pool_options options, Listen listen) {
  std::stop_source stopping;
  if (options.work)
    options.work
      = internal::stopped_by(stopping.get_token(), std::move(options.work));
  auto pool = spawn_pool(sys, std::move(options));
  if (!pool)
    return pool.error();
  caf::expected<pool_result> result{pool_result{}};
  caf::scoped_actor self{sys};
  auto listener = listen([&](stop_mode how) {
    stopping.request_stop();
    post_anon(*pool, stop_pool{how});
  });
  // No timeout: work may take days.
  auto answer = post(self, run_pool{}).request(*pool, caf::infinite);
  // A stop that came before run_pool had no effect, so repeat it.
  if (stopping.stop_requested())
    post_anon(*pool, stop_pool{});
  // NOLINTNEXTLINE(performance-move-const-arg): CAF 1.x needs an rvalue.
  std::move(answer).receive([&](const pool_result& got) { result = got; },
                            [&](const caf::error& why) { result = why; });
  // Wait for the pool's exit, which follows the releases that an outage has
  // delayed.
  self->send_exit(*pool, caf::exit_reason::user_shutdown);
  self->wait_for(*pool);
  return result;
}

} // namespace

caf::expected<pool_result> run_to_end(caf::actor_system& sys,
                                      pool_options options) {
  return run_to_end(sys, std::move(options), std::stop_token{});
}

caf::expected<pool_result> run_to_end(caf::actor_system& sys,
                                      pool_options options,
                                      const std::stop_token& stop) {
  return run_pool_here(sys, std::move(options), [&](auto stop_it) {
    return std::stop_callback{stop, [stop_it] { stop_it(stop_mode::stop); }};
  });
}

int pool_main(caf::actor_system& sys, const caf::expected<lease_actor>& lease,
              std::vector<std::string> work_ids, worker_factory work) {
  if (!lease) {
    print_error(render(lease.error()));
    return 1;
  }
  pool_options options;
  options.lease = *lease;
  options.work_ids = std::move(work_ids);
  options.work = std::move(work);
  auto has_stuck_work = std::make_shared<std::atomic<bool>>(false);
  options.observer = stream_events_to(
    {[has_stuck_work, log = log_events()](const event_view& x) {
      log->on_event(x);
      if (x.kind == event_kind::slot_stuck)
        *has_stuck_work = true;
    }});
  auto is_cut_short = false;
  auto got = run_pool_here(sys, std::move(options), [&](auto stop_it) {
    return internal::stop_signals{
      internal::stop_in_steps(sys, [&, stop_it](stop_mode how) {
        is_cut_short = how == stop_mode::now;
        stop_it(how);
      })};
  });
  caf::anon_send_exit(*lease, is_cut_short ? caf::exit_reason::kill
                                           : caf::exit_reason::user_shutdown);
  if (!got)
    print_error(render(got.error()));
  return got && got->dead == 0 && !is_cut_short && !*has_stuck_work ? 0 : 1;
}

} // namespace leasehold
