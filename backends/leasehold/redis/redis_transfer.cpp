// SPDX-License-Identifier: Apache-2.0
//
// Export and import for Redis. Both stop all grants by sealing the store: they
// put a word, the seal, before the number in the key of the token counter. An
// export also changes the empty exit mode of each lapsed lease to "expired", so
// that no checkpoint can revive that lease.
#include "leasehold/redis/redis_store.hpp"
#include "leasehold/sql/details.hpp"

namespace leasehold::internal {

namespace {

// The script for export and import. KEYS: the last token, the sorted set of
// lease keys, the hash of records. ARGV from 2: a verb, its arguments, and the
// expected seal. A seal is a word in the store that stops all grants; a verb
// that writes fails if the store's seal is not the expected one. A verb that
// works on a page of records takes the page's start and size, and replies with
// the time and the last key that it visited.
constexpr std::string_view transfer_lua = R"(
local verb, out = ARGV[2], {at}
local counter = redis.call('GET', KEYS[1]) or '0'
local seal = counter:match('^sealed %S+ ') or ''
if verb == 'counter' then return {at, counter} end
if verb ~= 'read' and seal:sub(8, -2) ~= ARGV[#ARGV] then
  return redis.error_reply('SEALED otherwise')
end
if verb == 'seal' then
  return {at, redis.call('SET', KEYS[1], ARGV[3] .. counter:sub(#seal + 1))}
end
if verb == 'raise' then
  local last, wanted = counter:sub(#seal + 1), ARGV[3]
  if #last < #wanted or #last == #wanted and last < wanted then
    redis.call('SET', KEYS[1], seal .. wanted)
    keep_lead(KEYS[1])
  end
  return out
end
if verb == 'write' then
  local i = 3
  while i < #ARGV do
    local last = i + 2 + ARGV[i + 2]
    redis.call('ZADD', KEYS[2], 0, ARGV[i])
    -- Fails if it is not ours.
    if redis.call('HLEN', ARGV[i]) > 0 then redis.call('DEL', ARGV[i]) end
    redis.call('HSET', ARGV[i], unpack(ARGV, i + 3, last))
    redis.call('HSET', KEYS[3], ARGV[i], ARGV[i + 1])
    i = last + 1
  end
  return out
end
for _, key in ipairs(redis.call('ZRANGEBYLEX', KEYS[2], '(' .. ARGV[3], '+',
    'LIMIT', 0, ARGV[4])) do
  out[2] = key
  local record = redis.call('HGET', KEYS[3], key)
  local expires, updated, exit, owner = parts(record)
  if verb == 'clear' then
    if record then redis.call('DEL', key) end
    redis.call('HDEL', KEYS[3], key)
    redis.call('ZREM', KEYS[2], key)
  elseif verb == 'freeze' and exit == '' and tonumber(expires) < now
      or verb == 'thaw' and exit == 'expired' then
    redis.call('HSET', KEYS[3], key, table.concat(
      {expires, updated, exit == '' and 'expired' or '', owner}, ' '))
  elseif verb == 'read' and record then
    if not owner then
      return redis.error_reply(
        'WRONGTYPE a record is damaged; `leasehold list` names it')
    end
    local d = details(key, updated, exit, owner)
    local token, holder = owner:match('^(%d+) (.*)$')
    local f = redis.call('HMGET', key, 'previous_exit', 'previous_holder',
      'note_token', 'note', 'recorded', 'runs', 'failed_run', 'standing')
    local size = redis.call('HSTRLEN', key, 'state')
    out[#out + 1] = {key, holder, token, expires, d.acquired, updated,
      exit ~= 'expired' and exit, d.reason, f[1], f[2], d.previous_reason,
      d.schedule, d.began, d.ended, f[3] == token and f[4], f[5] == token, f[6],
      f[7], f[8],
      size <= tonumber(ARGV[5]) and redis.call('HGET', key, 'state'), size}
  end
end
return out
)";

class redis_transfer : public table_transfer {
public:
  explicit redis_transfer(redis_options options)
    : options_(std::move(options)) {
    // nop
  }

  std::string read_seal() override {
    return counter().seal;
  }

  void write_seal(const std::string& word) override {
    run(writing, {"seal", "sealed " + word + ' '});
  }

  void freeze() override {
    change_all("freeze");
  }

  void remove_seal() override {
    if (known_seal_ == moved_seal)
      change_all("thaw");
    run(writing, {"seal", ""});
  }

  std::int64_t last_token() override {
    return counter().number;
  }

  record_page read(const std::string& after, std::size_t limit) override {
    record_page result;
    auto names = keys();
    // Reads on until a page has a record, because the sorted set of lease keys
    // may list keys that have none.
    for (auto cursor = names(after);
         !cursor.empty() && result.records.empty();) {
      auto got = run(reading, {"read", cursor,
                               std::to_string(std::min(limit, page_records)),
                               std::to_string(state_limit_for(limit))});
      result.now_us = got.view()[0].integer();
      cursor = got.view()[1].text();
      for (std::size_t i = 2; i < got.view().size(); ++i)
        result.records.push_back(
          {names.work_id(got.view()[i][0].text()), record_in(got.view()[i])});
    }
    return result;
  }

  void raise_tokens(std::int64_t token) override {
    run(writing, {"raise", std::to_string(token)});
  }

  bool runs_ahead() const override {
    return true;
  }

  void write(std::span<const named_record> all, bool) override {
    auto names = keys();
    while (!all.empty()) {
      redis_words words{"write"};
      auto count = std::min(all.size(), page_records);
      for (auto& [work_id, rec] : all.first(count)) {
        words.add(names(work_id));
        add_record(words, rec);
      }
      run(writing, std::move(words));
      all = all.subspan(count);
    }
  }

  void clear() override {
    change_all("clear");
  }

private:
  /// The indexes of the two copies of `transfer_lua` in `connection_`. Only
  /// `writing` waits for the replicas.
  static constexpr std::size_t reading = 0;
  static constexpr std::size_t writing = 1;

  /// Pages are small, because a script blocks the server.
  static constexpr std::size_t page_records = 256;

  static backend::record record_in(redis_view row) {
    auto next = [row, i = std::size_t{0}]() mutable { return row[++i]; };
    backend::record x;
    x.holder_id = next().text();
    for (auto* to : {&x.number, &x.expires_us, &x.acquired_us, &x.updated_us})
      *to = next().integer();
    if (auto exit = next().text(); !exit.empty())
      x.exit = exit_mode_from_store(exit);
    x.details.reason = reason_from_store(next().text());
    x.previous_exit = exit_mode_from_store(next().text());
    x.previous_holder_id = next().text();
    x.previous_reason = reason_from_store(next().text());
    for (auto* to : {&x.schedule, &x.details.success_began_us,
                     &x.details.success_ended_us})
      *to = next().integer();
    x.note = next().text();
    x.is_recorded = next().integer() != 0;
    x.past_runs = next().text();
    x.last_failed_run = next().text();
    x.standing = next().text();
    if (auto state = next().text(); !state.empty())
      x.state = state;
    else
      x.external_state_bytes = static_cast<std::uint64_t>(next().integer());
    return x;
  }

  /// Adds the arguments that write one record: its value in the hash of
  /// records, and then the count and the words of its own hash.
  static void add_record(redis_words& to, const backend::record& x) {
    auto time = [](std::int64_t us) {
      return std::to_string(std::max<std::int64_t>(us, 0));
    };
    auto token = std::to_string(x.number);
    to.add(join({time(x.expires_us), time(x.updated_us),
                 x.released() ? to_string(x.exit) : "", token, x.holder_id},
                " "));
    redis_words fields{"previous_exit",   to_string(x.previous_exit),
                       "previous_holder", x.previous_holder_id,
                       "acquired",        time(x.acquired_us)};
    auto add_if = [&](bool is_needed, const redis_words& more) {
      if (is_needed)
        fields.add(more);
    };
    auto& details = x.details;
    add_if(details.success_ended_us != 0,
           {"began", time(details.success_began_us), "ended",
            time(details.success_ended_us)});
    add_if(details.reason != release_reason::none,
           {"exit_token", token, "reason", stored_reason(details.reason)});
    add_if(x.previous_reason != release_reason::none,
           {"grant_token", token, "contact", "", "previous_reason",
            stored_reason(x.previous_reason)});
    add_if(x.schedule != 0, {"schedule", std::to_string(x.schedule)});
    add_if(!x.note.empty(), {"note_token", token, "note", x.note});
    add_if(x.is_recorded, {"recorded", token});
    add_if(!x.past_runs.empty(), {"runs", x.past_runs});
    add_if(!x.last_failed_run.empty(), {"failed_run", x.last_failed_run});
    add_if(!x.standing.empty(), {"standing", x.standing});
    add_if(x.state.has_value(), {"state", x.state.value_or("")});
    to.add(static_cast<std::int64_t>(fields.count()));
    to.add(fields);
  }

  sealable_counter counter() {
    if (auto found
        = sealable_counter::parse(run(reading, {"counter"}).view()[1].text()))
      return *found;
    throw session_error{ec::store_failed,
                        "Redis: the last token in key " + keys().number
                          + " is not a number; correct it",
                        ec::not_a_store};
  }

  void change_all(std::string_view verb) {
    for (auto cursor = keys().prefix; !cursor.empty();)
      cursor = run(writing, {verb, cursor, std::to_string(page_records)})
                 .view()[1]
                 .text();
  }

  /// The names of the keys. This connects first, because they depend on whether
  /// the server is a cluster.
  redis_keys keys() {
    if (auto got = connection_.connect(limit_clock::now() + timeout_);
        !got.ok())
      throw session_error{explain(got, false)};
    return redis_keys{options_};
  }

  redis_answer run(std::size_t script, redis_words words) {
    words.add(known_seal_);
    auto names = keys();
    auto got
      = connection_.run(script, {names.number, names.names, names.records},
                        words, limit_clock::now() + apply_timeout(timeout_));
    require_seal(got.code != "SEALED");
    if (!got.ok())
      throw session_error{explain(got, script == writing)};
    return got;
  }

  const redis_options options_;
  const duration timeout_ = options_.group->settings.timeout;
  redis_connection connection_{
    options_.group,
    {{with_record_functions(transfer_lua)},
     {with_record_functions(transfer_lua), redis_script::kind::confirmed}}};
};

} // namespace

std::unique_ptr<table_transfer>
make_redis_transfer(const redis_options& options) {
  return std::make_unique<redis_transfer>(options);
}

} // namespace leasehold::internal
