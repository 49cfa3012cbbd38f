// SPDX-License-Identifier: Apache-2.0
#include "leasehold/redis/redis_wire.hpp"

#include "leasehold/session/login_watch.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <new>
#include <stdexcept>
#include <utility>

namespace leasehold::internal {

namespace {

/// Appends a length line of the Redis protocol, such as "$5\r\n".
void add_size(std::string& bytes, char kind, std::size_t size) {
  std::array<char, 24> line{kind};
  auto* end = std::to_chars(&line[1], &line[21], size).ptr;
  *end++ = '\r';
  *end++ = '\n';
  bytes.append(line.data(), static_cast<std::size_t>(end - line.data()));
}

redis_answer loss_by(const std::runtime_error& e, bool sent) {
  auto result = redis_loss(e.what(), sent);
  result.is_by_certificate
    = dynamic_cast<const certificate_error*>(&e) != nullptr;
  return result;
}

} // namespace

void redis_words::add_joined(std::initializer_list<std::string_view> parts) {
  std::size_t size = 0;
  for (auto part : parts)
    size += part.size();
  ++count_;
  add_size(bytes_, '$', size);
  for (auto part : parts)
    bytes_ += part;
  bytes_ += "\r\n";
}

void redis_words::add(const redis_words& more) {
  count_ += more.count_;
  bytes_ += more.bytes_;
}

redis_words redis_words::first() const {
  constexpr std::string_view line_end = "\r\n";
  std::size_t size = 0;
  auto begin = bytes_.find(line_end);
  std::from_chars(bytes_.data() + 1, bytes_.data() + begin, size);
  redis_words result;
  result.count_ = 1;
  result.bytes_ = bytes_.substr(0, begin + size + 2 * line_end.size());
  return result;
}

std::int64_t redis_view::integer() const noexcept {
  if (value_ != nullptr && value_->type == REDIS_REPLY_INTEGER)
    return value_->integer;
  std::int64_t result = 0;
  auto digits = text();
  std::from_chars(digits.data(), digits.data() + digits.size(), result);
  return result;
}

redis_view redis_view::field(std::string_view name) const noexcept {
  for (std::size_t i = 0; i < size(); i += 2)
    if ((*this)[i].text() == name)
      return (*this)[i + 1];
  return {};
}

redis_answer redis_refusal(std::string_view error) {
  error = error.substr(0, error.find_first_of("\r\n"));
  error = error.substr(0, error.find(", with args beginning"));
  if (error.ends_with('.'))
    error.remove_suffix(1);
  auto result = make_reply<redis_answer>(redis_answer::status::refused, error);
  result.code = error.substr(0, error.find(' '));
  return result;
}

redis_answer redis_loss(std::string_view why, bool sent) {
  auto result = make_reply<redis_answer>(redis_answer::status::lost, why);
  result.sent = sent;
  return result;
}

redis_wire::redis_wire(server_socket socket)
  : server_socket(std::move(socket)),
    reader_(redisReaderCreate(), redisReaderFree) {
  if (!reader_)
    throw std::bad_alloc{};
}

redis_answer redis_wire::exchange(const redis_words& command,
                                  limit_clock::time_point end) {
  std::string bytes;
  add_size(bytes, '*', command.count());
  bytes += command.bytes();
  try {
    send(bytes, end);
  } catch (const std::runtime_error& e) {
    // The command counts as not sent, because the server does not run a command
    // that it has received only in part.
    return loss_by(e, false);
  }
  return receive(end);
}

redis_answer redis_wire::receive(limit_clock::time_point end, int stop) {
  void* found = nullptr;
  try {
    while (redisReaderGetReply(reader_.get(), &found) == REDIS_OK
           && found == nullptr)
      feed(login_watch::extended(end), stop);
  } catch (const std::runtime_error& e) {
    return loss_by(e, true);
  }
  if (found == nullptr)
    return redis_loss(reader_->errstr, true);
  auto result = ok_reply<redis_answer>();
  result.value.reset(static_cast<redisReply*>(found));
  if (result.value->type == REDIS_REPLY_ERROR)
    result = redis_refusal(result.view().text());
  // The server sends this before it reads any command, and hangs up. So our
  // command has had no effect.
  if (result.message.starts_with("ERR max number of clients"))
    return redis_loss(result.message
                      + "; if that lasts, raise the server's maxclients");
  result.sent = true;
  return result;
}

void redis_wire::feed(limit_clock::time_point end, int stop) {
  for (auto now = limit_clock::now(); now < end; now = limit_clock::now()) {
    auto until = is_unwanted ? std::min(end, now + redis_check_interval) : end;
    if (std::string bytes; server_socket::receive(bytes, until, stop)) {
      redisReaderFeed(reader_.get(), bytes.data(), bytes.size());
      return;
    }
    if (limit_clock::now() < until)
      break; // by `stop`
    if (is_unwanted && is_unwanted())
      throw std::runtime_error{"another server has become the primary"};
  }
  throw std::runtime_error{std::string{too_late}};
}

} // namespace leasehold::internal
