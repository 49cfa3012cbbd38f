// SPDX-License-Identifier: Apache-2.0
//
// renew       one script over a batch: compares the tokens, moves the expiries
// pipeline    the same script once for each, sent together
// fair-renew  on the records of a lease table: also checks the holder and that
//             it has not released, and names the rows that it refuses
//
// The URL is redis://USER:PASSWORD@HOST:PORT/DATABASE, in plain characters.
#include "limit.hpp"

#include <hiredis/hiredis.h>

#include <array>
#include <memory>

namespace {

constexpr const char* table = "leasehold_limit";

// A row is its number and its expiry.
constexpr const char* script = R"(
local time = redis.call('TIME')
local now = time[1] * 1000000 + time[2]
local till = string.format('%.0f', now + ARGV[1])
local ids, rows, count = {}, {}, #ARGV / 2
for i = 1, count do ids[i] = ARGV[2 * i] end
for i, row in ipairs(redis.call('HMGET', KEYS[1], unpack(ids))) do
  local number, expires = string.match(row, '^(%d+) (%d+)$')
  if number ~= ARGV[2 * i + 1] or tonumber(expires) < now then return 0 end
  rows[2 * i - 1], rows[2 * i] = ids[i], number .. ' ' .. till
end
redis.call('HSET', KEYS[1], unpack(rows))
return count
)";

// A row is "EXPIRY UPDATED EXIT TOKEN HOLDER", with times of 16 digits. ARGV:
// the ttl, the IDs, then what must follow the times in each row.
constexpr const char* fair_script = R"(
local time = redis.call('TIME')
local now = time[1] * 1000000 + time[2]
local at = string.format('%.0f', now)
local times = string.format('%.0f ', now + ARGV[1]) .. at
local argv, sub, count = ARGV, string.sub, (#ARGV - 1) / 2
local found = redis.call('HMGET', KEYS[1], unpack(argv, 2, count + 1))
local rows, size, refused = {}, 0, ''
for i = 1, count do
  local row, owner = found[i], argv[count + 1 + i]
  if row and sub(row, 34) == owner and row > at then
    size = size + 2
    rows[size - 1], rows[size] = argv[1 + i], times .. owner
  else
    refused = refused .. ' ' .. i
  end
end
if size > 0 then redis.call('HSET', KEYS[1], unpack(rows)) end
return refused
)";

std::string owner_of(int row) {
  return "  " + std::to_string(row + 1) + ' ' + limit::holder_id;
}

std::string on_the_wire(const std::string& word) {
  return '$' + std::to_string(word.size()) + "\r\n" + word + "\r\n";
}

using words = std::vector<std::string>;

class connection {
public:
  explicit connection(const std::string& url) : ctx_(nullptr, redisFree) {
    std::array<char, 100> user{};
    std::array<char, 100> password{};
    std::array<char, 100> host{};
    int port = 0;
    int database = 0;
    if (std::sscanf(url.c_str(), "redis://%99[^:]:%99[^@]@%99[^:]:%d/%d",
                    user.data(), password.data(), host.data(), &port, &database)
        != 5)
      limit::fail("not such a URL: " + url);
    ctx_.reset(redisConnect(host.data(), port));
    if (ctx_ == nullptr || ctx_->err != 0)
      limit::fail("no connection");
    run({"AUTH", user.data(), password.data()});
    run({"SELECT", std::to_string(database)});
  }

  void send(const words& command) {
    std::vector<const char*> texts;
    std::vector<std::size_t> sizes;
    for (auto& x : command) {
      texts.push_back(x.data());
      sizes.push_back(x.size());
    }
    redisAppendCommandArgv(ctx_.get(), static_cast<int>(texts.size()),
                           texts.data(), sizes.data());
  }

  void send_bytes(const std::string& command) {
    redisAppendFormattedCommand(ctx_.get(), command.data(), command.size());
  }

  /// A number or a text.
  std::string receive() {
    void* found = nullptr;
    if (redisGetReply(ctx_.get(), &found) != REDIS_OK)
      limit::fail(ctx_->errstr);
    std::unique_ptr<redisReply, decltype(&freeReplyObject)> reply{
      static_cast<redisReply*>(found), freeReplyObject};
    if (reply->type == REDIS_REPLY_INTEGER)
      return std::to_string(reply->integer);
    std::string text{reply->str == nullptr ? "" : reply->str, reply->len};
    if (reply->type == REDIS_REPLY_ERROR)
      limit::fail(text);
    return text;
  }

  std::string run(const words& command) {
    send(command);
    return receive();
  }

private:
  std::unique_ptr<redisContext, decltype(&redisFree)> ctx_;
};

limit::round renewals(const limit::settings& s, int index) {
  auto conn = std::make_shared<connection>(s.url);
  auto rows = std::make_shared<limit::picker>(s, index);
  auto digest = conn->run({"SCRIPT", "LOAD", script});
  auto per_call = s.operation == "pipeline" ? 1 : s.batch;
  return [=] {
    const words start{"EVALSHA", digest, "1", table,
                      std::to_string(limit::ttl_us)};
    auto command = start;
    auto in_command = 0;
    auto sent = 0;
    for (auto i : rows->next()) {
      command.push_back(limit::work_id(i));
      command.push_back(std::to_string(i + 1));
      if (++in_command < per_call)
        continue;
      conn->send(command);
      command = start;
      in_command = 0;
      ++sent;
    }
    for (; sent > 0; --sent)
      if (conn->receive() != std::to_string(per_call))
        limit::fail("rows are missing");
  };
}

limit::round fair_renewals(const limit::settings& s, int index) {
  auto conn = std::make_shared<connection>(s.url);
  auto rows = std::make_shared<limit::picker>(s, index);
  auto start = '*' + std::to_string(5 + 2 * s.batch) + "\r\n";
  for (auto& word : words{"EVALSHA", conn->run({"SCRIPT", "LOAD", fair_script}),
                          "1", table, std::to_string(limit::ttl_us)})
    start += on_the_wire(word);
  words ids;
  words owners;
  for (int i = 0; i < s.rows; ++i) {
    ids.push_back(on_the_wire(limit::work_id(i)));
    owners.push_back(on_the_wire(owner_of(i)));
  }
  return [=, command = std::string{}]() mutable {
    auto& picked = rows->next();
    command = start;
    for (auto* all : {&ids, &owners})
      for (auto i : picked)
        command += (*all)[static_cast<std::size_t>(i)];
    conn->send_bytes(command);
    if (auto refused = conn->receive(); !refused.empty())
      limit::fail("rows were refused:" + refused);
  };
}

} // namespace

int main(int argc, char** argv) {
  auto s = limit::parse(argc, argv);
  auto is_fair = s.operation == "fair-renew";
  connection own{s.url};
  own.run({"DEL", table});
  for (int i = 0; i < s.rows; ++i)
    own.run({"HSET", table, limit::work_id(i),
             is_fair ? "8000000000000000 1000000000000000" + owner_of(i)
                     : std::to_string(i + 1) + " 8000000000000000"});
  limit::run(
    s, [&](int i) { return is_fair ? fair_renewals(s, i) : renewals(s, i); });
  own.run({"DEL", table});
}
