// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/messages.hpp"
#include "leasehold/network/options.hpp"

#include <cstdint>
#include <memory>
#include <string>

namespace leasehold {

/// Serves a store to other processes for as long as this object lives. They use
/// `connect`, or a `leasehold://` URL.
///
/// A node keeps no leases, so clients can move to another node of the same
/// store at any time. They cannot reach any actor of `sys`, which does not need
/// CAF's middleman. Destroy the node before `sys`.
class node {
public:
  /// @throws std::runtime_error if the options are invalid or it cannot listen.
  node(caf::actor_system& sys, backend_actor store, node_options options = {});

  node(const node&) = delete;
  node& operator=(const node&) = delete;

  /// Gives requests in flight a moment to finish.
  ~node();

  /// "ADDRESS:PORT", with the port that it actually uses.
  std::string address() const;

  std::uint16_t port() const noexcept;

private:
  class impl;
  std::unique_ptr<impl> impl_;
};

} // namespace leasehold
