// SPDX-License-Identifier: Apache-2.0
//
// Addresses and non-blocking TCP sockets. Errors are std::runtime_error.
#pragma once

#include "leasehold/session/store_call.hpp"
#include "leasehold/support/socket.hpp"
#include "leasehold/tls/tls.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold::network {

using internal::certificate_error;
using internal::descriptor;
using internal::limit_clock;
using internal::tls_context;
using internal::tls_role;
using internal::tls_session;
using deadline = limit_clock::time_point;

struct endpoint {
  std::string host;
  std::uint16_t port = 4800;
};

/// Reads "HOST", "HOST:PORT" or "[IPv6]:PORT".
endpoint parse_endpoint(std::string_view text,
                        std::uint16_t default_port = endpoint{}.port);

/// @pre `x` has an address, not a name.
bool is_loopback(const endpoint& x);

std::string to_string(const endpoint& x);

/// Returns `result`, or throws for errno if it is negative.
int or_errno(int result);

/// Returns at least one address of `x`, or throws.
std::vector<internal::socket_address> resolve(const endpoint& x, deadline end);

/// Binds to `where`, and sets it to the actual address and port. If `refusal`
/// is not null, an address other than loopback throws an error with that text.
descriptor listen_on(endpoint& where, const char* refusal = nullptr);

/// Accepts a connection. If there is none, the descriptor is -1 and errno is
/// set.
descriptor accept_from(int listener, endpoint& peer);

/// Connects to `to`. Gives up at `end`, or when `stop` becomes readable.
descriptor open_connection(const internal::socket_address& to, deadline end,
                           int stop);

} // namespace leasehold::network
