// SPDX-License-Identifier: Apache-2.0
#include "leasehold/http/client.hpp"

#include "leasehold/process/descriptor.hpp"
#include "leasehold/support/format.hpp"

#include <netdb.h>

#include <cerrno>
#include <charconv>
#include <chrono>
#include <cstring>
#include <string_view>

namespace leasehold::app::http {

namespace {

constexpr std::size_t max_body_bytes = 256u * 1024 * 1024;

// How an answer begins: its version and three digits.
constexpr std::size_t status_at = sizeof("HTTP/1.1 ") - 1;

answer parse_answer(const std::string& text) {
  answer result;
  auto end = text.find("\r\n\r\n");
  if (!text.starts_with("HTTP/1.") || end == std::string::npos)
    return {0, "the server does not speak HTTP"};
  std::from_chars(text.data() + status_at, text.data() + status_at + 3,
                  result.status);
  result.body = text.substr(end + 4);
  return result;
}

} // namespace

std::optional<endpoint> parse_endpoint(const std::string& url) {
  constexpr std::string_view scheme = "http://";
  auto rest = std::string_view{url};
  if (rest.starts_with(scheme))
    rest.remove_prefix(scheme.size());
  if (rest.ends_with('/'))
    rest.remove_suffix(1);
  auto address = internal::split_address(rest);
  endpoint result{address.bare_host(), address.port_number().value_or(0)};
  if (result.port == 0 || result.host.empty()
      || result.host.find_first_of("/@?# ") != std::string::npos)
    return std::nullopt;
  return result;
}

answer get(const endpoint& where, const std::string& path, duration timeout) {
  auto until = std::chrono::steady_clock::now() + timeout;
  auto [addresses, error] = internal::resolve_host(where.host, where.port);
  if (error != 0)
    return {0, gai_strerror(error)};
  auto request = formatted("GET {} HTTP/1.0\r\nHost: {}\r\n"
                           "Connection: close\r\n\r\n",
                           path, internal::url_host(where.host));
  process::descriptor link;
  for (auto each = addresses.begin(); !link && each != addresses.end(); ++each)
    link = internal::connect_to(*each, until);
  std::string text;
  if (!link || !internal::send_all(link.get(), request, until)
      || process::read_all(link.get(), max_body_bytes, text, until)
           != process::read_result::complete)
    return {0, std::strerror(errno)};
  return parse_answer(text);
}

} // namespace leasehold::app::http
