// SPDX-License-Identifier: Apache-2.0
//
// Network addresses, and calls on non-blocking sockets that end at a deadline.
#pragma once

#include "leasehold/support/descriptor.hpp"
#include "leasehold/support/text.hpp"

#include <sys/socket.h>

#include <chrono>

namespace leasehold::internal {

/// The parts of "HOST", "HOST:PORT" or "[IPv6]:PORT", as written.
struct host_and_port {
  std::string_view host;
  std::optional<std::string_view> port;

  bool is_bracketed() const noexcept {
    return host.starts_with('[') && host.ends_with(']');
  }

  std::string bare_host() const {
    return std::string{is_bracketed() ? host.substr(1, host.size() - 2) : host};
  }

  std::optional<std::uint16_t> port_number() const noexcept {
    return parse_number<std::uint16_t>(port.value_or(""));
  }
};

/// Splits at the last colon that no closing bracket follows. Validates nothing.
host_and_port split_address(std::string_view text) noexcept;

/// Puts an IPv6 address in brackets.
std::string url_host(const std::string& host);

struct socket_address {
  sockaddr_storage storage{};
  socklen_t size = sizeof storage;

  /// The address of a Unix socket. Returns nothing, with errno set, if the path
  /// is too long.
  static std::optional<socket_address> of_file(const std::string& path);

  sockaddr* get() noexcept {
    return reinterpret_cast<sockaddr*>(&storage);
  }

  /// The host in numeric form.
  std::string host();

  std::uint16_t port() const noexcept;

  /// A non-blocking stream socket of this family; empty with errno set on
  /// failure.
  descriptor open() const noexcept;
};

struct resolved_host {
  std::vector<socket_address> addresses;
  /// The error code of getaddrinfo, if it has failed. Pass it to gai_strerror.
  int error = 0;
};

/// Calls getaddrinfo with `flags`, and blocks for as long as that does.
resolved_host resolve_host(const std::string& host, std::uint16_t port,
                           int flags = 0);

/// Resolves a server's addresses for a store. They keep the order of the first
/// lookup, even if DNS shuffles them later. The list is rotated by `turn`, so
/// that each further attempt begins at another address.
resolved_host server_addresses(const std::string& host, std::uint16_t port,
                               std::size_t turn = 0);

using socket_deadline = std::chrono::steady_clock::time_point;

enum class readiness : std::uint8_t { ready, late, stopped, broken };

/// Waits for `events` on `fd`, until `end` or until `stop` is readable. In
/// these two cases errno is ETIMEDOUT.
readiness wait_for_socket(int fd, short events, socket_deadline end,
                          int stop = -1) noexcept;

/// Connects, unless the deadline `end` passes or `stop` becomes readable. On
/// failure the result is empty, and errno is set.
descriptor connect_to(socket_address to, socket_deadline end,
                      int stop = -1) noexcept;

/// Listens at `where`, and stores the actual port in `where`. Without
/// `is_dual_stack`, the system decides whether "::" serves IPv4 too. On failure
/// the result is empty, and errno is set.
descriptor listen_at(socket_address& where,
                     bool is_dual_stack = false) noexcept;

/// Sends all of `bytes` by the deadline `end`, or returns false with errno set.
/// Raises no SIGPIPE.
bool send_all(int fd, std::string_view bytes, socket_deadline end) noexcept;

/// As `send_all`, and leaves in `bytes` what it has not sent.
bool send_rest(int fd, std::string_view& bytes, socket_deadline end) noexcept;

} // namespace leasehold::internal
