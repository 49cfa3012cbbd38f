// SPDX-License-Identifier: Apache-2.0
#include "leasehold/redis/redis_store.hpp"

#include "leasehold/identifier.hpp"
#include "leasehold/internal/chunks.hpp"

#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <limits>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

namespace leasehold::internal {

namespace {

using backend::list_query;
using backend::listing;
using backend::op_kind;
using backend::operation;
using backend::outcome;
using backend::sweep_query;
using backend::sweep_result;

// The server does nothing else while a script runs: a millisecond, say.
constexpr chunk_limits limits{256, 1024 * 1024, 64 * 1024};

// Larger states are fetched one by one, so that a reply cannot be larger than
// memory.
constexpr std::int64_t max_inline_state = 64 * 1024;

// ---------------------------------------------------------------------------
// Scripts; see redis_connection for what they find. A script runs alone, so
// what it reads is true until it ends.
//
// What renewals look at and change is the *record* of a lease: expiry, last
// change, exit (empty for who has not declared any), and the owner, which is
// number and holder; a space between each. One hash has all records, so that a
// batch reads them by one command and writes them by another. The rest is a
// hash for each lease. The names of these are also in a sorted set, which keeps
// them in byte order. Numbers are kept as text, and counted by Redis: Lua's
// lose digits beyond 2^53, which is far from any time in microseconds, but not
// from a request, nor from a fencing number that somebody has set.
//
// A server that is full refuses writes that may need memory, but not those of a
// script that has freed some, or could have: this is how leases are kept and
// given back there, while nothing is added.
//
// A script that fails is not undone. It fails at its first write if at all (no
// memory, no rights), so each operation is caught by itself. The names may be a
// key of another program: they are written before the lease is. Records come
// last: without one there is no lease.

constexpr std::string_view record_lua = R"(
-- Expiry, last change, exit and owner; nothing of a record that is damaged.
local function parts(record)
  local expires, updated, exit, owner
    = string.match(record or '', '^(%d+) (%d+) (%l*) (%d+ .+)$')
  if expires and #expires < 19 then return expires, updated, exit, owner end
end

-- What a key holds that should hold something else.
local function stranger(key, kind)
  local found = redis.call('TYPE', key).ok
  return found ~= kind and found ~= 'none' and found
end
)";

// KEYS: the last fencing number, the names, the records, then one lease for
// each operation. ARGV from 2: the largest state to return, then for each
// operation as many words as its kind has. An operation that took effect is
// answered by the expiry alone where no more is to be said.
//
// The number grows with the clock as well, so that it does not repeat itself
// where the server has lost its last writes. A replica that took over may have
// lost some and have a clock that is behind: whoever gives the first number in
// the place of another leaves out those of a day.
constexpr std::string_view execute_lua = R"(
local refused, full = refusal(KEYS[1])
if refused then return refused end
if full then redis.pcall('HDEL', KEYS[3], '') end

-- Before version 7 errors begin with where they were met.
local function failure(why, key)
  if type(why) == 'table' then why = why.err end
  if string.find(why, 'WRONGTYPE') then
    for name, kind in pairs({[KEYS[1]] = 'string', [KEYS[2]] = 'zset',
        [KEYS[3]] = 'hash', [key] = 'hash'}) do
      local found = stranger(name, kind)
      if found then return {'stranger', name, found} end
    end
  end
  return {'error', (string.gsub(why, '^[@=][^:]*: *%-?%d*: *%-?', ''))}
end

local out, records, changed = {at}, {}, {}
local all = redis.pcall('HMGET', KEYS[3], unpack(KEYS, 4))
for i = 4, all.err and #KEYS or 0 do
  out[i - 2] = failure(all, KEYS[3])
end
if all.err then return out end
for i, record in ipairs(all) do
  records[KEYS[i + 3]] = record
end

local function store(key, expires, exit, owner)
  records[key] = expires .. ' ' .. at .. ' ' .. exit .. ' ' .. owner
  changed[key] = true
  return expires
end

-- Most of a batch is extended by the same time.
local last_ttl, till, till_text
local function later(expires, ttl)
  if ttl ~= last_ttl then
    last_ttl, till, till_text = ttl, now + ttl, text(now + ttl)
  end
  return tonumber(expires) > till and expires or till_text
end

local server_is_known = false
local function is_other_server()
  if server_is_known then return false end
  server_is_known = true
  -- The ID of its data changes also where a replica is added.
  local info = redis.pcall('INFO', 'server')
  local id = type(info) == 'string' and string.match(info, 'run_id:(%x+)')
  local key = KEYS[1] .. ':server'
  if not id or redis.call('GET', key) == id then return false end
  redis.call('SET', key, id)
  return true
end

-- Nothing if there is none left.
local function draw()
  local last = tonumber(redis.call('GET', KEYS[1]) or 0)
  if not last then
    error('the last token in key ' .. KEYS[1] .. ' is no number', 0)
  end
  if last >= 9223372036854775807 then return nil end
  local other = is_other_server()
  if last < now then
    redis.call('SET', KEYS[1], at)
  else
    redis.call('INCR', KEYS[1])
  end
  if other then redis.pcall('INCRBY', KEYS[1], '86400000000') end
  return redis.call('GET', KEYS[1])
end

local function found(key, expires, owner, free_since)
  local before = redis.call('HMGET', key, 'previous_exit', 'previous_holder')
  local size, state = redis.call('HSTRLEN', key, 'state'), ''
  if size > 0 and size <= tonumber(ARGV[2]) then
    state = redis.call('HGET', key, 'state')
  end
  return {'ok', owner, expires, before[1], before[2], size, state,
    free_since or '0'}
end

-- Who waits for it may try at once.
local function tell(key)
  redis.pcall('PUBLISH', KEYS[2], key)
end

local run = {}

local function acquire(key, expires, exit, owner, holder, ttl, request)
  -- Also if the key turns out to be another program's: lists name it then.
  if not owner and not full then redis.call('ZADD', KEYS[2], 0, key) end
  local last_request = redis.call('HGET', key, 'request')
  local before = owner and string.match(owner, '^%d+ (.*)$')
  if exit == '' then
    if tonumber(expires) >= now then
      if request ~= '0' and last_request == request and before == holder then
        return found(key, expires, owner)
      end
      return {'held', owner, expires}
    end
    exit = 'expired'
  end
  if full then return {'error', full} end
  local number = draw()
  if not number then return {'exhausted'} end
  redis.call('HSET', key, 'previous_exit', exit or 'none', 'previous_holder',
    before or '', 'request', request, 'sequence', '0', 'acquired', at)
  owner = number .. ' ' .. holder
  return found(key, store(key, text(now + ttl), '', owner), owner, expires)
end

function run.read(key, expires, exit, owner)
  return found(key, expires, owner)
end

function run.checkpoint(key, expires, exit, owner, ttl, sequence, state)
  if exit ~= '' then return {'expired', owner, expires} end
  if full and #state > redis.call('HSTRLEN', key, 'state') then
    return {'error', full}
  end
  local last = redis.call('HGET', key, 'sequence') or '0'
  if sequence == '0' or #sequence > #last
      or #sequence == #last and sequence > last then
    redis.call('HSET', key, 'state', state,
      'sequence', sequence == '0' and last or sequence)
  end
  return store(key, later(expires, ttl), '', owner)
end

function run.renew(key, expires, exit, owner)
  return {'expired', owner, expires}
end

function run.release(key, expires, exit, owner, mode, again)
  if again == '1' and exit == mode then return expires end
  if exit ~= '' or tonumber(expires) <= now then
    return {'expired', owner, expires}
  end
  tell(key)
  return store(key, text(now - 1000), mode, owner)
end

function run.forget(key, expires)
  redis.call('HLEN', key) -- fails if it is not ours
  redis.call('ZREM', KEYS[2], key)
  redis.call('HDEL', KEYS[3], key)
  redis.call('DEL', key)
  records[key], changed[key] = false, nil
  tell(key)
  return expires
end

function run.fence(key, expires, exit, owner, ttl)
  if exit ~= '' then return {'expired', owner, expires} end
  local number = draw()
  if not number then return {'exhausted'} end
  owner = string.gsub(owner, '^%d+', number)
  redis.call('HSET', key, 'request', '0', 'sequence', '0')
  tell(key)
  return store(key, text(math.min(expires, now + ttl)), '', owner)
end

-- A renewal that succeeds, as nearly all do; else nothing.
local function renew(key, who, ttl)
  local expires, owner = string.match(records[key] or '', '^(%d+) %d+  (.*)$')
  if owner == who and tonumber(expires) > now then
    return store(key, later(expires, ttl), '', owner)
  end
end

local function apply(key, kind, who, ...)
  local expires, _, exit, owner = parts(records[key])
  if records[key] and not expires then return {'damaged'} end
  if kind == 'acquire' then
    return acquire(key, expires, exit, owner, who, ...)
  end
  if owner ~= who then return {'fenced'} end
  return run[kind](key, expires, exit, owner, ...)
end

local words = {acquire = 4, read = 2, checkpoint = 5, renew = 3, release = 4,
  forget = 2, fence = 3}
local first = 3
for i = 4, #KEYS do
  local last = first + words[ARGV[first]] - 1
  local done, result = true, ARGV[first] == 'renew'
    and renew(KEYS[i], ARGV[first + 1], ARGV[first + 2])
  if not result then
    done, result = pcall(apply, KEYS[i], unpack(ARGV, first, last))
  end
  out[i - 2] = done and result or failure(result, KEYS[i])
  first = last + 1
end
local writes = {}
for key in pairs(changed) do
  writes[#writes + 1] = key
  writes[#writes + 1] = records[key]
end
if #writes > 0 then
  local done, result = pcall(redis.call, 'HSET', KEYS[3], unpack(writes))
  for i = 4, done and 0 or #KEYS do
    if changed[KEYS[i]] then out[i - 2] = failure(result, KEYS[3]) end
  end
end
return out
)";

// KEYS: the names, the records. ARGV from 2: where to start, whether behind it,
// how many rows, how many bytes of state, whether only that one is wanted,
// known or not. The second element of the reply is the last name that was
// looked at, empty at the end, the third whether another server may know
// better. The last word of a row is what its key holds if that is no lease, or
// that its record is damaged.
constexpr std::string_view list_lua = R"(
local from = (ARGV[3] == '1' and '(' or '[') .. ARGV[2]
for i, kind in ipairs({'zset', 'hash'}) do
  local found = stranger(KEYS[i], kind)
  if found then
    return redis.error_reply('WRONGTYPE key ' .. KEYS[i] .. ' holds a ' .. found
      .. ' of another program')
  end
end
local keys = ARGV[6] == '1' and {ARGV[2]}
  or redis.call('ZRANGEBYLEX', KEYS[1], from, '+', 'LIMIT', 0, ARGV[4])
local left = tonumber(ARGV[5])
local out = {at, '', refusal(KEYS[1]) and 1 or 0}
for _, key in ipairs(keys) do
  local record = redis.call('HGET', KEYS[2], key)
  local l = redis.pcall('HMGET', key, 'acquired', 'previous_exit',
    'previous_holder')
  if record or l.err then
    local problem = l.err and stranger(key, 'hash') or ''
    if l.err then l = {'0', 'none', ''} end
    l[4], l[5] = problem == '' and redis.call('HSTRLEN', key, 'state') or 0, ''
    if left > 0 and l[4] > 0 then
      left = left - l[4]
      l[5] = redis.call('HGET', key, 'state')
    end
    l[6], l[7], l[8], l[9], l[10] = key, parts(record)
    if not l[7] then
      l[7], l[8], l[9], l[10] = '0', '0', '', ''
      if record then problem = 'damaged' end
    end
    l[11] = problem
    out[#out + 1] = l
  end
  out[2] = key
  if left <= 0 and tonumber(ARGV[5]) > 0 then break end
end
return out
)";

// KEYS: the names, the records. ARGV from 2: where to start, the retention,
// whether lapsed leases go as well, how many rows. Replies as above, with the
// number of rows that were deleted.
constexpr std::string_view sweep_lua = R"(
local keys = redis.call('ZRANGEBYLEX', KEYS[1], '(' .. ARGV[2], '+', 'LIMIT', 0,
  ARGV[5])
local deleted = 0
for _, key in ipairs(keys) do
  local expires, updated, exit = parts(redis.call('HGET', KEYS[2], key))
  if exit and not stranger(key, 'hash') and now - updated > tonumber(ARGV[3]) and (exit == 'retired'
      or ARGV[4] == '1' and exit == '' and tonumber(expires) < now) then
    redis.call('ZREM', KEYS[1], key)
    redis.call('HDEL', KEYS[2], key)
    redis.call('DEL', key)
    deleted = deleted + 1
  end
end
return {at, keys[#keys] or '', deleted}
)";

enum script : std::size_t { execute_script, list_script, sweep_script };

// ---------------------------------------------------------------------------

/// The names of the keys of a table.
struct key_names {
  std::string number;
  std::string names;
  std::string records;
  std::string prefix;

  explicit key_names(const table_name& table)
    : number(table.plain() + ":number"), names(table.plain() + ":names"),
      records(table.plain() + ":records"), prefix(table.plain() + ":lease:") {
    // nop
  }

  std::string operator()(std::string_view work_id) const {
    return prefix + std::string{work_id};
  }

  std::string work_id(std::string_view key) const {
    return std::string{key.substr(std::min(prefix.size(), key.size()))};
  }
};

/// Of a record that cannot be used; `found` is what its key holds, or
/// "damaged".
backend::failure explain_record(const key_names& keys, std::string_view key,
                                std::string_view found) {
  backend::failure result{ec::store_failed, ec::not_a_store, "Redis: "};
  if (found != "damaged")
    result.detail += "key " + printable(key) + " holds a " + std::string{found}
                     + " of another program; rename or delete it";
  else
    result.detail += "the record of " + printable(keys.work_id(key))
                     + " is damaged: field " + printable(key) + " of key "
                     + keys.records
                     + "; if nobody works on that, delete the field with HDEL";
  return result;
}

/// The second half of an owner; the first one, a number, reads as such.
std::string_view holder_of(redis_view owner) {
  auto text = owner.text();
  return text.substr(std::min(text.find(' '), text.size() - 1) + 1);
}

/// Hears of releases, on a connection and a thread of its own.
class redis_listener : public backend::listener {
public:
  redis_listener(const redis_options& options, backend::on_freed tell)
    : timeout_(options.connection.timeout), keys_(options.table),
      connection_(options.connection, {}), tell_(std::move(tell)),
      stop_(::eventfd(0, EFD_CLOEXEC)) {
    if (stop_ >= 0)
      thread_ = std::thread{[this] { run(); }};
  }

  ~redis_listener() override {
    stopped_ = true;
    if (thread_.joinable()) {
      eventfd_write(stop_, 1);
      thread_.join();
    }
    if (stop_ >= 0)
      ::close(stop_);
  }

private:
  void run() {
    using namespace std::chrono_literals;
    while (!stopped_) {
      if (connection_.subscribe(keys_.names, limit_clock::now() + timeout_)
            .ok()) {
        // Whatever was told before is lost.
        tell_({});
        hear();
        connection_.drop();
      } else {
        pollfd fd{stop_, POLLIN, 0};
        ::poll(&fd, 1, 500);
      }
    }
  }

  /// Returns when the connection is lost, or may be: a line that was cut
  /// without a word would stay silent for ever.
  void hear() {
    constexpr std::chrono::seconds silence{20};
    while (!stopped_) {
      auto got = connection_.next_message(limit_clock::now() + silence, stop_);
      if (!got.ok() || !got.value)
        return;
      if (got.view()[0].text() == "message") {
        auto work_id = keys_.work_id(got.view()[2].text());
        tell_({&work_id, 1});
      }
    }
  }

  const duration timeout_;
  const key_names keys_;
  redis_connection connection_;
  const backend::on_freed tell_;
  const int stop_;
  std::atomic<bool> stopped_{false};
  std::thread thread_;
};

class redis_store : public backend::store {
public:
  explicit redis_store(const redis_options& options)
    : options_(options), keys_(options.table),
      connection_(options.connection,
                  {std::string{record_lua}.append(execute_lua),
                   std::string{record_lua}.append(list_lua),
                   std::string{record_lua}.append(sweep_lua)}) {
    // nop
  }

  std::vector<outcome> execute(std::span<const operation> ops) override {
    begin();
    std::vector<outcome> results;
    results.reserve(ops.size());
    indexes all;
    for (std::size_t i = 0; i < ops.size(); ++i) {
      results.push_back(check(ops[i], options_.max_state_bytes));
      if (results[i].ok())
        all.push_back(i);
    }
    // In their own order, which is all that operations on one ID need.
    for_each_chunk(ops, all, limits, [&](const indexes& chunk) {
      run_chunk(ops, chunk, max_inline_state, results);
    });
    return results;
  }

  listing list(const list_query& query) override;

  sweep_result sweep(const sweep_query& query) override;

  std::unique_ptr<backend::listener> listen(backend::on_freed tell) override {
    return std::make_unique<redis_listener>(options_, std::move(tell));
  }

private:
  void begin() {
    end_ = limit_clock::now() + options_.connection.timeout;
    gone_ = false;
  }

  redis_answer run(script which, const redis_words& keys,
                   const redis_words& arguments) {
    redis_answer result;
    if (gone_ || limit_clock::now() >= end_) {
      result.message = "no time left for this operation";
      return result;
    }
    result = connection_.run(which, keys, arguments, end_);
    // The rest of the call does not wait for a server that does not answer.
    gone_ = result.state == redis_answer::status::lost;
    return result;
  }

  void run_chunk(std::span<const operation> ops, const indexes& chunk,
                 std::int64_t inline_limit, std::vector<outcome>& results) {
    redis_words keys{keys_.number, keys_.names, keys_.records};
    redis_words words;
    words.add(inline_limit);
    for (auto i : chunk) {
      keys.add(keys_(ops[i].work_id));
      add(words, ops[i]);
    }
    auto got = run(execute_script, keys, words);
    auto view = got.view();
    for (std::size_t k = 0; k < chunk.size(); ++k) {
      auto i = chunk[k];
      results[i] = got.ok()
                     ? to_outcome(ops[i], view[0].integer(), view[k + 1])
                     : failed(explain(got, ops[i].kind != op_kind::read));
      auto size = view[k + 1][5].integer();
      if (results[i].ok() && size > inline_limit)
        fetch_state(ops[i], results[i]);
    }
  }

  static void add(redis_words& words, const operation& op) {
    words.add(to_string(op.kind));
    if (op.kind == op_kind::acquire)
      words.add(op.holder_id);
    else
      words.add(std::to_string(op.number) + ' ' + op.holder_id);
    switch (op.kind) {
      case op_kind::acquire:
        words.add(op.ttl.count());
        words.add(op.request);
        break;
      case op_kind::checkpoint:
        words.add(op.ttl.count());
        words.add(op.sequence);
        words.add(op.state ? std::string_view{*op.state} : "");
        break;
      case op_kind::renew:
        words.add(op.ttl.count());
        break;
      case op_kind::fence:
        words.add(reach_of_fence(op).count());
        break;
      case op_kind::release:
        words.add(to_string(op.exit));
        words.add(op.repeat ? "1" : "0");
        break;
      default:
        break;
    }
  }

  static outcome failed(const backend::failure& why) {
    outcome result;
    result.code = why.code;
    result.also = why.also;
    result.detail = why.detail;
    return result;
  }

  outcome to_outcome(const operation& op, std::int64_t now,
                     redis_view from) const {
    outcome result;
    result.now_us = now;
    if (from.size() == 0) {
      result.number = op.number;
      result.expires_us = from.integer();
      return result;
    }
    auto status = from[0].text();
    if (status == "error")
      return failed(explain_error(from[1].text()));
    if (status == "stranger")
      return failed(explain_record(keys_, from[1].text(), from[2].text()));
    if (status == "damaged")
      return failed(explain_record(keys_, keys_(op.work_id), status));
    if (status == "exhausted")
      return failed({ec::store_failed, ec::none,
                     "Redis: token space exhausted: key " + keys_.number
                       + " has reached the largest number there is; choose "
                         "another table with `table:`, or with ?table= in the "
                         "URL"});
    result.number = from[1].integer();
    result.expires_us = from[2].integer();
    if (status == "held") {
      result.code = ec::lease_held;
      result.holder_id = holder_of(from[1]);
    } else if (status == "expired") {
      result.code = ec::lease_expired;
    } else if (status == "fenced") {
      result.code = ec::fenced;
    } else {
      result.previous.exit = exit_mode_from_store(from[3].text());
      result.previous.holder_id = from[4].text();
      if (auto state = from[6].text(); !state.empty())
        result.previous.state = state;
      result.free_since_us = from[7].integer();
    }
    return result;
  }

  /// For a state that was too large to come along.
  void fetch_state(const operation& op, outcome& into) {
    auto read = op;
    read.kind = op_kind::read;
    read.number = into.number;
    std::vector<outcome> found(1);
    run_chunk({&read, 1}, {0}, std::numeric_limits<std::int64_t>::max(), found);
    if (op.kind == op_kind::read) {
      into = std::move(found[0]);
      return;
    }
    if (found[0].ok()) {
      into.previous = std::move(found[0].previous);
      return;
    }
    into = {};
    into.code = ec::unknown_outcome;
    into.detail = "the lease was granted, but its state could not be read: "
                  + found[0].detail;
  }

  const redis_options options_;
  const key_names keys_;
  redis_connection connection_;

  // Of the call that is under way.
  limit_clock::time_point end_;
  bool gone_ = false;
};

backend::row to_row(redis_view from, std::string work_id, bool with_state) {
  backend::row result;
  result.work_id = std::move(work_id);
  result.acquired_us = from[0].integer();
  result.previous_exit = exit_mode_from_store(from[1].text());
  result.previous_holder_id = from[2].text();
  if (auto size = from[3].integer(); size > 0) {
    result.state_bytes = static_cast<std::uint64_t>(size);
    if (with_state)
      result.state = from[4].text();
  }
  result.expires_us = from[6].integer();
  result.updated_us = from[7].integer();
  if (auto exit = from[8].text(); !exit.empty())
    result.exit = exit_mode_from_store(exit);
  result.number = from[9].integer();
  result.holder_id = holder_of(from[9]);
  return result;
}

listing redis_store::list(const list_query& query) {
  constexpr std::int64_t page_of_states = 4 * 1024 * 1024;
  std::int64_t page = query.work_id.empty() ? 256 : 1;
  if (query.limit != 0)
    page = std::min<std::int64_t>(page, query.limit);
  begin();
  listing result;
  auto start = query.work_id.empty() ? query.prefix : query.work_id;
  auto is_behind = !query.after.empty() && query.after >= start;
  auto cursor = keys_(is_behind ? query.after : start);
  const redis_words table{keys_.names, keys_.records};
  for (;;) {
    redis_words words;
    words.add(cursor);
    words.add(is_behind ? "1" : "0");
    words.add(page);
    words.add(query.with_state ? page_of_states : 0);
    words.add(query.work_id.empty() || is_behind ? "0" : "1");
    auto got = run(list_script, table, words);
    if (!got.ok()) {
      auto why = explain(got, false);
      return {why.code, why.also, 0, {}, why.detail};
    }
    auto view = got.view();
    result.now_us = view[0].integer();
    result.is_replica = view[2].integer() != 0;
    for (std::size_t r = 3; r < view.size(); ++r) {
      auto work_id = keys_.work_id(view[r][5].text());
      auto selected = query.work_id.empty() ? work_id.starts_with(query.prefix)
                                            : work_id == query.work_id;
      if (!selected || (query.limit != 0 && result.rows.size() == query.limit))
        return result;
      auto problem = view[r][10].text();
      if (!problem.empty()) {
        auto why = explain_record(keys_, view[r][5].text(), problem);
        if (!query.work_id.empty())
          return {why.code, why.also, result.now_us, {}, why.detail};
        if (result.detail.empty())
          result.detail = why.detail;
      }
      // Without an owner there is no record that could be shown.
      if (!view[r][9].text().empty())
        result.rows.push_back(
          to_row(view[r], std::move(work_id), query.with_state));
    }
    cursor = view[1].text();
    is_behind = true;
    if (cursor.empty() || !query.work_id.empty())
      return result;
  }
}

sweep_result redis_store::sweep(const sweep_query& query) {
  constexpr std::int64_t page = 500;
  begin();
  sweep_result result;
  const redis_words table{keys_.names, keys_.records};
  for (auto cursor = keys_.prefix; !cursor.empty();) {
    redis_words words;
    words.add(cursor);
    words.add(query.retention.count());
    words.add(query.include_expired ? "1" : "0");
    words.add(page);
    auto got = run(sweep_script, table, words);
    if (!got.ok()) {
      auto why = explain(got, true);
      return {why.code, why.also, result.deleted, why.detail};
    }
    cursor = got.view()[1].text();
    result.deleted += static_cast<std::uint64_t>(got.view()[2].integer());
  }
  return result;
}

} // namespace

backend::store_ptr make_redis_store(const redis_options& options) {
  return std::make_unique<redis_store>(options);
}

} // namespace leasehold::internal
