// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/failure.hpp"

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

  /// Checks that this process may talk to the other end of `fd`.
  /// That end must have accepted the connection. `we` is "this node" or so.
  internal::fallible<> check(int fd, const std::string& we) const;
};

} // namespace leasehold::network
