// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/network/socket.hpp"

#include <cstddef>
#include <string>
#include <vector>

namespace leasehold::network {

/// Connects to the addresses of one host name in turn; each may be another
/// machine. Addresses that have worked in this process are tried first, and the
/// one that failed most recently is tried last. Errors are std::runtime_error.
class dialer {
public:
  /// With `is_random`, the dialer starts at a random address, and ignores which
  /// ones have worked.
  explicit dialer(endpoint name = {}, bool is_random = false);

  const endpoint& name() const noexcept {
    return name_;
  }

  /// Connects to the next address that accepts, and shortens `end` to the
  /// deadline for that address: the time is divided among the untried
  /// addresses. Resolves the name first unless `has_more`.
  descriptor dial(deadline& end, int stop);

  bool has_more() const noexcept {
    return tried_ < addresses_.size();
  }

  bool has_several() const noexcept {
    return addresses_.size() > 1;
  }

  /// Marks all addresses except the current one as untried.
  void rewind();

  /// Records for all dialers of the process that the current address works, or
  /// has failed.
  void note_success() const;

  void note_failure() const;

  /// Whether the last use of the current address, by any dialer, has failed.
  bool has_failed() const;

  /// The name, followed by the current address if the name has several.
  std::string describe() const;

private:
  endpoint name_;
  bool is_random_;
  std::vector<internal::socket_address> addresses_;
  std::size_t tried_ = 0;
  std::string current_address_;
};

} // namespace leasehold::network
