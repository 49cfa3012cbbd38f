// SPDX-License-Identifier: Apache-2.0
#include "leasehold/daemon/problem_publisher.hpp"

#include "leasehold/lease_actor.hpp"
#include "leasehold/pool.hpp"

#include <utility>

namespace leasehold::app {

problem_publisher::problem_publisher(const pool_context& context,
                                     activity& count)
  : context_(context), count_(count), keepers_([this] {
      for (auto left = leaving_.exchange(0); left > 0; --left)
        count_.end(true);
    }) {
  // nop
}

void problem_publisher::start(caf::actor_system& sys,
                              const backend_actor& store,
                              duration store_timeout) {
  if (keeper_)
    return;
  lease_options terms;
  terms.holder_id = context_.watch.holder_id();
  terms.store_timeout = store_timeout;
  auto lease = spawn_lease(sys, store, terms);
  if (!lease)
    return;
  pool_options options;
  options.lease = *lease;
  options.work
    = [](caf::actor_system&, const assignment&) { return caf::actor{}; };
  options.outlives_units = true;
  options.fleet.current_problems
    = [&board = context_.problems] { return board.all(); };
  auto pool = spawn_pool(sys, std::move(options));
  if (!pool)
    return caf::anon_send_exit(*lease, caf::exit_reason::user_shutdown);
  keepers_.begin();
  keeper_
    = spawn_pool_keeper(sys, *pool, {{}, *lease, &context_.log, &keepers_});
}

void problem_publisher::stop() {
  if (!keeper_)
    return;
  count_.begin();
  keepers_.begin();
  ++leaving_;
  caf::anon_send_exit(std::exchange(keeper_, nullptr),
                      caf::exit_reason::user_shutdown);
  keepers_.end(true);
}

} // namespace leasehold::app
