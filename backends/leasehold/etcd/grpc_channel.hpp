// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/support/immovable.hpp"
#include "leasehold/tls/server_socket.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

struct nghttp2_session;

namespace leasehold::internal::etcd {

/// The server has ended a call with an error.
struct grpc_refusal : std::runtime_error {
  using std::runtime_error::runtime_error;
};

using grpc_headers = std::vector<std::pair<std::string, std::string>>;

/// One HTTP/2 connection that carries one gRPC call at a time. After any
/// exception but `grpc_refusal`, the channel must be discarded. Not
/// thread-safe.
class grpc_channel : immovable {
public:
  explicit grpc_channel(server_socket socket);

  /// Whether the server still accepts calls, judging by what it has sent so
  /// far.
  bool is_open() noexcept;

  /// Begins a call. Nothing is sent before `next` or `finish`. With `is_stream`
  /// our side of the stream stays open, because a proxy would otherwise end the
  /// call.
  void begin(const grpc_headers& headers, std::string_view request,
             bool is_stream = false);

  /// Waits for the next message of a stream. Returns nothing at the deadline
  /// `end`, or if `stop` is readable.
  std::optional<std::string> next(socket_deadline end, int stop = -1);

  /// Waits until the call has ended, and returns its only message.
  std::optional<std::string> finish(socket_deadline end, int stop);

  /// Whether the server may have received the whole request.
  bool is_sent() const noexcept {
    return call_.written == call_.request.size();
  }

  /// Whether the server has answered a call on this connection.
  bool has_answered() const noexcept {
    return call_.stream > 1 || !call_.http_status.empty();
  }

private:
  struct callbacks;

  struct call {
    std::int32_t stream = 0;
    std::string request;
    std::size_t written = 0;
    std::string received;
    std::string http_status;
    std::string status;
    std::string message;
    bool is_stream = false;
    bool has_ended = false;
  };

  /// Sends all pending frames, then reads once. Returns false if nothing
  /// arrived.
  bool exchange(socket_deadline end, int stop);

  bool receive(socket_deadline end, int stop = -1);

  std::optional<std::string> take_message();

  server_socket socket_;
  call call_;
  std::shared_ptr<nghttp2_session> session_;
};

} // namespace leasehold::internal::etcd
