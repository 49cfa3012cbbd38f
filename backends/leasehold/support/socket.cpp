// SPDX-License-Identifier: Apache-2.0
#include "leasehold/support/socket.hpp"

#include "leasehold/support/no_fork.hpp"

#include <netdb.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/un.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <map>
#include <mutex>

namespace leasehold::internal {

host_and_port split_address(std::string_view text) noexcept {
  auto at = text.find_last_of(":]");
  if (at == text.npos || text[at] == ']')
    return {text, std::nullopt};
  return {text.substr(0, at), text.substr(at + 1)};
}

std::string url_host(const std::string& host) {
  return !host.contains(':') ? host : '[' + host + ']';
}

std::optional<socket_address> socket_address::of_file(const std::string& path) {
  sockaddr_un address{AF_UNIX, {}};
  if (path.size() >= sizeof address.sun_path) {
    errno = ENAMETOOLONG;
    return std::nullopt;
  }
  path.copy(address.sun_path, path.size());
  socket_address result{{}, sizeof address};
  std::memcpy(&result.storage, &address, sizeof address);
  return result;
}

std::string socket_address::host() {
  std::array<char, NI_MAXHOST> text{};
  ::getnameinfo(get(), size, text.data(), NI_MAXHOST, nullptr, 0,
                NI_NUMERICHOST);
  return text.data();
}

std::uint16_t socket_address::port() const noexcept {
  // The port has the same offset in IPv4 and IPv6 addresses.
  sockaddr_in start{};
  std::memcpy(&start, &storage, sizeof start);
  return ntohs(start.sin_port);
}

descriptor socket_address::open() const noexcept {
  return descriptor{
    ::socket(storage.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)};
}

resolved_host resolve_host(const std::string& host, std::uint16_t port,
                           int flags) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = flags | AI_NUMERICSERV;
  addrinfo* found = nullptr;
  resolved_host result;
  result.error
    = ::getaddrinfo(host.c_str(), std::to_string(port).c_str(), &hints, &found);
  if (result.error != 0)
    return result;
  for (auto* each = found; each != nullptr; each = each->ai_next) {
    auto& to = result.addresses.emplace_back();
    to.size = each->ai_addrlen;
    std::memcpy(&to.storage, each->ai_addr, to.size);
  }
  ::freeaddrinfo(found);
  return result;
}

resolved_host server_addresses(const std::string& host, std::uint16_t port,
                               std::size_t turn) {
  auto result = resolve_host(host, port);
  auto& all = result.addresses;
  if (all.size() < 2)
    return result;
  const no_fork scope;
  static std::mutex mtx;
  // Never destroyed, because threads that outlive main may still use it.
  static auto& orders = *new std::map<std::string, std::vector<std::string>>;
  std::lock_guard guard{mtx};
  auto& order = orders[host];
  std::ranges::stable_sort(all, {}, [&](socket_address x) {
    return std::ranges::find(order, x.host());
  });
  order.clear();
  for (auto& x : all)
    order.push_back(x.host());
  std::rotate(all.begin(),
              all.begin() + static_cast<std::ptrdiff_t>(turn % all.size()),
              all.end());
  return result;
}

readiness wait_for_socket(int fd, short events, socket_deadline end,
                          int stop) noexcept {
  using std::chrono::milliseconds;
  // poll ignores a negative descriptor.
  std::array<pollfd, 2> fds{{{fd, events, 0}, {stop, POLLIN, 0}}};
  for (;;) {
    auto left
      = std::chrono::ceil<milliseconds>(end - socket_deadline::clock::now());
    if (left.count() <= 0 || fds[1].revents != 0) {
      errno = ETIMEDOUT;
      return fds[1].revents != 0 ? readiness::stopped : readiness::late;
    }
    left = std::min<milliseconds>(left, std::chrono::hours{1});
    auto n = ::poll(fds.data(), fds.size(), static_cast<int>(left.count()));
    if (n < 0 && errno != EINTR)
      return readiness::broken;
    if (n > 0 && fds[1].revents == 0)
      return readiness::ready;
  }
}

descriptor connect_to(socket_address to, socket_deadline end,
                      int stop) noexcept {
  auto fd = to.open();
  if (!fd || ::connect(fd.get(), to.get(), to.size) == 0)
    return fd;
  int error = 0;
  socklen_t size = sizeof error;
  if (errno != EINPROGRESS
      || wait_for_socket(fd.get(), POLLOUT, end, stop) != readiness::ready
      || ::getsockopt(fd.get(), SOL_SOCKET, SO_ERROR, &error, &size) != 0)
    return {};
  errno = error;
  return error == 0 ? std::move(fd) : descriptor{};
}

descriptor listen_at(socket_address& where, bool is_dual_stack) noexcept {
  auto fd = where.open();
  if (!fd)
    return fd;
  auto set = [&](int level, int option, int value) {
    ::setsockopt(fd.get(), level, option, &value, sizeof value);
  };
  set(SOL_SOCKET, SO_REUSEADDR, 1);
  // Accepted sockets inherit TCP_NODELAY.
  set(IPPROTO_TCP, TCP_NODELAY, 1);
  if (is_dual_stack)
    set(IPPROTO_IPV6, IPV6_V6ONLY, 0);
  if (::bind(fd.get(), where.get(), where.size) != 0
      || ::listen(fd.get(), SOMAXCONN) != 0
      || ::getsockname(fd.get(), where.get(), &where.size) != 0)
    return {};
  return fd;
}

bool send_all(int fd, std::string_view bytes, socket_deadline end) noexcept {
  return send_rest(fd, bytes, end);
}

bool send_rest(int fd, std::string_view& bytes, socket_deadline end) noexcept {
  while (!bytes.empty()) {
    auto n
      = ::send(fd, bytes.data(), bytes.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
    if (n >= 0)
      bytes.remove_prefix(static_cast<std::size_t>(n));
    else if ((errno != EAGAIN && errno != EINTR)
             || wait_for_socket(fd, POLLOUT, end) != readiness::ready)
      return false;
  }
  return true;
}

} // namespace leasehold::internal
