// SPDX-License-Identifier: Apache-2.0
#include "leasehold/network/socket.hpp"

#include "leasehold/identifier.hpp"
#include "leasehold/session/server_io.hpp"
#include "leasehold/session/store_threads.hpp"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <cerrno>
#include <charconv>
#include <cstring>
#include <future>
#include <map>
#include <mutex>
#include <stdexcept>
#include <system_error>
#include <vector>

namespace leasehold::network {

namespace {

constexpr int socket_flags = SOCK_NONBLOCK | SOCK_CLOEXEC;

struct socket_address {
  sockaddr_storage storage{};
  socklen_t size = sizeof storage;

  sockaddr* get() {
    return reinterpret_cast<sockaddr*>(&storage);
  }

  endpoint numeric() {
    std::array<char, NI_MAXHOST> host{};
    ::getnameinfo(get(), size, host.data(), NI_MAXHOST, nullptr, 0,
                  NI_NUMERICHOST);
    // The port is at the same place in both families.
    sockaddr_in start{};
    std::memcpy(&start, &storage, sizeof start);
    return {host.data(), ntohs(start.sin_port)};
  }

  descriptor open() const {
    return descriptor{
      or_errno(::socket(storage.ss_family, SOCK_STREAM | socket_flags, 0))};
  }
};

using address_list = std::vector<socket_address>;

address_list look_up(const endpoint& x, int flags) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = flags | AI_NUMERICSERV;
  addrinfo* found = nullptr;
  address_list result;
  if (::getaddrinfo(x.host.c_str(), std::to_string(x.port).c_str(), &hints,
                    &found)
      != 0)
    return result;
  for (auto* each = found; each != nullptr; each = each->ai_next) {
    auto& to = result.emplace_back();
    to.size = each->ai_addrlen;
    std::memcpy(&to.storage, each->ai_addr, to.size);
  }
  ::freeaddrinfo(found);
  return result;
}

/// A name lookup cannot be interrupted, so it runs on a thread. One that takes
/// too long is left for the next call to pick up.
address_list resolve(const endpoint& x, deadline end) {
  if (auto result = look_up(x, AI_NUMERICHOST); !result.empty())
    return result;
  static std::mutex mtx;
  static auto& running
    = *new std::map<std::string, std::shared_future<address_list>>;
  std::unique_lock lock{mtx};
  auto& entry = running[to_string(x)];
  if (!entry.valid()) {
    std::packaged_task<address_list()> task{[x] { return look_up(x, 0); }};
    auto started = task.get_future();
    internal::start_store_thread(std::move(task)).detach();
    entry = started.share();
  }
  auto result = entry;
  lock.unlock();
  if (result.wait_until(end) != std::future_status::ready)
    throw std::runtime_error{"the name lookup timed out"};
  lock.lock();
  running.erase(to_string(x));
  if (result.get().empty())
    throw std::runtime_error{"the host name is unknown"};
  return result.get();
}

void switch_on(const descriptor& fd, int level, int option) {
  int on = 1;
  ::setsockopt(fd.get(), level, option, &on, sizeof on);
}

descriptor dial_address(socket_address& to, deadline end, int stop) {
  auto fd = to.open();
  switch_on(fd, IPPROTO_TCP, TCP_NODELAY);
  auto error = ::connect(fd.get(), to.get(), to.size) == 0 ? 0 : errno;
  if (error == EINPROGRESS) {
    socklen_t size = sizeof error;
    error = ETIMEDOUT;
    if (internal::wait_for_socket(fd.get(), POLLOUT, end, stop)
        == internal::readiness::ready)
      ::getsockopt(fd.get(), SOL_SOCKET, SO_ERROR, &error, &size);
  }
  if (error != 0)
    throw std::system_error{error, std::generic_category()};
  return fd;
}

} // namespace

endpoint parse_endpoint(std::string_view text) {
  endpoint result;
  auto host = text;
  host.remove_prefix(std::min(host.find_first_not_of(' '), host.size()));
  host = host.substr(0, host.find_last_not_of(' ') + 1);
  auto ok = true;
  if (auto colon = host.rfind(':');
      colon != std::string_view::npos && !host.ends_with(']')) {
    auto* last = host.data() + host.size();
    auto got = std::from_chars(host.data() + colon + 1, last, result.port);
    ok = got.ec == std::errc{} && got.ptr == last;
    host = host.substr(0, colon);
  }
  auto is_v6 = host.starts_with('[') && host.ends_with(']');
  result.host = is_v6 ? host.substr(1, host.size() - 2) : host;
  std::string_view signs = is_v6 ? ".:%" : ".-_";
  for (auto c : result.host)
    ok = ok
         && (std::isalnum(static_cast<unsigned char>(c)) != 0
             || signs.find(c) != std::string_view::npos);
  // A bare number would be taken for an IPv4 address.
  if (!ok || result.host.find_first_not_of("0123456789") == std::string::npos)
    throw std::runtime_error{printable(text)
                             + " is not a host and a port, as in "
                               "127.0.0.1:4800, [::1]:4800 or node-a:4800"};
  return result;
}

std::string to_string(const endpoint& x) {
  auto is_v6 = x.host.find(':') != std::string::npos;
  return (is_v6 ? "[" + x.host + "]" : x.host) + ':' + std::to_string(x.port);
}

int or_errno(int result) {
  if (result < 0)
    throw std::system_error{errno, std::generic_category()};
  return result;
}

descriptor listen_on(endpoint& where, bool has_tls) {
  if (where.host == "localhost")
    where.host = "127.0.0.1";
  auto address
    = resolve(where, limit_clock::now() + std::chrono::seconds{10}).front();
  if (auto host = address.numeric().host;
      !has_tls && host != "::1" && !host.starts_with("127."))
    throw std::runtime_error{
      "without TLS, anyone who can reach this address could take and change "
      "leases; set a CA, a certificate and a key, or listen on 127.0.0.1"};
  auto fd = address.open();
  switch_on(fd, SOL_SOCKET, SO_REUSEADDR);
  // Accepted sockets inherit it.
  switch_on(fd, IPPROTO_TCP, TCP_NODELAY);
  or_errno(::bind(fd.get(), address.get(), address.size));
  or_errno(::listen(fd.get(), SOMAXCONN));
  or_errno(::getsockname(fd.get(), address.get(), &address.size));
  where = address.numeric();
  return fd;
}

descriptor accept_from(int listener, endpoint& peer) {
  socket_address from;
  descriptor fd{::accept4(listener, from.get(), &from.size, socket_flags)};
  if (fd.get() >= 0)
    peer = from.numeric();
  return fd;
}

descriptor dial(const endpoint& to, deadline end, int stop) {
  auto all = resolve(to, end);
  for (auto pos = all.begin();; ++pos) {
    auto left = all.end() - pos;
    auto now = limit_clock::now();
    try {
      return dial_address(*pos, now + (end - now) / left, stop);
    } catch (const std::system_error&) {
      if (left == 1)
        throw;
    }
  }
}

} // namespace leasehold::network
