// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/network/socket.hpp"

#include <cstddef>
#include <string>
#include <vector>

namespace leasehold::network {

/// Goes through the addresses of one name, each of which may be another
/// machine. All dialers of a process start with an address that has worked, and
/// end with the one that failed last. Errors are std::runtime_error.
class dialer {
public:
  /// With `is_random`, it starts with a random address instead.
  explicit dialer(endpoint name = {}, bool is_random = false);

  const endpoint& name() const noexcept {
    return name_;
  }

  /// Connects to the next address that accepts, and shortens `end` to its part
  /// of the time. Looks the name up unless it `has_more`.
  descriptor dial(deadline& end, int stop);

  bool has_more() const noexcept {
    return tried_ < addresses_.size();
  }

  bool has_several() const noexcept {
    return addresses_.size() > 1;
  }

  /// Makes all addresses but the present one untried again.
  void rewind();

  /// These three concern the present address.
  void note_success() const;

  void note_failure() const;

  /// Also for another dialer.
  bool has_failed() const;

  /// The name, with the present address if it has several.
  std::string describe() const;

private:
  endpoint name_;
  bool is_random_;
  std::vector<internal::socket_address> addresses_;
  std::size_t tried_ = 0;
  std::string present_;
};

/// Gives up at `end`, or when `stop` becomes readable.
descriptor dial(const endpoint& to, deadline end, int stop);

} // namespace leasehold::network
