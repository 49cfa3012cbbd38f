// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/pool.hpp"

#include <utility>

namespace leasehold::test {

/// Runs a pool in real time until each unit is retired or dead, and ends it.
inline caf::expected<pool_result> run_to_end(caf::actor_system& sys,
                                             pool_options options) {
  auto pool = spawn_pool(sys, std::move(options));
  if (!pool)
    return pool.error();
  caf::expected<pool_result> result{pool_result{}};
  caf::scoped_actor self{sys};
  post(self, run_pool{})
    .request(*pool, caf::infinite)
    .receive([&](const pool_result& got) { result = got; },
             [&](const caf::error& why) { result = why; });
  self->send_exit(*pool, caf::exit_reason::user_shutdown);
  self->wait_for(*pool);
  return result;
}

} // namespace leasehold::test
