// SPDX-License-Identifier: Apache-2.0
#include "leasehold/network/connection.hpp"

#include <array>
#include <cerrno>
#include <utility>

namespace leasehold::network {

namespace {

/// Frees the first `used` bytes once they are the larger part of the buffer.
void compact(std::string& buffer, std::size_t& used) {
  if (used > buffer.size() / 2)
    buffer.substr(std::exchange(used, 0)).swap(buffer);
}

} // namespace

connection::connection(descriptor fd, std::optional<tls_session> tls, side ours,
                       std::size_t max_message_bytes)
  : fd_(std::move(fd)), tls_(std::move(tls)),
    session_(ours, max_message_bytes) {
  // nop
}

bool connection::receive() {
  std::array<char, 65536> buffer;
  auto got = ::recv(fd(), buffer.data(), buffer.size(), 0);
  if (got < 0 && (errno == EAGAIN || errno == EINTR))
    return false;
  if (got <= 0)
    throw connection_closed{"it closed the connection"};
  last_heard_ = limit_clock::now();
  std::string_view bytes{buffer.data(), static_cast<std::size_t>(got)};
  if (!tls_) {
    input_ += bytes;
    return true;
  }
  try {
    tls_->decrypt(bytes, input_);
  } catch (const std::runtime_error&) {
    // Send the TLS alert, which tells the other side what went wrong.
    tls_->drain(output_);
    write_output();
    throw;
  }
  return true;
}

std::optional<packet> connection::next() {
  auto rest = std::string_view{input_}.substr(parsed_);
  std::optional<packet> result;
  try {
    result = session_.read(rest);
  } catch (const version_mismatch&) {
    // The other side needs our greeting to report both versions.
    flush();
    throw;
  }
  parsed_ = input_.size() - rest.size();
  compact(input_, parsed_);
  return result;
}

void connection::flush() {
  if (session_.is_ready() && unsent_bytes() == 0
      && limit_clock::now() - last_sent_ >= heartbeat_interval / 2)
    session_.send_heartbeat();
  if (!tls_) {
    output_ += session_.take_output();
  } else {
    tls_->drain(output_);
    if (session_.is_ready() || tls_->is_established())
      tls_->encrypt(session_.take_output(), output_);
  }
  write_output();
}

// A failed write is left for `receive` to report, after the peer's last bytes.
void connection::write_output() {
  if (unsent_bytes() == 0)
    return;
  auto done = ::send(fd(), &output_[sent_], unsent_bytes(), MSG_NOSIGNAL);
  if (done <= 0)
    return;
  last_sent_ = limit_clock::now();
  sent_ += static_cast<std::size_t>(done);
  compact(output_, sent_);
}

} // namespace leasehold::network
