// SPDX-License-Identifier: Apache-2.0
#include "leasehold/etcd/member_date.hpp"

#include "leasehold/session/login_watch.hpp"
#include "leasehold/session/server_io.hpp"
#include "leasehold/support/http_date.hpp"

namespace leasehold::internal::etcd {

namespace {

/// Sends an HTTP request, whose reply carries the date. Returns nothing after a
/// timeout. If the port serves only gRPC, the result is empty or is not HTTP.
std::optional<std::string> ask_version(server_socket& member,
                                       socket_deadline end) try {
  constexpr std::size_t enough = 4096;
  member.send("GET /version HTTP/1.1\r\nHost: etcd\r\n\r\n", end);
  std::string reply;
  while (!reply.contains("\r\n\r\n") && reply.size() < enough)
    if (!member.receive(reply, login_watch::extended(end)))
      return std::nullopt;
  return reply;

} catch (const std::runtime_error&) {

  return "";
}

} // namespace

std::optional<std::int64_t> date_in(std::string_view reply) {
  constexpr std::string_view name = "\r\ndate: ";
  auto at = to_lower(reply).find(name);
  if (at == reply.npos)
    return std::nullopt;
  return parse_http_date(reply.substr(at + name.size()));
}

void set_clock(server_clock& clock, server_socket member, socket_deadline end) {
  auto sent_us = read_machine_time().running_us;
  auto reply = ask_version(member, end);
  if (!reply)
    throw std::runtime_error{std::string{too_late}};
  clock.note(date_in(*reply), sent_us);
}

} // namespace leasehold::internal::etcd
