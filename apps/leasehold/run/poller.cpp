// SPDX-License-Identifier: Apache-2.0
#include "leasehold/run/poller.hpp"

#include "leasehold/caf.hpp"
#include "leasehold/protocol/private_messages.hpp"

namespace leasehold::app {

caf::actor spawn_poller(caf::actor_system& sys, const backend_actor& store,
                        store_poll how) {
  using clock = std::chrono::steady_clock;
  return sys.spawn([store, how = std::move(how)](
                     caf::event_based_actor* self) -> caf::behavior {
    auto poll_after = [self](duration pause) {
      post(self, internal::wake{}).delay(pause).send(caf::actor{self});
    };
    post(self, internal::wake{}).send(caf::actor{self});
    return {[=](const internal::wake&) {
      if (!how.is_wanted())
        return poll_after(how.pause);
      auto take = [=, sent = clock::now()](const backend::listing& got) {
        how.take(got,
                 std::chrono::duration_cast<duration>(clock::now() - sent));
        poll_after(got.code == ec::none ? how.pause : how.retry);
      };
      post(self, list_request{how.query})
        .request(store, how.timeout)
        .then(take, [take](const caf::error& err) {
          take({.code = ec::unavailable,
                .rows = {},
                .detail = "it is not responding (" + render(err) + ")"});
        });
    }};
  });
}

} // namespace leasehold::app
