// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

namespace leasehold::network {

/// Says which users of this machine may be at the other end of a connection on
/// the loopback: the user of this process, root, and those that an option
/// names.
struct local_users {
  /// Each is a user's name or ID, or "*" for all.
  std::vector<std::string> named;
  /// What messages call the option.
  std::string option;

  /// @throws std::runtime_error if the kernel does not tell whose a socket is.
  void require_support() const;

  /// Why this process must not talk to the other end of `fd`; empty if it may.
  /// That end must have accepted the connection. `we` is "this node" or so.
  std::string refusal_of(int fd, const std::string& we) const;
};

} // namespace leasehold::network
