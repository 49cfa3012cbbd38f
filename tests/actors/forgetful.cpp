// SPDX-License-Identifier: Apache-2.0
//
// This program must terminate although it sends no exit message to its two
// LEASEs, one of which still holds a lease.
#include "leasehold/backend/memory.hpp"
#include "leasehold/backend_actor.hpp"
#include "leasehold/lease_actor.hpp"

#include <cstdio>

using namespace leasehold;

int main() {
  internal::config_base<caf::id_block::leasehold> cfg;
  caf::actor_system sys{cfg};
  auto store = spawn_backend(sys, std::make_unique<backend::memory_store>());
  lease_options who;
  try {
    *spawn_lease(sys, store, who);
    return 1;
  } catch (const std::runtime_error& why) {
    std::puts(why.what()); // The holder has no name.
  }
  who.holder_id = "forgetful";
  auto lease = *spawn_lease(sys, store, who);
  auto status = 1;
  caf::scoped_actor self{sys};
  acquire_request request;
  request.work_id = "w";
  post(self, request)
    .request(lease, caf::infinite)
    .receive(
      [&](const grant& won) {
        post(self, release_request{won.tok, exit_mode::finished})
          .request(lease, caf::infinite)
          .receive([&](const confirmation&) { status = 0; },
                   [](const caf::error&) {});
      },
      [](const caf::error& err) { std::puts(render(err).c_str()); });
  auto still_holding = *spawn_lease(sys, store, who);
  post(self, request)
    .request(still_holding, caf::infinite)
    .receive([](const grant&) {}, [&](const caf::error&) { status = 1; });
  return status;
}
