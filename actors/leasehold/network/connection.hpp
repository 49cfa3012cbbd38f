// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/caf_extensions/network/basp.hpp"
#include "leasehold/network/socket.hpp"

#include <chrono>
#include <cstddef>
#include <optional>
#include <stdexcept>
#include <string>

namespace leasehold::network {

inline constexpr std::chrono::milliseconds heartbeat_interval{1000};

/// The other side closed or reset the connection.
struct connection_closed : std::runtime_error {
  using std::runtime_error::runtime_error;
};

/// A connection that speaks BASP, CAF's network protocol, over a socket with or
/// without TLS. It never blocks. Errors are std::runtime_error, after which it
/// must be destroyed. Not thread-safe.
class connection {
public:
  connection(descriptor fd, std::optional<tls_session> tls, side ours,
             std::size_t max_message_bytes);

  int fd() const noexcept {
    return fd_.get();
  }

  /// The protocol session. What is sent through it goes out with the next
  /// `flush`.
  basp_session& session() noexcept {
    return session_;
  }

  /// Reads once from the socket. Returns whether there was anything.
  bool receive();

  /// The next complete message that was received.
  std::optional<packet> next();

  /// Writes what the socket takes, and a heartbeat if one is due.
  void flush();

  std::size_t unsent_bytes() const noexcept {
    return output_.size() - sent_;
  }

  std::size_t buffered_bytes() const noexcept {
    return input_.size() + output_.size();
  }

  deadline last_heard() const noexcept {
    return last_heard_;
  }

private:
  void write_output();

  descriptor fd_;
  std::optional<tls_session> tls_;
  basp_session session_;
  std::string input_;
  std::size_t parsed_ = 0;
  std::string output_;
  std::size_t sent_ = 0;
  deadline last_heard_ = limit_clock::now();
  deadline last_sent_ = last_heard_;
};

} // namespace leasehold::network
