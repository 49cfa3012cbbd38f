// SPDX-License-Identifier: Apache-2.0
//
// Commands and replies on one socket.
#pragma once

#include "leasehold/session/server_io.hpp"
#include "leasehold/tls/server_socket.hpp"

#include <hiredis/hiredis.h>

#include <array>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <memory>
#include <string>
#include <string_view>

namespace leasehold::internal {

/// A part of a reply.
class redis_view {
public:
  redis_view() = default;

  explicit redis_view(const redisReply* value) : value_(value) {
    // nop
  }

  /// The number of elements of an array; 0 for other replies.
  std::size_t size() const noexcept {
    return value_ != nullptr && value_->type == REDIS_REPLY_ARRAY
             ? value_->elements
             : 0;
  }

  /// An element of an array; an empty view if there is no such element.
  redis_view operator[](std::size_t i) const noexcept {
    return i < size() ? redis_view{value_->element[i]} : redis_view{};
  }

  std::string_view text() const noexcept {
    return value_ != nullptr && value_->str != nullptr
             ? std::string_view{value_->str, value_->len}
             : std::string_view{};
  }

  /// Looks up a value in an array in which names and values alternate.
  redis_view field(std::string_view name) const noexcept;

  /// The value of an integer reply, or the number at the start of a text;
  /// otherwise 0.
  std::int64_t integer() const noexcept;

private:
  const redisReply* value_ = nullptr;
};

/// The result of a command: the server's reply, or why there is none.
struct redis_answer : server_reply {
  std::unique_ptr<redisReply, void (*)(void*)> value{nullptr, freeReplyObject};

  /// The first word of a refusal, for example OOM.
  std::string code;

  /// Set if no session could be opened because of a permanent error. The value
  /// is that error's second code, such as `config_invalid`, or `none`.
  /// `message` then already includes the advice for the user.
  std::optional<ec> no_session;

  /// Whether the connection was lost over a certificate. With TLS 1.3, a server
  /// refuses ours only after the handshake.
  bool is_by_certificate = false;

  bool is_lost() const noexcept {
    return state == status::lost;
  }

  redis_view view() const noexcept {
    return redis_view{value.get()};
  }
};

/// The answer for an error reply. It removes the arguments that some errors
/// quote.
redis_answer redis_refusal(std::string_view error);

redis_answer redis_loss(std::string_view why, bool sent = false);

/// A number as text in a fixed buffer. A std::string would allocate memory for
/// the digits of a token.
class redis_digits {
public:
  explicit redis_digits(std::int64_t number)
    : size_(static_cast<std::size_t>(
      std::to_chars(text_.begin(), text_.end(), number).ptr - text_.begin())) {
    // nop
  }

  std::string_view text() const noexcept {
    return {text_.data(), size_};
  }

private:
  std::array<char, 20> text_{};
  std::size_t size_;
};

/// The arguments of a command, encoded in the Redis protocol.
class redis_words {
public:
  redis_words() = default;

  redis_words(std::initializer_list<std::string_view> words) {
    for (auto word : words)
      add(word);
  }

  void add(std::string_view word) {
    add_joined({word});
  }

  void add(std::int64_t number) {
    add(redis_digits{number}.text());
  }

  /// Adds one argument that is the concatenation of `parts`.
  void add_joined(std::initializer_list<std::string_view> parts);

  /// Appends all arguments of `more`.
  void add(const redis_words& more);

  /// A list with only the first argument, which must exist.
  redis_words first() const;

  std::size_t count() const noexcept {
    return count_;
  }

  const std::string& bytes() const noexcept {
    return bytes_;
  }

private:
  std::size_t count_ = 0;
  std::string bytes_;
};

/// How often a wait checks that its server is still the primary.
inline constexpr std::chrono::milliseconds redis_check_interval{250};

/// Sends commands on a socket, and parses the replies with hiredis. After an
/// answer that `is_lost`, the object must be discarded.
class redis_wire : private server_socket {
public:
  explicit redis_wire(server_socket socket);

  redis_answer exchange(const redis_words& command,
                        limit_clock::time_point end);

  /// The next reply. The wait also ends when `stop` is readable.
  redis_answer receive(limit_clock::time_point end, int stop = -1);

  using server_socket::is_quiet;

  /// If set, a wait calls this after each `redis_check_interval`, and gives up
  /// if it returns true.
  std::function<bool()> is_unwanted;

private:
  /// Gives the parser more bytes, or throws std::runtime_error.
  void feed(limit_clock::time_point end, int stop);

  std::unique_ptr<redisReader, decltype(&redisReaderFree)> reader_;
};

} // namespace leasehold::internal
