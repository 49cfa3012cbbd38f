// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/open.hpp"
#include "leasehold/session/server_io.hpp"
#include "leasehold/session/session_opener.hpp"

#include <hiredis/hiredis.h>

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold::internal {

struct redis_connection_options {
  std::string host = "127.0.0.1";
  int port = 6379;

  /// A Unix socket; if it is set, host and port do not count.
  std::string socket;

  std::string user;
  std::string password;
  int database = 0;

  /// Whether a server that forgets everything at a restart is refused.
  bool durable = true;

  /// Whether the keys have a time to live, so that a server that is full would
  /// evict them under more policies.
  bool volatile_keys = false;

  /// Upper limit for a call.
  duration timeout{0};
};

/// What speaks against keeping leases on the server that gave this answer to
/// INFO; empty if nothing does.
std::string problem_with_server(std::string_view info,
                                const redis_connection_options& options);

/// A part of a reply.
class redis_view {
public:
  redis_view() = default;

  explicit redis_view(const redisReply* value) : value_(value) {
    // nop
  }

  /// Elements of an array.
  std::size_t size() const noexcept {
    return value_ != nullptr && value_->type == REDIS_REPLY_ARRAY
             ? value_->elements
             : 0;
  }

  /// One that is not there is empty.
  redis_view operator[](std::size_t i) const noexcept {
    return i < size() ? redis_view{value_->element[i]} : redis_view{};
  }

  std::string_view text() const noexcept {
    return value_ != nullptr && value_->str != nullptr
             ? std::string_view{value_->str, value_->len}
             : std::string_view{};
  }

  /// Also of a text; 0 if it is none.
  std::int64_t integer() const noexcept;

private:
  const redisReply* value_ = nullptr;
};

struct redis_reply_deleter {
  void operator()(redisReply* ptr) const noexcept {
    freeReplyObject(ptr);
  }
};

/// How a call went.
struct redis_answer : server_reply {
  std::unique_ptr<redisReply, redis_reply_deleter> value;

  /// The first word of a refusal, for example OOM.
  std::string code;

  redis_view view() const noexcept {
    return redis_view{value.get()};
  }
};

/// What a failed call means to us. The one place that knows Redis' errors.
backend::failure explain(const redis_answer& got, bool is_write);

/// The same for an error that a script caught.
backend::failure explain_error(std::string_view error);

/// Words of a call, as they are sent.
class redis_words {
public:
  redis_words() = default;

  redis_words(std::initializer_list<std::string_view> words) {
    for (auto word : words)
      add(word);
  }

  void add(std::string_view word);

  void add(std::int64_t number);

  /// Those of another one, behind these.
  void add(const redis_words& more);

  /// The first one alone; there must be one.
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

/// One connection to a Redis server that runs a few scripts: opened by hiredis,
/// which also speaks the protocol, but read and written here, so that every
/// wait ends at a time that we choose. Heals by itself: a call on a lost
/// connection connects again, though after a failed attempt not before a short
/// pause. Not thread-safe.
///
/// Scripts find the server's time in microseconds as `now`, and as the text
/// `at`, and begin their reply with that. A server that takes no writes may
/// have been replaced, and not know who holds what: a script whose answer
/// somebody acts upon begins with `refusal(key)`, of a text that may be
/// missing, and returns what that returns, if anything. Its second result is
/// what a server says that is full. What a stopped server
/// finds in its socket when it goes on is not run any more once its caller has
/// given up.
class redis_connection {
public:
  redis_connection(redis_connection_options options,
                   std::vector<std::string> scripts);

  ~redis_connection();

  /// Runs one of the scripts, whose own arguments begin with ARGV[2]. There is
  /// at least one key.
  redis_answer run(std::size_t script, const redis_words& keys,
                   const redis_words& arguments, limit_clock::time_point end);

  /// Hears from now on what is published on `channel`, until the connection is
  /// lost. It is good for nothing else then.
  redis_answer subscribe(std::string_view channel, limit_clock::time_point end);

  /// The next message; without a value if there is none until `end`, or when
  /// `stop` becomes readable.
  redis_answer next_message(limit_clock::time_point end, int stop);

  /// Gives the connection up; the next call makes another one.
  void drop() noexcept;

private:
  struct session;

  static std::unique_ptr<session> open(const redis_connection_options& options,
                                       const std::vector<std::string>& scripts);

  redis_answer connect(limit_clock::time_point end);

  /// Whether the server takes writes, asked by one that changes nothing.
  redis_answer ask_to_write(const redis_words& key,
                            limit_clock::time_point end);

  /// Runs a script by its digest, or as a text if the server has lost it.
  redis_answer evaluate(std::size_t script, const redis_words& rest,
                        limit_clock::time_point end);

  /// Sends one command and waits for its reply.
  redis_answer exchange(const redis_words& command,
                        limit_clock::time_point end);

  redis_answer receive(limit_clock::time_point end);

  redis_answer lost(bool sent, std::string_view what);

  const std::vector<std::string> scripts_;
  session_opener<session> opener_;
  std::unique_ptr<session> session_;

  /// What the last server that answered had against us.
  std::string refusal_;

  /// How far the server's clock is ahead of ours, in microseconds; nothing
  /// before the first answer.
  std::optional<std::int64_t> ahead_;
};

} // namespace leasehold::internal
