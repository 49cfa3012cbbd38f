// SPDX-License-Identifier: Apache-2.0
#include "leasehold/network/socket.hpp"

#include "leasehold/identifier.hpp"
#include "leasehold/support/no_fork.hpp"
#include "leasehold/support/threads.hpp"
#include "leasehold/support/transient_error.hpp"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>

#include <algorithm>
#include <cerrno>
#include <future>
#include <map>
#include <mutex>
#include <stdexcept>
#include <system_error>
#include <vector>

namespace leasehold::network {

namespace {

using internal::socket_address;
using address_list = std::vector<socket_address>;

} // namespace

// A name lookup cannot be interrupted, so it runs on a thread. One that takes
// too long is left for the next call to pick up.
address_list resolve(const endpoint& x, deadline end) {
  if (auto result
      = internal::resolve_host(x.host, x.port, AI_NUMERICHOST).addresses;
      !result.empty())
    return result;
  std::optional<internal::no_fork> scope{std::in_place};
  static std::mutex mtx;
  static auto& running
    = *new std::map<std::string, std::shared_future<address_list>>;
  // The key includes the process ID, because a forked child inherits the
  // entries but not their threads.
  auto key = std::to_string(::getpid()) + ' ' + to_string(x);
  std::unique_lock lock{mtx};
  auto& entry = running[key];
  if (!entry.valid()) {
    std::packaged_task<address_list()> task{
      [x] { return internal::server_addresses(x.host, x.port).addresses; }};
    auto started = task.get_future();
    internal::start_thread(std::move(task)).detach();
    entry = started.share();
  }
  auto result = entry;
  lock.unlock();
  scope.reset();
  if (result.wait_until(end) != std::future_status::ready)
    throw internal::transient_error{"the name lookup timed out"};
  scope.emplace();
  lock.lock();
  running.erase(key);
  if (result.get().empty())
    throw internal::transient_error{"the host name is unknown"};
  return result.get();
}

endpoint parse_endpoint(std::string_view text, std::uint16_t default_port) {
  auto bare = text.substr(std::min(text.find_first_not_of(' '), text.size()));
  auto address
    = internal::split_address(bare.substr(0, bare.find_last_not_of(' ') + 1));
  endpoint result{address.bare_host()};
  result.port = address.port_number().value_or(default_port);
  auto ok = !address.port || address.port_number();
  std::string_view signs = address.is_bracketed() ? ".:%" : ".-_";
  for (auto c : result.host)
    ok = ok && (internal::is_alphanumeric(c) || signs.contains(c));
  // A bare number would be taken for an IPv4 address.
  if (!ok || result.host.find_first_not_of("0123456789") == std::string::npos)
    throw std::runtime_error{internal::printable(text)
                             + " is not a host and a port, as in "
                               "127.0.0.1:4800, [::1]:4800 or node-a:4800"};
  return result;
}

bool is_loopback(const endpoint& x) {
  return x.host == "::1" || x.host.starts_with("127.");
}

std::string to_string(const endpoint& x) {
  return internal::url_host(x.host) + ':' + std::to_string(x.port);
}

int or_errno(int result) {
  if (result < 0)
    throw std::system_error{errno, std::generic_category()};
  return result;
}

descriptor listen_on(endpoint& where, const char* refusal) {
  if (where.host == "localhost")
    where.host = "127.0.0.1";
  auto address
    = resolve(where, limit_clock::now() + std::chrono::seconds{10}).front();
  if (refusal != nullptr && !is_loopback({address.host()}))
    throw std::runtime_error{refusal};
  auto fd = internal::listen_at(address);
  if (!fd && errno == EADDRNOTAVAIL)
    throw internal::transient_error{std::generic_category().message(errno)
                                    + internal::address_remedy};
  or_errno(fd.get());
  where = {address.host(), address.port()};
  return fd;
}

descriptor accept_from(int listener, endpoint& peer) {
  socket_address from;
  descriptor fd{
    ::accept4(listener, from.get(), &from.size, SOCK_NONBLOCK | SOCK_CLOEXEC)};
  if (fd.get() >= 0)
    peer = {from.host(), from.port()};
  return fd;
}

descriptor open_connection(const socket_address& to, deadline end, int stop) {
  auto fd = internal::connect_to(to, end, stop);
  or_errno(fd.get());
  int on = 1;
  ::setsockopt(fd.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  return fd;
}

} // namespace leasehold::network
