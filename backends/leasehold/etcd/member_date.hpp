// SPDX-License-Identifier: Apache-2.0
//
// Asks a member of etcd for its time, which gRPC does not tell.
#pragma once

#include "leasehold/session/server_clock.hpp"
#include "leasehold/tls/server_socket.hpp"

#include <string_view>

namespace leasehold::internal::etcd {

/// The Date header of an HTTP reply, in microseconds since 1970.
std::optional<std::int64_t> date_in(std::string_view reply);

/// Sets the clock by asking a member over a new connection. Throws if the
/// member does not answer by `end`.
void set_clock(server_clock& clock, server_socket member, socket_deadline end);

} // namespace leasehold::internal::etcd
