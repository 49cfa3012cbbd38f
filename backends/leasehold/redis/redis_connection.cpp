// SPDX-License-Identifier: Apache-2.0
#include "leasehold/redis/redis_connection.hpp"

#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <cstring>
#include <stdexcept>
#include <utility>

namespace leasehold::internal {

namespace {

/// Our own word for a server that answers but must not be used.
constexpr std::string_view unfit = "UNFIT";

std::string_view first_line(std::string_view text) {
  return text.substr(0, text.find_first_of("\r\n"));
}

/// Takes an error of the server apart. What it got is repeated by some of them,
/// behind these words.
void take_error(std::string_view text, std::string& code,
                std::string& message) {
  text = first_line(text);
  text = text.substr(0, text.find(", with args beginning"));
  if (text.ends_with('.'))
    text.remove_suffix(1);
  code = text.substr(0, text.find(' '));
  message = text;
}

/// A field of the answer to INFO.
std::string_view field(std::string_view info, std::string_view name) {
  auto mark = "\n" + std::string{name} + ":";
  auto pos = info.find(mark);
  if (pos == std::string_view::npos)
    return {};
  return first_line(info.substr(pos + mark.size()));
}

/// Before version 7, or a late 6.2, Redis did not hold back the writes of
/// scripts where `min-replicas-to-write` is not met. INFO has this field only
/// where that is set.
bool lets_scripts_write(std::string_view info) {
  auto version = field(info, "redis_version");
  return !field(info, "min_slaves_good_slaves").empty()
         && (version.starts_with("5.") || version.starts_with("6."));
}

// SETRANGE of nothing changes nothing, but is refused where writes are.
constexpr std::string_view head = R"(
local time = redis.call('TIME')
local now = time[1] * 1000000 + time[2]
local function text(x) return string.format('%.0f', x) end
local at = text(now)
if ARGV[1] ~= '0' and now > tonumber(ARGV[1]) then return {at, 'late'} end
local function refusal(key)
  local got = redis.pcall('SETRANGE', key, 0, '')
  local err = type(got) == 'table' and got.err or ''
  local why = string.match(err, 'READONLY.*') or string.match(err, 'NOREPLICAS.*')
  return why and redis.error_reply(why), string.match(err, 'OOM.*')
end
)";

std::vector<std::string> with_head(std::vector<std::string> scripts) {
  for (auto& script : scripts)
    script.insert(0, head);
  return scripts;
}

/// A size as the protocol has it.
void add_size(std::string& bytes, char kind, std::size_t size) {
  std::array<char, 24> digits;
  auto end = std::to_chars(digits.begin(), digits.end(), size).ptr;
  bytes += kind;
  bytes.append(digits.begin(), end);
  bytes += "\r\n";
}

std::int64_t micros(limit_clock::time_point x) {
  return std::chrono::duration_cast<duration>(x.time_since_epoch()).count();
}

} // namespace

std::string problem_with_server(std::string_view info,
                                const redis_connection_options& options) {
  auto policy = field(info, "maxmemory_policy");
  if (field(info, "cluster_enabled") == "1")
    return "is part of a Redis Cluster, which is not supported; use a "
           "standalone server, with or without replicas";
  // Without a limit nothing is evicted.
  if (field(info, "maxmemory") != "0" && policy != "noeviction"
      && (options.volatile_keys || policy.starts_with("allkeys")))
    return "evicts keys, including leases, when its memory is full; run "
           "`config set maxmemory-policy noeviction` on it, and "
           "`config rewrite`";
  if (options.durable && field(info, "aof_enabled") == "0")
    return "loses all leases when it restarts; run `config set "
           "appendonly yes` on it, and `config rewrite`, or accept that with "
           "?durability=none in the URL";
  return {};
}

void redis_words::add(std::string_view word) {
  ++count_;
  add_size(bytes_, '$', word.size());
  bytes_ += word;
  bytes_ += "\r\n";
}

