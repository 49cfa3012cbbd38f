// SPDX-License-Identifier: Apache-2.0
//
// Gives connected sockets to an application's middleman, CAF's network module.
// The middleman then neither listens nor connects by itself; connecting to a
// dead host would block it.
#pragma once

#include "leasehold/caf_extensions/inbox.hpp"
#include "leasehold/support/descriptor.hpp"

#include <cstdint>
#include <functional>

namespace leasehold::network {

/// The middleman's BASP broker: the actor that speaks CAF's network protocol.
caf::actor basp_broker_of(caf::actor_system& sys);

class middleman {
public:
  using on_published = std::function<void(caf::expected<caf::actor>)>;

  /// @pre `sys` has CAF's middleman.
  explicit middleman(caf::actor_system& sys);

  /// Hands an accepted connection to CAF, which offers the actor `published` to
  /// the client at its other end.
  void serve(internal::descriptor fd, std::uint16_t port,
             const caf::actor& published);

  /// Hands an outgoing connection to CAF. Calls `then`, on any thread, with the
  /// actor that the other end offers.
  void join(internal::descriptor fd, std::uint16_t port, on_published then);

private:
  caf::actor_system& sys_;
  caf::strong_actor_ptr broker_;
};

} // namespace leasehold::network
