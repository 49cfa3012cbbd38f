// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/network/socket.hpp"
#include "leasehold/support/event_loop.hpp"

#include <functional>
#include <string>

namespace leasehold::network {

/// Passes bytes between a TLS connection and a local socket, so that CAF's
/// middleman (its network layer) needs no TLS of its own. Only the thread of
/// its event loop may use a tunnel.
class tunnel {
public:
  struct events {
    /// Called when the TLS handshake is complete, with the local socket for the
    /// middleman.
    std::function<void(descriptor)> on_open;

    /// Called when the tunnel has ended, and must destroy it. The reason is
    /// empty after an orderly end.
    std::function<void(const std::string& why)> on_end;
  };

  /// @throws std::runtime_error if the loop refuses the socket.
  tunnel(internal::event_loop& loop, descriptor outer, tls_session tls,
         events tell);

private:
  struct end {
    descriptor fd;
    internal::event_loop::watch watch;
    /// The bytes that wait to be written to `fd`.
    std::string output;
    bool is_closed = false;
  };

  void watch(end& x);

  void on_event(end& x, std::uint32_t ready);

  void read(end& x);

  /// Writes what the sockets take. Returns whether the tunnel lives on.
  bool flush();

  internal::event_loop& loop_;
  tls_session tls_;
  events tell_;
  end outer_;
  end inner_;
};

} // namespace leasehold::network
