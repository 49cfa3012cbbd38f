// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/caf.hpp"

#include <functional>
#include <memory>
#include <string>

namespace leasehold {

/// How a process reaches the entities and singletons of other processes, and
/// is reached by them. `open_peers` in network/peers.hpp makes one; tests may
/// bring their own. Thread-safe.
class peers {
public:
  using on_connect = std::function<void(caf::expected<caf::actor>)>;

  virtual ~peers() = default;

  /// Returns the contact that a LEASE publishes: the address at which other
  /// processes reach this one. `wanted` is the contact in the LEASE's options.
  /// The result is empty if this process only sends.
  virtual caf::expected<std::string>
  contact(const std::string& wanted) const = 0;

  /// Returns at once. Calls `then` once, on any thread, with the directory
  /// actor (see `make_directory`) of the process that published `contact`, or
  /// with an error.
  virtual void connect(const std::string& contact, on_connect then) = 0;

protected:
  /// The actor that `connect` gives to other processes. It finds the entities
  /// and singletons of `sys`.
  static caf::actor make_directory(caf::actor_system& sys);
};

using peers_ptr = std::shared_ptr<peers>;

} // namespace leasehold
