// SPDX-License-Identifier: Apache-2.0
#include "leasehold/config/internal/check.hpp"
#include "leasehold/identifier.hpp"

#include <arpa/inet.h>

#include <cstdint>
#include <utility>

namespace leasehold::config::internal {

namespace {

bool is_port(std::string_view text) {
  return parse_number<std::uint16_t>(text).has_value();
}

/// "IPv4:PORT" or "[IPv6]:PORT".
bool is_endpoint(const std::string& text) {
  auto colon = text.rfind(':');
  if (colon == npos || !is_port(text.substr(colon + 1)))
    return false;
  auto host = text.substr(0, colon);
  in6_addr parsed{};
  if (host.starts_with('[') && host.ends_with(']'))
    return inet_pton(AF_INET6, host.substr(1, colon - 2).c_str(), &parsed) == 1;
  return inet_pton(AF_INET, host.c_str(), &parsed) == 1;
}

/// "127.0.0.1:9470" for "http://localhost:9470/".
std::string plain_address(std::string listen) {
  constexpr std::string_view scheme = "http://";
  constexpr std::string_view name = "localhost:";
  if (listen.starts_with(scheme))
    listen.erase(0, scheme.size());
  if (listen.ends_with('/'))
    listen.pop_back();
  if (listen.starts_with(name))
    listen.replace(0, name.size(), "127.0.0.1:");
  return listen;
}

} // namespace

void check_http(const scope& root, http_options& http) {
  constexpr std::string_view key = "http.listen";
  if (!root.has(key))
    return;
  auto& listen = http.listen;
  auto typed = printable(std::exchange(listen, plain_address(listen)));
  // Programs disagree on what a bare port means, so do not guess.
  if (auto port = listen.substr(skip(listen, "*:")); is_port(port))
    root.error(
      key, key, " ", typed, ": the address is missing; write 127.0.0.1:", port,
      " for this machine only, or 0.0.0.0:", port, " for all interfaces");
  else if (!is_endpoint(listen))
    root.error(
      key, key, " ", typed,
      ": expected an address and a port, as in 127.0.0.1:9470 or [::1]:9470");
  else if (!listen.starts_with("127.") && !listen.starts_with("[::1]"))
    root.warning(key, key, " ", printable(listen),
                 ": anyone who can reach this address can read metrics and "
                 "work IDs without a password");
}

} // namespace leasehold::config::internal
