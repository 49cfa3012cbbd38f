// SPDX-License-Identifier: Apache-2.0
#include "leasehold/http/client.hpp"

#include "leasehold/http/host.hpp"
#include "leasehold/process/descriptor.hpp"

#include <fmt/format.h>
#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <charconv>
#include <chrono>
#include <cstring>
#include <string_view>

namespace leasehold::app::http {

namespace {

constexpr std::size_t max_body_bytes = 256u * 1024 * 1024;

using std::chrono::steady_clock;

// How an answer begins: its version and three digits.
constexpr std::size_t status_at = sizeof("HTTP/1.1 ") - 1;

bool wait_for(const process::descriptor& fd, short events,
              steady_clock::time_point until) {
  auto left
    = std::chrono::ceil<std::chrono::milliseconds>(until - steady_clock::now());
  pollfd ready{fd.get(), events, 0};
  if (left > left.zero()
      && ::poll(&ready, 1, static_cast<int>(left.count())) > 0)
    return true;
  errno = ETIMEDOUT;
  return false;
}

/// Empty with errno set on failure.
process::descriptor connect_to(const addrinfo& x,
                               steady_clock::time_point until) {
  process::descriptor fd{
    ::socket(x.ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)};
  if (!fd || ::connect(fd.get(), x.ai_addr, x.ai_addrlen) == 0)
    return fd;
  auto code = errno;
  socklen_t size = sizeof(code);
  if (code == EINPROGRESS
      && (!wait_for(fd, POLLOUT, until)
          || ::getsockopt(fd.get(), SOL_SOCKET, SO_ERROR, &code, &size) != 0))
    return {};
  if (code == 0)
    return fd;
  errno = code;
  return {};
}

/// Everything up to the end of the connection; false with errno set on failure.
bool read_all(const process::descriptor& fd, std::string& into,
              steady_clock::time_point until) {
  std::array<char, 65536> block{};
  while (into.size() <= max_body_bytes) {
    auto n = ::recv(fd.get(), block.data(), block.size(), 0);
    if (n == 0)
      return true;
    if (n > 0)
      into.append(block.data(), static_cast<std::size_t>(n));
    else if (errno == EAGAIN ? !wait_for(fd, POLLIN, until) : errno != EINTR)
      return false;
  }
  errno = EMSGSIZE;
  return false;
}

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
  auto colon = rest.rfind(':');
  if (colon == std::string_view::npos || colon == 0)
    return std::nullopt;
  endpoint result;
  auto port = rest.substr(colon + 1);
  auto [end, err]
    = std::from_chars(port.data(), port.data() + port.size(), result.port);
  if (err != std::errc{} || end != port.data() + port.size() || result.port < 1
      || result.port > 65535)
    return std::nullopt;
  auto host = rest.substr(0, colon);
  if (host.front() == '[' && host.back() == ']')
    host = host.substr(1, host.size() - 2);
  if (host.empty() || host.find_first_of("/@?# ") != std::string_view::npos)
    return std::nullopt;
  result.host = host;
  return result;
}

answer get(const endpoint& where, const std::string& path, duration timeout) {
  auto until = steady_clock::now() + timeout;
  addrinfo wish{};
  wish.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (auto code = getaddrinfo(
        where.host.c_str(), std::to_string(where.port).c_str(), &wish, &found);
      code != 0)
    return {0, gai_strerror(code)};
  address_list owner{found, freeaddrinfo};
  process::descriptor link;
  for (auto* each = found; each != nullptr && !link; each = each->ai_next)
    link = connect_to(*each, until);
  // No more than fits into an empty buffer.
  auto is_v6 = where.host.find(':') != std::string::npos;
  auto request = fmt::format("GET {} HTTP/1.0\r\nHost: {}\r\n"
                             "Connection: close\r\n\r\n",
                             path, is_v6 ? '[' + where.host + ']' : where.host);
  std::string text;
  if (!link
      || ::send(link.get(), request.data(), request.size(), MSG_NOSIGNAL) < 0
      || !read_all(link, text, until))
    return {0, std::strerror(errno)};
  return parse_answer(text);
}

} // namespace leasehold::app::http
