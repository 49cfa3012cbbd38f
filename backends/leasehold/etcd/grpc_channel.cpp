// SPDX-License-Identifier: Apache-2.0
#include "leasehold/etcd/grpc_channel.hpp"

#include "leasehold/identifier.hpp"
#include "leasehold/session/login_watch.hpp"

#include <arpa/inet.h>
#include <nghttp2/nghttp2.h>

#include <cstring>

namespace leasehold::internal::etcd {

namespace {

/// gRPC prefixes each message with a compression flag and the message's size.
constexpr std::size_t prefix_bytes = 1 + sizeof(std::uint32_t);

constexpr std::int32_t window_bytes = 1 << 26;

std::string_view as_text(const std::uint8_t* bytes, std::size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}

/// The const_cast is safe, because nghttp2 only reads the bytes.
std::uint8_t* as_bytes(const std::string& text) {
  return reinterpret_cast<std::uint8_t*>(const_cast<char*>(text.data()));
}

template <class Result>
Result checked(Result x) {
  if (x < 0)
    throw std::runtime_error{std::string{"HTTP/2 failed: "}
                             + nghttp2_strerror(static_cast<int>(x))};
  return x;
}

} // namespace

struct grpc_channel::callbacks {
  /// Applies `change` to the current call, and ignores the streams of earlier
  /// calls. Exceptions must not propagate into nghttp2, which is C.
  template <class Change>
  static int update(void* current, std::int32_t stream, Change change) try {
    if (auto& x = *static_cast<call*>(current); x.stream == stream)
      change(x);
    return 0;

  } catch (const std::exception&) {

    return NGHTTP2_ERR_CALLBACK_FAILURE;
  }

  static int on_header(nghttp2_session*, const nghttp2_frame* frame,
                       const std::uint8_t* name, std::size_t name_size,
                       const std::uint8_t* value, std::size_t value_size,
                       std::uint8_t, void* current) {
    return update(current, frame->hd.stream_id, [&](call& x) {
      if (as_text(name, name_size) == "grpc-status")
        x.status = as_text(value, value_size);
      else if (as_text(name, name_size) == ":status")
        x.http_status = as_text(value, value_size);
      else if (as_text(name, name_size) == "grpc-message")
        x.message = percent_decode(as_text(value, value_size));
      // The status ends a streaming call. nghttp2 does not close its stream,
      // because our side is still open.
      x.has_ended |= x.is_stream && !x.status.empty();
    });
  }

  static int on_data(nghttp2_session*, std::uint8_t, std::int32_t stream,
                     const std::uint8_t* data, std::size_t size,
                     void* current) {
    return update(current, stream,
                  [&](call& x) { x.received += as_text(data, size); });
  }

  static int on_close(nghttp2_session*, std::int32_t stream, std::uint32_t,
                      void* current) {
    return update(current, stream, [](call& x) { x.has_ended = true; });
  }

