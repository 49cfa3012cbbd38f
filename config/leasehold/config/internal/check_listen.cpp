// SPDX-License-Identifier: Apache-2.0
//
// The sections that open a port: `http` and `network`.
#include "leasehold/config/internal/check.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/support/socket.hpp"

#include <arpa/inet.h>
#include <pwd.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <system_error>
#include <utility>

namespace leasehold::config::internal {

namespace {

/// Whether `text` has the form "IPv4:PORT" or "[IPv6]:PORT".
bool is_endpoint(const std::string& text) {
  auto address = leasehold::internal::split_address(text);
  in6_addr parsed{};
  return address.port_number()
         && inet_pton(address.is_bracketed() ? AF_INET6 : AF_INET,
                      address.bare_host().c_str(), &parsed)
              == 1;
}

/// Reduces a URL to address and port: "http://localhost:9470/" gives
/// "127.0.0.1:9470".
std::string plain_address(std::string listen) {
  constexpr std::string_view name = "localhost:";
  for (std::string_view scheme : {"http://", "leasehold://"})
    if (listen.starts_with(scheme))
      listen.erase(0, scheme.size());
  if (listen.ends_with('/'))
    listen.pop_back();
  if (listen.starts_with(name))
    listen.replace(0, name.size(), "127.0.0.1:");
  return listen;
}

/// Checks and normalizes an address to listen on. Returns whether other
/// machines can reach it.
bool check_listen(const scope& root, std::string_view key, std::string& listen,
                  std::string_view usual_port) {
  if (!root.has(key))
    return false;
  auto typed = printable(std::exchange(listen, plain_address(listen)));
  // Programs disagree on what a bare port means, so do not guess.
  if (auto port = listen.substr(skip(listen, "*:"));
      parse_number<std::uint16_t>(port))
    root.error(
      key, key, " ", typed, ": the address is missing; write 127.0.0.1:", port,
      " for this machine only, or 0.0.0.0:", port, " for all interfaces");
  else if (!is_endpoint(listen))
    root.error(key, key, " ", typed,
               ": expected an address and a port, as in 127.0.0.1:", usual_port,
               " or [::1]:", usual_port);
  else
    return !listen.starts_with("127.") && !listen.starts_with("[::1]");
  return false;
}

void check_tls_file(const scope& root, std::string_view key,
                    std::string& path) {
  if (root.is_missing(key))
    root.error("network.listen", key,
               " is missing; mutual TLS needs ca, certificate and key");
  if (!root.has(key))
    return;
  if (path.empty() || path.find("-----") != npos)
    return root.error(key, key, " must be the name of a file");
  path = root.context.resolve(path);
  if (access(path.c_str(), R_OK) != 0) {
    auto why = std::generic_category().message(errno);
    root.error(key, key, " ", printable(path), " cannot be read: ", why);
  }
}

/// Checks a prefix that restricts what clients may use. An empty one is
/// rejected: it would allow everything, and usually stems from an unset
/// variable.
void check_prefix(const scope& root, std::string_view key,
                  const std::string& prefix) {
  if (auto why = leasehold::internal::identifier_problem(prefix); !why.empty())
    root.error(key, key, " ", printable(prefix), " ", why,
               "; to allow everything, remove the option");
  else if (prefix.ends_with('*'))
    root.error(key, key, " ", printable(prefix),
               " is a prefix, not a pattern; remove the *");
}

} // namespace

void check_http(const scope& root, http_options& http) {
  constexpr std::string_view key = "http.listen";
  if (check_listen(root, key, http.listen, "9470"))
    root.warning(key, key, " ", printable(http.listen),
                 ": anyone who can reach this address can read metrics and "
                 "work IDs without a password");
}

void check_network(const scope& root, network_options& network) {
  constexpr std::string_view key = "network.listen";
  auto is_public = check_listen(root, key, network.listen, "4800");
  if (!root.is_missing("network.tls.ca")
      || !root.is_missing("network.tls.certificate")
      || !root.is_missing("network.tls.key")) {
    check_tls_file(root, "network.tls.ca", network.ca);
    check_tls_file(root, "network.tls.certificate", network.certificate);
    check_tls_file(root, "network.tls.key", network.key);
    if (!network.users.empty())
      root.error("network.users", "network.users has no effect with "
                                  "network.tls, where certificates decide who "
                                  "is served; keep one");
  } else if (is_public) {
    root.error(key, key, " ", printable(network.listen),
               ": without TLS, anyone who can reach this address could take "
               "and change leases; set ca, certificate and key under "
               "network.tls, or listen on 127.0.0.1");
  }
  for (const auto& user : network.users)
    if (user != "*" && !leasehold::internal::is_digits(user)
        && ::getpwnam(user.c_str()) == nullptr)
      root.warning("network.users", "network.users: this machine has no user ",
                   printable(user),
                   "; correct the name, unless it is a dynamic user");
  if (root.has("network.holder-prefix"))
    check_prefix(root, "network.holder-prefix", network.holder_prefix);
  if (root.has("network.work-prefixes") && network.work_prefixes.empty())
    check_prefix(root, "network.work-prefixes", "");
  for (auto& prefix : network.work_prefixes)
    check_prefix(root, "network.work-prefixes", prefix);
}

} // namespace leasehold::config::internal
