// SPDX-License-Identifier: Apache-2.0
#include "leasehold/network/tunnel.hpp"

#include <sys/epoll.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <utility>

namespace leasehold::network {

namespace {

// The tunnel stops reading one side while this many bytes wait to be written to
// the other.
constexpr std::size_t max_tunnel_backlog = std::size_t{256} * 1024;

} // namespace

tunnel::tunnel(internal::event_loop& loop, descriptor outer, tls_session tls,
               events tell)
  : loop_(loop), tls_(std::move(tls)), tell_(std::move(tell)) {
  outer_.fd = std::move(outer);
  watch(outer_);
  flush();
}

void tunnel::watch(end& x) {
  x.watch = loop_.add(x.fd.get(), EPOLLIN,
                      [this, &x](std::uint32_t ready) { on_event(x, ready); });
  or_errno(x.watch ? 0 : -1);
}

void tunnel::on_event(end& x, std::uint32_t ready) {
  std::string why;
  try {
    if (ready != EPOLLOUT)
      read(x);
    if (flush())
      return;
  } catch (const std::runtime_error& error) {
    why = error.what();
    // Send the TLS alert, which tells the other side what went wrong.
    flush();
  }
  std::exchange(tell_.on_end, nullptr)(why);
}

void tunnel::read(end& x) {
  std::array<char, 65536> buffer;
  auto got = ::recv(x.fd.get(), buffer.data(), buffer.size(), 0);
  if (got < 0 && (errno == EAGAIN || errno == EINTR))
    return;
  if (got <= 0) {
    x.is_closed = true;
    x.watch.reset();
    return;
  }
  std::string_view bytes{buffer.data(), static_cast<std::size_t>(got)};
  if (&x == &inner_)
    return tls_.encrypt(bytes, outer_.output);
  tls_.decrypt(bytes, inner_.output);
  if (inner_.fd || !tls_.is_established())
    return;
  std::array<int, 2> pair{};
  or_errno(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0,
                        pair.data()));
  inner_.fd.reset(pair[0]);
  descriptor theirs{pair[1]};
  watch(inner_);
  tell_.on_open(std::move(theirs));
}

bool tunnel::flush() {
  tls_.drain(outer_.output);
  for (auto* x : {&outer_, &inner_}) {
    if (!x->watch || x->output.empty())
      continue;
    // A failed write is left for `read` to report.
    auto done
      = ::send(x->fd.get(), x->output.data(), x->output.size(), MSG_NOSIGNAL);
    if (done > 0)
      x->output.erase(0, static_cast<std::size_t>(done));
  }
  for (auto [x, other] : {std::pair{&outer_, &inner_}, {&inner_, &outer_}}) {
    // When one side has closed, the tunnel ends, but only after the bytes from
    // that side have been written to the other.
    if (other->is_closed && (x->output.empty() || !x->watch))
      return false;
    auto reads = !other->is_closed && other->output.size() < max_tunnel_backlog;
    if (x->watch)
      x->watch.change((reads ? +EPOLLIN : 0u)
                      | (x->output.empty() ? 0u : +EPOLLOUT));
  }
  return true;
}

} // namespace leasehold::network
