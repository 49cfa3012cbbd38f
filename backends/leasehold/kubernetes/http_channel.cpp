// SPDX-License-Identifier: Apache-2.0
#include "leasehold/kubernetes/http_channel.hpp"

#include "leasehold/support/http_date.hpp"

#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>

namespace leasehold::internal::kubernetes {

namespace http = boost::beast::http;

namespace {

using reply_parser = http::response_parser<http::string_body>;

std::optional<http_reply> take_reply(reply_parser& in, std::string& bytes) try {
  for (std::size_t used = 1; used > 0 && !bytes.empty() && !in.is_done();) {
    boost::beast::error_code problem;
    used
      = in.put(boost::asio::const_buffer{bytes.data(), bytes.size()}, problem);
    if (problem && problem != http::error::need_more)
      throw std::runtime_error{"the answer is not HTTP: " + problem.message()};
    bytes.erase(0, used);
  }
  // Only a proxy's error page ends with its connection, and its status will do.
  if (!in.is_done() && !(in.is_header_done() && in.need_eof()))
    return std::nullopt;
  auto& got = in.get();
  return http_reply{
    static_cast<int>(got.result_int()),
    parse_http_date(std::string(got[http::field::date])),
    parse_number<std::uint16_t>(std::string(got[http::field::retry_after])),
    !in.keep_alive() || !bytes.empty(), std::move(got.body())};

} catch (const std::length_error& error) {

  // The limit on the header does not cover the fields after a chunked body.
  throw std::runtime_error{error.what()};
}

} // namespace

reply_reader make_reply_reader() {
  constexpr std::uint32_t kib = 1024;
  auto in = std::make_shared<reply_parser>();
  in->eager(true);
  in->header_limit(64 * kib);
  in->body_limit(std::uint64_t{64} * kib * kib);
  return [in](std::string& bytes) { return take_reply(*in, bytes); };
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
