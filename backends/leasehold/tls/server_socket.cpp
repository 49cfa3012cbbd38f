// SPDX-License-Identifier: Apache-2.0
#include "leasehold/tls/server_socket.hpp"

#include "leasehold/session/login_watch.hpp"
#include "leasehold/session/server_io.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>

#include <array>
#include <cerrno>
#include <system_error>
#include <utility>

namespace leasehold::internal {

namespace {

[[noreturn]] void throw_errno() {
  throw std::runtime_error{errno == ETIMEDOUT
                             ? std::string{too_late}
                             : std::generic_category().message(errno)};
}

} // namespace

server_socket::server_socket(const socket_address& to,
                             std::optional<tls_session> tls,
                             socket_deadline end, int stop)
  : tls_(std::move(tls)) {
  login_watch::forget_answers();
  fd_ = connect_to(to, end, stop);
  if (!fd_)
    throw_errno();
  int on = 1;
  ::setsockopt(fd_.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  while (tls_) {
    end = login_watch::extended(end);
    std::string handshake;
    tls_->drain(handshake);
    write(handshake, end);
    if (tls_->is_established())
      break;
    if (wait_for_socket(fd_.get(), POLLIN, end, stop) != readiness::ready)
      throw_errno();
    read_some();
  }
}

void server_socket::send(std::string_view bytes, socket_deadline end) {
  if (!tls_)
    return write(bytes, end);
  constexpr std::size_t piece = std::size_t{256} * 1024;
  for (std::size_t at = 0; at < bytes.size(); at += piece) {
    std::string encrypted;
    tls_->encrypt(bytes.substr(at, piece), encrypted);
    write(encrypted, end);
  }
}

void server_socket::write(std::string_view bytes, socket_deadline end) {
  if (send_all(fd_.get(), bytes, end))
    return;
  auto error = errno;
  // A server that refuses our certificate sends a TLS alert before it closes.
  // If there is one, `read_some` throws it, which says more than `errno` does.
  if (tls_)
    read_some();
  errno = error;
  throw_errno();
}

bool server_socket::receive(std::string& to, socket_deadline end, int stop) {
  while (unread_.empty()) {
    auto state = wait_for_socket(fd_.get(), POLLIN, end, stop);
    if (state == readiness::broken)
      throw_errno();
    if (state == readiness::stopped
        || (!read_some() && state == readiness::late))
      return false;
  }
  to += unread_;
  unread_.clear();
  return true;
}

bool server_socket::is_quiet() {
  try {
    std::string unasked;
    return !receive(unasked, {});
  } catch (const std::runtime_error&) {
    return false;
  }
}

bool server_socket::read_some() {
  // It is not on the stack, which may be the small one of a caller's thread.
  using piece = std::array<char, std::size_t{60} * 1024>;
  auto own = std::make_unique_for_overwrite<piece>();
  auto& buffer = *own;
  auto size = ::recv(fd_.get(), buffer.data(), buffer.size(), MSG_DONTWAIT);
  if (size == 0)
    throw std::runtime_error{"the server closed the connection"};
  if (size < 0 && errno != EAGAIN && errno != EINTR)
    throw_errno();
  if (size < 0)
    return false;
  login_watch::note_answer();
  std::string_view bytes{buffer.data(), static_cast<std::size_t>(size)};
  try {
    if (tls_)
      tls_->decrypt(bytes, unread_);
    else
      unread_ += bytes;
  } catch (const std::runtime_error&) {
    // A server's last message may arrive together with the end of the TLS
    // session, and must still be delivered.
    if (unread_.empty())
      throw;
  }
  return true;
}

} // namespace leasehold::internal
