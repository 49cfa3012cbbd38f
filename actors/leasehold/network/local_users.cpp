// SPDX-License-Identifier: Apache-2.0
//
// TCP has no SO_PEERCRED, so this asks the kernel's table of sockets, through
// sock_diag(7). Reading /proc/net/tcp instead would take time for each socket
// of the machine.
#include "leasehold/network/local_users.hpp"

#include "leasehold/identifier.hpp"
#include "leasehold/support/overflow_user.hpp"
#include "leasehold/support/socket.hpp"

#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <pwd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <optional>
#include <stdexcept>
#include <system_error>

namespace leasehold::network {

namespace {

internal::descriptor open_socket_table() {
  return internal::descriptor{
    ::socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG)};
}

void copy_address(internal::socket_address& from, std::uint32_t* to) {
  if (from.storage.ss_family == AF_INET6)
    std::memcpy(to, &reinterpret_cast<sockaddr_in6*>(from.get())->sin6_addr,
                sizeof(in6_addr));
  else
    *to = reinterpret_cast<sockaddr_in*>(from.get())->sin_addr.s_addr;
}

/// The user who has made the socket at the other end of `fd`. Nothing if no
/// process of this machine has that socket open.
std::optional<uid_t> user_at_other_end(int fd) {
  internal::socket_address ours;
  internal::socket_address theirs;
  if (::getsockname(fd, ours.get(), &ours.size) != 0
      || ::getpeername(fd, theirs.get(), &theirs.size) != 0)
    return std::nullopt;

  struct {
    nlmsghdr head;
    inet_diag_req_v2 body;
  } request{};

  request.head.nlmsg_len = sizeof request;
  request.head.nlmsg_type = SOCK_DIAG_BY_FAMILY;
  request.head.nlmsg_flags = NLM_F_REQUEST;
  request.body.sdiag_family = static_cast<std::uint8_t>(ours.storage.ss_family);
  request.body.sdiag_protocol = IPPROTO_TCP;
  auto& id = request.body.id;
  id.idiag_sport = htons(theirs.port());
  id.idiag_dport = htons(ours.port());
  copy_address(theirs, id.idiag_src);
  copy_address(ours, id.idiag_dst);
  id.idiag_cookie[0] = id.idiag_cookie[1] = INET_DIAG_NOCOOKIE;

  struct {
    nlmsghdr head;
    inet_diag_msg body;
  } reply{};

  // The kernel has answered when `send` returns.
  auto table = open_socket_table();
  if (!table || ::send(table.get(), &request, sizeof request, 0) < 0
      || ::recv(table.get(), &reply, sizeof reply, MSG_DONTWAIT) < 0)
    throw std::system_error{errno, std::generic_category(),
                            "cannot learn the user of a connection"};
  // A socket that its process has closed has no inode, and seems to be root's.
  // If the socket is gone, the kernel answers with one that listens on its
  // port.
  if (reply.head.nlmsg_type != SOCK_DIAG_BY_FAMILY
      || reply.body.idiag_inode == 0 || reply.body.idiag_state == TCP_LISTEN)
    return std::nullopt;
  return reply.body.idiag_uid;
}

/// The name of a user, or else the ID.
std::string name_of_user(uid_t id) {
  std::array<char, 16384> buffer{};
  passwd entry{};
  passwd* found = nullptr;
  ::getpwuid_r(id, &entry, buffer.data(), buffer.size(), &found);
  return found != nullptr ? found->pw_name : std::to_string(id);
}

} // namespace

void local_users::require_support() const {
  if (!std::ranges::contains(named, "*") && !open_socket_table())
    throw std::runtime_error{
      "the kernel does not tell which user connects ("
      + std::generic_category().message(errno)
      + "); allow this process AF_NETLINK, use TLS, or admit every user with "
        "\"*\" in "
      + option};
}

internal::fallible<> local_users::check(int fd, const std::string& we) const {
  if (std::ranges::contains(named, "*"))
    return {};
  auto id = user_at_other_end(fd);
  auto rule = "without TLS, " + we + " talks only to its own user and root, ";
  auto for_unknown = "; use TLS, or admit every user with \"*\" in " + option;
  if (!id)
    return internal::fail_with(
      ec::store_failed,
      rule + "and no process of this machine has the other end open"
        + for_unknown);
  if (internal::is_overflow_user(*id))
    return internal::fail_with(
      ec::store_failed,
      rule + "and its user namespace shows every stranger as the user "
        + internal::printable(name_of_user(*id)) + ", as it does this one"
        + for_unknown);
  if (id == uid_t{0} || id == ::geteuid())
    return {};
  // The name is looked up now, because a dynamic user of systemd exists only
  // while its service runs.
  auto name = name_of_user(*id);
  if (std::ranges::contains(named, name)
      || std::ranges::contains(named, std::to_string(*id)))
    return {};
  return internal::fail_with(
    ec::store_failed, rule + "not to the user " + internal::printable(name)
                        + "; add that user to " + option);
}

} // namespace leasehold::network
