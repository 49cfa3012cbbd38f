// SPDX-License-Identifier: Apache-2.0
#include "leasehold/redis/redis_store.hpp"

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>

namespace leasehold::internal {

namespace {

// redis_session.hpp lists the variables of all scripts. A lock is a string
// key with a ttl, whose value is the owner. A key of another type blocks the
// lock.

// KEYS: the locks. ARGV from 2: the verb, milliseconds, an owner for each.
constexpr std::string_view run_lua = R"(
local refused = refusal(KEYS[1])
if refused then return refused end
local owners = {}
for i, key in ipairs(KEYS) do
  local owner = redis.pcall('GET', key)
  owners[i] = type(owner) == 'table' and 'a key that is not a lock' or owner
end
local verb, ttl, out = ARGV[2], ARGV[3], {at}
for i, key in ipairs(KEYS) do
  local owner = ARGV[i + 3]
  if verb == 'claim' and not owners[i] then
    redis.call('SET', key, owner, 'NX', 'PX', ttl)
    owners[i] = owner
  end
  local left = redis.call('PTTL', key)
  if owners[i] == owner then
    if verb == 'remove' then
      redis.call('DEL', key)
    elseif left < tonumber(ttl) then
      redis.call('PEXPIRE', key, ttl)
      left = tonumber(ttl)
    end
  end
  out[i + 1] = {owners[i] or '', left}
end
return out
)";

// KEYS: one lock, or the prefix for a part of all keys. ARGV from 2: the
// prefix, the cursor. The second element of the reply is the next cursor.
// The clock of some servers runs on during a script. So each lock comes with
// the time after its PTTL, and its expiry is never listed too early.
constexpr std::string_view look_lua = R"(
local refused = refusal(KEYS[1])
if refused then return refused end
local keys, cursor = KEYS, '0'
if KEYS[1] == ARGV[2] then
  cursor, keys = unpack(redis.call('SCAN', ARGV[3], 'COUNT', '1000'))
end
local out = {at, cursor}
for _, key in ipairs(keys) do
  if string.sub(key, 1, #ARGV[2]) == ARGV[2] then
    local owner = redis.pcall('GET', key)
    if type(owner) == 'string' then
      local left = redis.call('PTTL', key)
      local after = redis.call('TIME')
      out[#out + 1] = {owner, left, key, text(after[1] * 1000000 + after[2])}
    end
  end
end
return out
)";

enum lock_script : std::size_t { run_script, look_script };

class redis_lock_store : public lock_store {
public:
  redis_lock_store(const redis_group_ptr& group, std::string prefix)
    : lock_store(group->settings.timeout), prefix_(std::move(prefix)),
      connection_(group, {{std::string{run_lua}, redis_script::kind::confirmed},
                          {std::string{look_lua}}}) {
    // nop
  }

protected:
  lock_answer run(lock_verb verb, duration ttl,
                  std::span<const lock_call> calls,
                  limit_clock::time_point end) override {
    using std::chrono::milliseconds;
    // Redis deletes expired keys itself.
    if (verb == lock_verb::sweep)
      return {};
    // Rounded up to milliseconds, plus one for the millisecond in progress.
    auto lasts = std::max<std::int64_t>(
      1, std::chrono::ceil<milliseconds>(ttl).count() + 1);
    redis_words keys;
    redis_words words;
    words.add(verb == lock_verb::claim    ? "claim"
              : verb == lock_verb::extend ? "extend"
                                          : "remove");
    words.add(lasts);
    for (auto& call : calls) {
      keys.add(prefix_ + call.name);
      words.add(call.owner);
    }
    auto got = connection_.run(run_script, keys, words, end);
    if (!got.ok())
      return lock_failure({explain(got, true)});
    lock_answer result;
    auto view = got.view();
    result.now_us = view[0].integer();
    for (std::size_t i = 0; i < calls.size(); ++i) {
      auto record = to_record(view[i + 1], calls[i].name, result.now_us);
      if (!record.owner.empty()
          && (verb != lock_verb::remove || record.owner == calls[i].owner))
        result.records.push_back(std::move(record));
    }
    return result;
  }

  lock_answer look(const std::string& name,
                   limit_clock::time_point end) override {
    lock_answer result;
    const redis_words keys{prefix_ + name};
    // A key may come twice.
    std::set<std::string, std::less<>> seen;
    std::string cursor = "0";
    do {
      redis_words words{prefix_, cursor};
      auto got = connection_.run(look_script, keys, words, end);
      if (!got.ok()) {
        result.why = explain(got, false);
        return result;
      }
      auto view = got.view();
      result.now_us = view[0].integer();
      for (std::size_t i = 2; i < view.size(); ++i) {
        std::string found{view[i][2].text().substr(prefix_.size())};
        if (seen.insert(found).second)
          result.records.push_back(
            to_record(view[i], std::move(found), view[i][3].integer()));
      }
      cursor = view[1].text();
    } while (cursor != "0");
    return result;
  }

private:
  /// Makes a record from an owner and the milliseconds left.
  static lock_record to_record(redis_view from, std::string name,
                               std::int64_t now_us) {
    auto left = from[1].integer();
    // A lock without an expiry was made by hand.
    auto expires = left == -1 ? max_duration.count() : left * 1000;
    return {std::move(name), std::string{from[0].text()}, now_us + expires};
  }

  const std::string prefix_;
  redis_connection connection_;
};

} // namespace

source_parts redis_locks(const redis_options& options,
                         const lock_layout& names) {
  auto open = [group = options.group, prefix = names.prefix] {
    return std::make_unique<redis_lock_store>(group, prefix);
  };
  // There is nothing to create.
  return lock_source(options, open, [] { return backend::failure{}; }, {});
}

} // namespace leasehold::internal