  static ssize_t read_request(nghttp2_session*, std::int32_t, std::uint8_t* to,
                              std::size_t room, std::uint32_t* flags,
                              nghttp2_data_source*, void* current) {
    auto& x = *static_cast<call*>(current);
    auto size = x.request.copy(reinterpret_cast<char*>(to), room, x.written);
    x.written += size;
    if (x.written == x.request.size())
      *flags |= NGHTTP2_DATA_FLAG_EOF;
    if (x.is_stream)
      *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
    return static_cast<ssize_t>(size);
  }
};

grpc_channel::grpc_channel(server_socket socket) : socket_(std::move(socket)) {
  nghttp2_session_callbacks* all = nullptr;
  checked(nghttp2_session_callbacks_new(&all));
  nghttp2_session_callbacks_set_on_header_callback(all, callbacks::on_header);
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(all,
                                                            callbacks::on_data);
  nghttp2_session_callbacks_set_on_stream_close_callback(all,
                                                         callbacks::on_close);
  nghttp2_session* session = nullptr;
  auto made = nghttp2_session_client_new(&session, all, &call_);
  nghttp2_session_callbacks_del(all);
  checked(made);
  session_.reset(session, nghttp2_session_del);
  const nghttp2_settings_entry window{NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE,
                                      window_bytes};
  checked(nghttp2_submit_settings(session, 0, &window, 1));
  checked(nghttp2_session_set_local_window_size(session, 0, 0, window_bytes));
}

bool grpc_channel::is_open() noexcept try {
  while (receive({}))
    ;
  return nghttp2_session_check_request_allowed(session_.get()) != 0;

} catch (const std::exception&) {

  return false;
}

void grpc_channel::begin(const grpc_headers& headers, std::string_view request,
                         bool is_stream) {
  call_ = {};
  call_.is_stream = is_stream;
  call_.request.resize(prefix_bytes);
  auto size = htonl(static_cast<std::uint32_t>(request.size()));
  std::memcpy(&call_.request[1], &size, sizeof size);
  call_.request += request;
  std::vector<nghttp2_nv> fields;
  for (auto& [name, value] : headers)
    fields.push_back(
      {as_bytes(name), as_bytes(value), name.size(), value.size(), 0});
  const nghttp2_data_provider body{{}, callbacks::read_request};
  call_.stream = checked(nghttp2_submit_request(
    session_.get(), nullptr, fields.data(), fields.size(), &body, nullptr));
}

std::optional<std::string> grpc_channel::next(socket_deadline end, int stop) {
  do {
    if (call_.message.empty() && !is_one_of(call_.http_status, {"", "200"}))
      throw std::runtime_error{
        "HTTP status " + printable(call_.http_status)
        + " in place of an answer; check the proxy in front of etcd"};
    if (auto message = take_message())
      return message;
    if (call_.has_ended && !call_.message.empty())
      throw grpc_refusal{call_.message};
    if (call_.has_ended)
      throw std::runtime_error{"the call ended without an answer"};
  } while (exchange(end, stop));
  return std::nullopt;
}

std::optional<std::string> grpc_channel::finish(socket_deadline end, int stop) {
  while (!call_.has_ended)
    if (!exchange(end, stop))
      return std::nullopt;
  if (call_.status != "0")
    call_.received.clear();
  return next(end);
}

bool grpc_channel::exchange(socket_deadline end, int stop) {
  auto* session = session_.get();
  std::string bytes;
  const std::uint8_t* frame = nullptr;
  while (auto size = checked(nghttp2_session_mem_send(session, &frame)))
    bytes += as_text(frame, static_cast<std::size_t>(size));
  // Only a request that can be stopped may wait longer for a slow login.
  if (stop >= 0)
    end = login_watch::extended(end);
  socket_.send(bytes, end);
  if (nghttp2_session_want_read(session) == 0)
    throw std::runtime_error{"the server does not answer in gRPC"};
  return receive(end, stop);
}

bool grpc_channel::receive(socket_deadline end, int stop) {
  std::string bytes;
  if (!socket_.receive(bytes, end, stop))
    return false;
  if (!has_answered() && bytes.starts_with("HTTP/1."))
    throw std::runtime_error{"the answer is "
                             + printable(bytes.substr(0, bytes.find('\r')))
                             + "; a proxy in front of etcd must pass on gRPC"};
  checked(
    nghttp2_session_mem_recv(session_.get(), as_bytes(bytes), bytes.size()));
  return true;
}

std::optional<std::string> grpc_channel::take_message() {
  auto& bytes = call_.received;
  if (bytes.size() < prefix_bytes)
    return std::nullopt;
  std::uint32_t size = 0;
  std::memcpy(&size, &bytes[1], sizeof size);
  size = ntohl(size);
  if (bytes.size() < prefix_bytes + size)
    return std::nullopt;
  auto result = bytes.substr(prefix_bytes, size);
  bytes.erase(0, prefix_bytes + size);
  return result;
}

} // namespace leasehold::internal::etcd