void redis_words::add(std::int64_t number) {
  std::array<char, 24> digits;
  auto end = std::to_chars(digits.begin(), digits.end(), number).ptr;
  add(std::string_view{digits.begin(), end});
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

// -- errors -------------------------------------------------------------------

namespace {

backend::failure classify(std::string_view code, std::string_view message) {
  failure result{ec::store_failed, ec::none, "Redis: " + std::string{message}};
  if (is_one_of(code, {"LOADING", "BUSY", "MASTERDOWN", "NOREPLICAS", "MISCONF",
                       "OOM", "READONLY", "UNKILLABLE"})) {
    result.code = ec::unavailable;
    if (code == "READONLY")
      result.detail += " It may be behind: name its primary in the URL";
    else if (code == "OOM")
      result.detail = "Redis: the server has no memory left for new leases and "
                      "larger checkpoints; raise its maxmemory with `config "
                      "set maxmemory`, or delete other keys ("
                      + std::string{message} + ")";
  } else if (code == unfit) {
    result.also = ec::config_invalid;
    result.detail = "Redis:" + std::string{message.substr(unfit.size())};
  } else if (code == "WRONGTYPE")
    result.also = ec::not_a_store;
  else if (is_one_of(code, {"NOAUTH", "WRONGPASS"}))
    result.detail += "; check the user and password in the URL; a password "
                     "without a user goes after a colon, as in "
                     "redis://:PASSWORD@HOST";
  else if (code == "NOPERM")
    result.detail += "; grant the user its keys and channels, +@read, +@write, "
                     "+eval, +evalsha, +script, +info, +time, +select, "
                     "+publish and +subscribe";
  return result;
}

} // namespace

backend::failure explain(const redis_answer& got, bool is_write) {
  if (got.state == redis_answer::status::refused)
    return classify(got.code, got.message);
  return {got.sent && is_write ? ec::unknown_outcome : ec::unavailable,
          ec::none, "Redis: " + got.message};
}

backend::failure explain_error(std::string_view error) {
  std::string code;
  std::string message;
  take_error(error, code, message);
  return classify(code, message);
}

// -- the connection -----------------------------------------------------------

struct redis_connection::session {
  std::unique_ptr<redisContext, decltype(&redisFree)> context{nullptr,
                                                              redisFree};

  /// Whether scripts may write where commands may not.
  bool asks_first = false;

  /// What the server calls our scripts.
  std::vector<std::string> digests;

  /// Why it cannot be used; else empty.
  std::string refusal;
};

redis_connection::redis_connection(redis_connection_options options,
                                   std::vector<std::string> scripts)
  : scripts_(with_head(std::move(scripts))),
    opener_([options, texts = scripts_] { return open(options, texts); },
            options.timeout) {
  // nop
}

redis_connection::~redis_connection() = default;

void redis_connection::drop() noexcept {
  session_.reset();
}

// Runs on a thread of its own, so hiredis may block, and raises no SIGPIPE.
std::unique_ptr<redis_connection::session>
redis_connection::open(const redis_connection_options& options,
                       const std::vector<std::string>& scripts) {
  auto seconds
    = std::chrono::duration_cast<std::chrono::seconds>(options.timeout);
  timeval limit{};
  limit.tv_sec = static_cast<time_t>(seconds.count());
  limit.tv_usec = static_cast<suseconds_t>((options.timeout - seconds).count());
  auto result = std::make_unique<session>();
  auto& context = result->context;
  context.reset(
    options.socket.empty()
      ? redisConnectWithTimeout(options.host.c_str(), options.port, limit)
      : redisConnectUnixWithTimeout(options.socket.c_str(), limit));
  auto require = [&](bool good) {
    if (!good)
      throw std::runtime_error{context == nullptr        ? "out of memory"
                               : context->errstr[0] == 0 ? std::strerror(errno)
                                                         : context->errstr};
  };
  require(context != nullptr && context->err == 0);
  redisSetTimeout(context.get(), limit);
  // Nothing more is asked once the server has refused something.
  auto ask = [&](const std::vector<std::string>& words) {
    std::string answer;
    if (!result->refusal.empty())
      return answer;
    std::vector<const char*> texts;
    std::vector<std::size_t> sizes;
    for (auto& word : words) {
      texts.push_back(word.data());
      sizes.push_back(word.size());
    }
    std::unique_ptr<redisReply, redis_reply_deleter> reply{
      static_cast<redisReply*>(redisCommandArgv(context.get(),
                                                static_cast<int>(words.size()),
                                                texts.data(), sizes.data()))};
    require(reply != nullptr);
    answer = redis_view{reply.get()}.text();
    if (reply->type == REDIS_REPLY_ERROR)
      result->refusal = answer;
    return answer;
  };
  auto has_users = !options.user.empty();
  if (has_users)
    ask({"AUTH", options.user, options.password});
  // Before version 6 all are one user.
  if (result->refusal.find("wrong number of arguments") != std::string::npos) {
    result->refusal.clear();
    has_users = false;
  }
  if (!has_users && !options.password.empty())
    ask({"AUTH", options.password});
  if (options.database != 0)
    ask({"SELECT", std::to_string(options.database)});
  auto info = ask({"INFO"});
  if (!result->refusal.empty())
    return result;
  // While it does, it tells of no file that it keeps.
  if (field(info, "loading") == "1")
    result->refusal = "LOADING the server is loading its data";
  else if (auto problem = problem_with_server(info, options); !problem.empty())
    result->refusal = std::string{unfit} + " the server " + problem;
  result->asks_first = lets_scripts_write(info);
  for (auto& script : scripts)
    result->digests.push_back(ask({"SCRIPT", "LOAD", script}));
  return result;
}

redis_answer redis_connection::lost(bool sent, std::string_view what) {
  redis_answer result;
  result.sent = sent;
  result.message = first_line(what);
  drop();
  return result;
}

redis_answer redis_connection::connect(limit_clock::time_point end) {
  // A server that went away while nothing was asked has left an end of file in
  // the socket. Finding that before a call is sent saves it from an unknown
  // outcome.
  if (session_) {
    pollfd one{session_->context->fd, POLLIN | POLLRDHUP, 0};
    if (::poll(&one, 1, 0) == 0)
      return ok_reply<redis_answer>();
    drop();
  }
  auto problem = opener_.connect(session_, end, [this] {
    if (session_->refusal.empty())
      return ok_reply<redis_answer>();
    refusal_ = session_->refusal;
    return make_reply<redis_answer>(redis_answer::status::refused, refusal_);
  });
  if (problem.empty())
    return ok_reply<redis_answer>();
  if (problem != refusal_)
    return lost(false, problem);
  redis_answer result;
  result.state = redis_answer::status::refused;
  take_error(problem, result.code, result.message);
  return result;
}

redis_answer redis_connection::run(std::size_t script, const redis_words& keys,
                                   const redis_words& arguments,
                                   limit_clock::time_point end) {
  conversation whole{*this};
  // Once more if the server's clock was set meanwhile.
  for (int i = 0; i < 2; ++i) {
    if (auto state = connect(end); !state.ok())
      return state;
    redis_words rest;
    rest.add(static_cast<std::int64_t>(keys.count()));
    rest.add(keys);
    rest.add(ahead_ ? micros(end) + *ahead_ : 0);
    rest.add(arguments);
    if (session_->asks_first)
      if (auto why = ask_to_write(keys.first(), end); !why.ok())
        return why;
    auto left = limit_clock::now();
    auto result = evaluate(script, rest, end);
    if (!result.ok())
      return result;
    // Seen from when the call left, the server is ahead by at most this:
    // nothing is found too late that is not.
    ahead_ = result.view()[0].integer() - micros(left);
    if (result.view()[1].text() != "late")
      return result;
  }
  return make_reply<redis_answer>(redis_answer::status::lost, too_late);
}

redis_answer redis_connection::ask_to_write(const redis_words& key,
                                            limit_clock::time_point end) {
  redis_words command{"SETRANGE"};
  command.add(key);
  command.add(redis_words{"0", ""});
  auto result = exchange(command, end);
  // Whatever became of it, it was not the call.
  result.sent = false;
  if (result.code == "NOREPLICAS")
    drop();
  else if (result.state == redis_answer::status::refused)
    result.state = redis_answer::status::ok; // the script will say
  return result;
}

redis_answer redis_connection::evaluate(std::size_t script,
                                        const redis_words& rest,
                                        limit_clock::time_point end) {
  redis_words command{"EVALSHA", session_->digests[script]};
  command.add(rest);
  auto result = exchange(command, end);
  // Somebody flushed the scripts. This brings it back.
  if (result.code == "NOSCRIPT") {
    redis_words whole{"EVAL", scripts_[script]};
    whole.add(rest);
    result = exchange(whole, end);
  }
  // Another connection may lead to the server that writes now.
  if (result.code == "READONLY" || result.code == "MASTERDOWN"
      || result.code == "NOREPLICAS")
    drop();
  return result;
}

redis_answer redis_connection::exchange(const redis_words& command,
                                        limit_clock::time_point end) {
  std::string bytes;
  add_size(bytes, '*', command.count());
  bytes += command.bytes();
  // The server does not act on a command that is incomplete.
  if (!send_all(session_->context->fd, bytes, end))
    return lost(false, errno == ETIMEDOUT ? too_late : std::strerror(errno));
  return receive(end);
}

redis_answer redis_connection::receive(limit_clock::time_point end) {
  constexpr std::size_t piece = 64 * 1024;
  auto fd = session_->context->fd;
  auto* reader = session_->context->reader;
  std::array<char, piece> buffer;
  void* found = nullptr;
  for (;;) {
    if (redisReaderGetReply(reader, &found) != REDIS_OK)
      return lost(true, redisReaderGetError(reader));
    if (found != nullptr)
      break;
    if (wait_for_socket(fd, POLLIN, end) != readiness::ready)
      return lost(true, too_late);
    auto n = ::recv(fd, buffer.data(), buffer.size(), MSG_DONTWAIT);
    if (n == 0)
      return lost(true, "the server closed the connection");
    if (n < 0 && errno != EAGAIN && errno != EINTR)
      return lost(true, std::strerror(errno));
    if (n > 0)
      redisReaderFeed(reader, buffer.data(), static_cast<std::size_t>(n));
  }
  redis_answer result;
  result.sent = true;
  result.value.reset(static_cast<redisReply*>(found));
  result.state = redis_answer::status::ok;
  if (result.value->type == REDIS_REPLY_ERROR) {
    result.state = redis_answer::status::refused;
    take_error(result.view().text(), result.code, result.message);
  }
  return result;
}

redis_answer redis_connection::subscribe(std::string_view channel,
                                         limit_clock::time_point end) {
  conversation whole{*this};
  if (auto state = connect(end); !state.ok())
    return state;
  return exchange({"SUBSCRIBE", channel}, end);
}

redis_answer redis_connection::next_message(limit_clock::time_point end,
                                            int stop) {
  conversation whole{*this};
  if (!session_)
    return lost(false, "no connection");
  auto result = ok_reply<redis_answer>();
  void* found = nullptr;
  // What came together with another message is here already.
  if (redisReaderGetReply(session_->context->reader, &found) != REDIS_OK)
    return lost(false, redisReaderGetError(session_->context->reader));
  if (found != nullptr) {
    result.value.reset(static_cast<redisReply*>(found));
    return result;
  }
  switch (wait_for_socket(session_->context->fd, POLLIN, end, stop)) {
    case readiness::ready:
      // The rest of a message that has begun to arrive is not far.
      return receive(limit_clock::now() + std::chrono::seconds{1});
    case readiness::broken:
      return lost(false, std::strerror(errno));
    default:
      return result;
  }
}

} // namespace leasehold::internal
