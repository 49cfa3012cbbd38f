// SPDX-License-Identifier: Apache-2.0
//
// Addresses and non-blocking TCP sockets. Errors are std::runtime_error.
#pragma once

#include "leasehold/internal/store_call.hpp"

#include <sys/socket.h>
#include <unistd.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace leasehold::network {

using internal::limit_clock;
using deadline = limit_clock::time_point;

class unique_fd {
public:
  explicit unique_fd(int fd = -1) noexcept : fd_(fd) {
    // nop
  }

  unique_fd(unique_fd&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {
    // nop
  }

  unique_fd& operator=(unique_fd other) noexcept {
    std::swap(fd_, other.fd_);
    return *this;
  }

  ~unique_fd() {
    if (fd_ >= 0)
      ::close(fd_);
  }

  int get() const noexcept {
    return fd_;
  }

private:
  int fd_;
};

struct endpoint {
  std::string host;
  std::uint16_t port = 4800;
};

/// Reads "HOST", "HOST:PORT" or "[IPv6]:PORT".
endpoint parse_endpoint(std::string_view text);

std::string to_string(const endpoint& x);

/// Returns `result`, or throws for errno if it is negative.
int or_errno(int result);

/// Binds to `where`, and sets it to the actual address and port. Refuses an
/// address other than loopback unless `has_tls`.
unique_fd listen_on(endpoint& where, bool has_tls);

/// Holds -1, with errno set, if there is no connection to accept.
unique_fd accept_from(int listener, endpoint& peer);

/// Gives up at `end`, or when `stop` becomes readable.
unique_fd dial(const endpoint& to, deadline end, int stop);

} // namespace leasehold::network
