// SPDX-License-Identifier: Apache-2.0
//
// Input, output and errors for the connections to all servers.
#pragma once

#include "leasehold/session/store_call.hpp"
#include "leasehold/support/socket.hpp"

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace leasehold::internal {

inline constexpr std::string_view too_late = "no answer within the time limit";

/// The result of a request to a server.
struct server_reply {
  enum class status : std::uint8_t {
    ok,
    /// The server answered with an error, or is unfit for leases.
    refused,
    /// Connecting failed, or the connection was lost or abandoned.
    lost,
  };

  status state = status::lost;

  /// Whether the server may have received the whole request. If not, the
  /// request had no effect.
  bool sent = false;

  /// The error as one line, without credentials.
  std::string message;

  bool ok() const noexcept {
    return state == status::ok;
  }
};

template <class Reply>
Reply make_reply(server_reply::status state, std::string_view message) {
  Reply result;
  result.state = state;
  result.message = message;
  return result;
}

template <class Reply>
Reply ok_reply() {
  return make_reply<Reply>(server_reply::status::ok, {});
}

/// The first line of a server's message, with `secrets` replaced by ***.
std::string safe_message(std::string_view text,
                         std::span<const std::string> secrets);

} // namespace leasehold::internal
