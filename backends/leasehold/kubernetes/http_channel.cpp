// SPDX-License-Identifier: Apache-2.0
#include "leasehold/kubernetes/http_channel.hpp"

#include "leasehold/support/http_date.hpp"

#include <boost/beast/http/basic_parser.hpp>

namespace leasehold::internal::kubernetes {

namespace http = boost::beast::http;

namespace {

/// Collects the few parts of a reply that the store needs.
class reply_parser : public http::basic_parser<false> {
public:
  using text = boost::beast::string_view;
  using error = boost::beast::error_code;
  using size = boost::optional<std::uint64_t>;

  reply_parser() {
    constexpr std::uint32_t kib = 1024;
    eager(true);
    header_limit(64 * kib);
    body_limit(std::uint64_t{64} * kib * kib);
  }

  http_reply reply;

private:
  void on_response_impl(int status, text, int, error&) override {
    reply.status = status;
  }

  void on_field_impl(http::field name, text, text given, error&) override {
    const std::string_view value{given.data(), given.size()};
    if (name == http::field::date)
      reply.date_us = parse_http_date(value);
    else if (name == http::field::retry_after)
      reply.retry_after_seconds = parse_number<std::uint16_t>(value);
  }

  // Later versions of Boost have this function too, and earlier ones do not.
  virtual void on_trailer_field_impl(http::field, text, text, error&) {
    // nop
  }

  std::size_t on_body_impl(text part, error&) override {
    reply.body.append(part.data(), part.size());
    return part.size();
  }

  std::size_t on_chunk_body_impl(std::uint64_t, text part,
                                 error& problem) override {
    return on_body_impl(part, problem);
  }

  void on_request_impl(http::verb, text, text, int, error&) override {
    // nop
  }

  void on_header_impl(error&) override {
    // nop
  }

  void on_body_init_impl(const size&, error&) override {
    // nop
  }

  void on_chunk_header_impl(std::uint64_t, text, error&) override {
    // nop
  }

  void on_finish_impl(error&) override {
    // nop
  }
};

std::optional<http_reply> take_reply(reply_parser& in, std::string& bytes) {
  for (std::size_t used = 1; used > 0 && !bytes.empty() && !in.is_done();) {
    reply_parser::error problem;
    used
      = in.put(boost::asio::const_buffer{bytes.data(), bytes.size()}, problem);
    if (problem && problem != http::error::need_more)
      throw std::runtime_error{"the answer is not HTTP: " + problem.message()};
    bytes.erase(0, used);
  }
  // Only a proxy's error page ends with its connection, and its status will do.
  if (!in.is_done() && !(in.is_header_done() && in.need_eof()))
    return std::nullopt;
  in.reply.is_last = !in.keep_alive() || !bytes.empty();
  return std::move(in.reply);
}

} // namespace

reply_reader make_reply_reader() {
  return [in = std::make_shared<reply_parser>()](std::string& bytes) {
    return take_reply(*in, bytes);
  };
}

void http_channel::send(std::string_view request, socket_deadline end) {
  reader_ = make_reply_reader();
  server_socket::send(request, end);
}

std::optional<http_reply> http_channel::receive() {
  while (server_socket::receive(unread_, {}))
    if (auto reply = reader_(unread_))
      return reply;
  return std::nullopt;
}

} // namespace leasehold::internal::kubernetes
