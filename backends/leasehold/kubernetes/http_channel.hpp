// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/tls/server_socket.hpp"

#include <functional>

namespace leasehold::internal::kubernetes {

struct http_reply {
  int status = 0;
  /// The header Date, in microseconds since 1970.
  std::optional<std::int64_t> date_us{};
  std::optional<std::uint16_t> retry_after_seconds{};
  /// The server closes the connection after this reply.
  bool is_last = false;
  std::string body{};
};

/// Reads one reply of HTTP/1.1 from bytes that arrive in pieces. Each call
/// removes what it has used from the bytes, and returns the reply once it is
/// whole. Throws std::runtime_error if the bytes are not HTTP.
using reply_reader = std::function<std::optional<http_reply>(std::string&)>;

reply_reader make_reply_reader();

/// One connection, with one request at a time. Errors are std::runtime_error,
/// after which the channel must be discarded.
class http_channel : private server_socket {
public:
  using server_socket::is_quiet;
  using server_socket::native;
  using server_socket::server_socket;

  void send(std::string_view request, socket_deadline end);

  /// Reads what has arrived, and returns the reply if that is now whole.
  std::optional<http_reply> receive();

private:
  reply_reader reader_;
  std::string unread_;
};

} // namespace leasehold::internal::kubernetes
