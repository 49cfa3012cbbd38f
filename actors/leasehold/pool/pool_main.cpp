// SPDX-License-Identifier: Apache-2.0
#include "leasehold/pool_main.hpp"

#include "leasehold/log_events.hpp"
#include "leasehold/pool/fixed_pool.hpp"
#include "leasehold/pool/stop_signals.hpp"
#include "leasehold/worker/stuck_work.hpp"

#include <atomic>
#include <cstdio>
#include <memory>
#include <optional>
#include <stop_token>
#include <utility>

namespace leasehold {

namespace {

void print_error(const std::string& text) {
  std::fprintf(stderr, "%s\n", text.c_str());
}

/// Runs a pool until it has ended. Sets `stop` if a signal has stopped it.
caf::expected<pool_result> run_pool_here(caf::actor_system& sys,
                                         pool_options options,
                                         internal::pool_watcher watcher,
                                         std::optional<stop_mode>& stop) {
  std::stop_source stopping;
  options.work
    = internal::stopped_by(stopping.get_token(), std::move(options.work));
  auto pool
    = internal::spawn_watched_pool(sys, std::move(options), std::move(watcher));
  if (!pool)
    return pool.error();
  caf::expected<pool_result> result{pool_result{}};
  caf::scoped_actor self{sys};
  internal::stop_signals signals{
    internal::stop_in_steps(sys, [&](stop_mode how) {
      stop = how;
      stopping.request_stop();
      post_anon(*pool, stop_pool{how});
    })};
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

int pool_main(caf::actor_system& sys, const caf::expected<lease_actor>& lease,
              std::vector<std::string> work_ids, worker_factory work) {
  if (!lease) {
    print_error(render(lease.error()));
    return 1;
  }
  pool_options options;
  options.lease = *lease;
  options.work_ids = std::move(work_ids);
  auto is_stuck = std::make_shared<std::atomic<bool>>(false);
  options.work = internal::flag_if_stuck(is_stuck, std::move(work));
  options.observer = log_events();
  auto has_failed_here = std::make_shared<std::atomic<bool>>(true);
  auto watcher = [has_failed_here](const internal::pool_report& x) {
    *has_failed_here = x.has_failed_here;
  };
  std::optional<stop_mode> stop;
  auto got = run_pool_here(sys, std::move(options), watcher, stop);
  auto is_cut_short = stop == stop_mode::now;
  caf::anon_send_exit(*lease, internal::lease_exit(is_cut_short, is_stuck));
  if (!got)
    print_error(render(got.error()));
  auto has_failed = (!got || got->dead > 0) && (!stop || *has_failed_here);
  return has_failed || is_cut_short || *is_stuck ? 1 : 0;
}

} // namespace leasehold
