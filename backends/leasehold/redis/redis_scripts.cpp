// SPDX-License-Identifier: Apache-2.0
//
// The Lua scripts of the lease store. They follow the rules in README.md;
// redis_session.hpp says what every script can use.
#include "leasehold/redis/redis_store.hpp"

namespace leasehold::internal {

namespace {

constexpr std::string_view record_lua = R"(
-- After a jump of the counter. If it is at the lead of clock tokens, it follows
-- the clock from server to server. Further ahead only jumps keep it safe.
local function keep_lead(key)
  local last = tonumber(string.match(redis.call('GET', key), '%d+$'))
  local beyond = last - now - clock_lead
  if beyond > 6e7 then
    redis.call('DEL', key .. ':clock')
  elseif beyond > -6e7 then
    redis.call('SET', key .. ':clock', text(clock_lead))
  end
end

-- Expiry, last change, exit and owner; nil if the record is damaged.
local function parts(record)
  local expires, updated, exit, owner
    = string.match(record or '', '^(%d+) (%d+) (%l*) (%d+ .+)$')
  if expires and #expires < 19 then return expires, updated, exit, owner end
end

-- The details of a lease that are valid for its record, as text.
local function details(key, updated, exit, owner)
  local f = redis.call('HMGET', key, 'acquired', 'began', 'ended', 'exit_token',
    'reason', 'grant_token', 'contact', 'schedule', 'previous_reason')
  local token = string.match(owner, '^%d+')
  local d = {acquired = f[1] or '0', began = f[2] or '0', ended = f[3] or '0',
    reason = f[4] == token and f[5] or '', contact = '', schedule = f[8],
    previous_reason = ''}
  if f[6] == token then d.contact, d.previous_reason = f[7], f[9] end
  d.attempted = d.reason == 'handover' and updated or d.acquired
  -- An older program leaves its success in the record alone.
  if d.reason == '' and (exit == 'finished' or exit == 'retired')
      and d.ended ~= updated then
    d.began, d.ended, d.unsaved = d.acquired, updated, true
  end
  return d
end

-- As history_text.hpp has them: the entry of the run that a record shows,
-- or '' if it needs none; the past runs; and the last failure. A fence gives
-- its note as `why`.
local function history(key, expires, updated, exit, owner, d, why)
  local f = redis.call('HMGET', key, 'note_token', 'note', 'recorded', 'runs',
    'failed_run')
  local token, holder = string.match(owner, '^(%d+) (.*)$')
  if d.reason == 'unused' or f[3] == token then
    return '', f[4] or '', f[5] or ''
  end
  local note = f[1] == token and f[2] or ''
  if exit ~= '' then
    expires = ''
  elseif why and tonumber(expires) >= now then
    exit, expires = 'broken', at
  else
    exit = 'expired'
  end
  if why then note = why .. '&' .. note end
  return table.concat({'\n' .. token, exit, note, d.reason,
    string.sub(d.acquired, 1, -4), string.sub(updated, 1, -4),
    string.sub(expires, 1, -4), redis.call('HSTRLEN', key, 'state'),
    (string.gsub(string.gsub(holder, '[\1\2]', '\2%0'), '\n', '\1'))},
    '\t'), f[4] or '', f[5] or ''
end

-- As record::last_exit in backend/rules.hpp.
local function last_exit(key, exit, d)
  if d.reason == 'unused' then return redis.call('HGET', key, 'previous_exit') end
  return exit == '' and 'expired' or exit
end

-- The type of a key, if it exists and is not the expected one.
local function wrong_type(key, kind)
  local found = redis.call('TYPE', key).ok
  return found ~= kind and found ~= 'none' and found
end
)";

// Runs a batch of operations. KEYS: the last token, the sorted set of lease
// keys, the hash of records, then one lease key per operation. ARGV from 2: the
// largest state to return, then the words of each operation. A success with
// nothing else to report is answered by the expiry alone.
constexpr std::string_view execute_lua = R"(
local refused, full = refusal(KEYS[1])
if refused then return refused end
if full then redis.pcall('HDEL', KEYS[3], '') end

-- Before Redis 7, errors start with their source location.
local function failure(why, key)
  if type(why) == 'table' then why = why.err end
  if string.find(why, 'WRONGTYPE') then
    for name, kind in pairs({[KEYS[1]] = 'string', [KEYS[2]] = 'zset',
        [KEYS[3]] = 'hash', [key] = 'hash'}) do
      local found = wrong_type(name, kind)
      if found then return {'wrong_type', name, found} end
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

-- `jump` is 1 if the counter was behind, and 2 if the server is another one.
local server_is_known, jump = false, false
local function is_other_server()
  if server_is_known then return false end
  server_is_known = true
  -- Not the replication ID, which also changes when a replica is added.
  local info = redis.pcall('INFO', 'server')
  local id = type(info) == 'string' and string.match(info, 'run_id:(%x+)')
  local key = KEYS[1] .. ':server'
  if not id or redis.call('GET', key) == id then return false end
  local former = redis.call('GET', key)
  redis.call('SET', key, id)
  return true, former
end

-- Makes the counter jump if it is behind the token of `owner`. One that is far
-- below the clock is also compared with a sample of the other records.
local function catch_up(last, owner)
  local known = owner and tonumber(string.match(owner, '^%d+')) or 0
  if last < now / 2 then
    for _, each in ipairs(redis.call('HSCAN', KEYS[3], 0, 'COUNT', 64)[2]) do
      local token = tonumber(string.match(each, '^%d+ %d+ %l* (%d+) ') or 0)
      if token < 2^53 then known = math.max(known, token) end
    end
  end
  if last >= known or known >= 2^53 then return false end
  redis.call('SET', KEYS[1], text(math.max(known, now + clock_lead) + 1e6))
  keep_lead(KEYS[1])
  jump = 1
  return true
end

-- The next token of a lease; nil if there is none left.
local function draw(owner)
  local last = tonumber(redis.call('GET', KEYS[1]) or 0)
  if not last then
    if redis.call('GET', KEYS[1]):find('^sealed ') then error('SEALED', 0) end
    error('the last token in key ' .. KEYS[1] .. ' is not a number', 0)
  end
  if last >= 9223372036854775807 then return nil end
  local other, former = is_other_server()
  -- A jump would take the counter off the clock that others rely on.
  local mark = KEYS[1] .. ':clock'
  if other then lead = tonumber(redis.call('GET', mark) or lead) end
  if catch_up(last, owner) then
    return redis.call('GET', KEYS[1])
  elseif last < now + lead then
    if lead > 0 then redis.call('SET', mark, text(lead)) end
    redis.call('SET', KEYS[1], text(now + lead))
  else
    redis.call('INCR', KEYS[1])
  end
  if other and lead == 0 then
    redis.pcall('INCRBY', KEYS[1], '86400000000')
    jump = jump or (former and 2)
  end
  return redis.call('GET', KEYS[1])
end

local function found(key, expires, owner, free_since)
  local before = redis.call('HMGET', key, 'previous_exit', 'previous_holder',
    'grant_token', 'previous_reason')
  local size, state = redis.call('HSTRLEN', key, 'state'), ''
  if size > 0 and size <= tonumber(ARGV[2]) then
    state = redis.call('HGET', key, 'state')
  end
  return {'ok', owner, expires, before[1], before[2], size, state,
    free_since or '0',
    before[3] and before[3] == string.match(owner, '^%d+') and before[4]}
end

-- Wakes those who wait for the lease.
local function tell(key)
  redis.pcall('PUBLISH', KEYS[2], key)
end

-- Adds the run that a record shows to its past runs.
local function keep_run(key, expires, updated, exit, owner, d, why)
  if kept_runs == 0 then return end
  local line, runs = history(key, expires, updated, exit, owner, d, why)
  if line == '' then return end
  runs = line .. runs
  local stop = 0
  for _ = 1, kept_runs do
    stop = string.find(runs, '\n', stop + 1, true)
    if not stop then break end
  end
  redis.call('HSET', key, 'runs', stop and string.sub(runs, 1, stop - 1) or runs)
  if exit == '' or exit == 'abandoned' and d.reason == '' then
    redis.call('HSET', key, 'failed_run', line)
  end
end

local function annotate(key, exit, owner, who, note, standing)
  local token = string.match(who, '^%-?%d+')
  if owner == who and exit == '' then
    redis.call('HSET', key, 'note_token', token, 'note', note)
    if standing ~= '' then redis.call('HSET', key, 'standing', standing) end
  end
  for _, field in ipairs(owner and {'runs', 'failed_run'} or {}) do
    local lines, start = redis.call('HGET', key, field) or '', '\n' .. token
    local first, last = string.find(lines, start .. '\texpired\t', 1, true)
    if first then
      redis.call('HSET', key, field, string.sub(lines, 1, first - 1) .. start
        .. '\tlost\t' .. note .. '&' .. string.sub(lines, last + 1))
    end
  end
  return '0'
end

local run = {}

local no_past = {attempted = '0', began = '0', ended = '0', reason = ''}

-- As refuse_unless_due in internal/due.hpp. Also returns the rule's schedule.
local function not_due(rule, past, exit)
  if rule == '' then return nil, '0' end
  local since_end, since_begin, time, missed, schedule
    = string.match(rule, '(%d+) (%d+) (%d+) (%d+) (.+)')
  local due = tonumber(time)
  if due > 0 and (tonumber(past.began) >= due or missed ~= '0'
      and now > tonumber(missed) and tonumber(past.attempted) < due
      and (schedule == '0' or schedule ~= past.schedule)) then
    return {'not_due', '0', '0'}
  end
  if exit == 'retired' then since_end = '0' end
  local function wait(from, pause)
    if past.ended ~= '0' and pause ~= '0' and from - now <= pause + 6e8 then
      due = math.max(due, from + pause)
    end
  end
  wait(past.ended, since_end)
  wait(past.began, since_begin)
  return due > now and {'not_due', '0', text(due)}, schedule
end

local function acquire(key, expires, updated, exit, owner, holder, ttl, request,
    contact, rule)
  local before = owner and string.match(owner, '^%d+ (.*)$')
  if exit == '' and tonumber(expires) >= now then
    if redis.call('HGET', key, 'request') == request and request ~= '0'
        and before == holder then
      return found(key, expires, owner)
    end
    return {'held', owner, expires}
  end
  local past = owner and details(key, updated, exit, owner) or no_past
  local last, is_unused = last_exit(key, exit, past), false
  if rule ~= '' then
    local flags
    flags, rule = string.match(rule, '^(%l*)(.*)$')
    is_unused = string.find(flags, 'u')
    if last == 'retired' and string.find(flags, 'r') then
      return {'retired', owner}
    end
  end
  local answer, schedule = not_due(rule, past, last)
  if answer then return answer end
  -- Even if the key belongs to another program, so that lists report it.
  if not owner and not full then redis.call('ZADD', KEYS[2], 0, key) end
  if not owner then
    redis.call('HDEL', key, 'began', 'ended', 'schedule', 'runs', 'failed_run',
      'standing')
  end
  if full then return {'error', full} end
  local number = draw(owner)
  if not number then return {'exhausted'} end
  if owner then keep_run(key, expires, updated, exit, owner, past) end
  local reason = past.reason
  if reason == 'unused' then
    reason = past.previous_reason
    before = redis.call('HGET', key, 'previous_holder')
  end
  if is_unused then
    redis.call('HSET', key, 'exit_token', number, 'reason', 'unused')
  end
  if past.unsaved then
    redis.call('HSET', key, 'began', past.began, 'ended', past.ended)
  end
  if schedule ~= '0' then redis.call('HSET', key, 'schedule', schedule) end
  if contact ~= '' or reason ~= '' then
    redis.call('HSET', key, 'grant_token', number, 'contact', contact,
      'previous_reason', reason)
  end
  redis.call('HSET', key, 'previous_exit', last or 'none', 'previous_holder',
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

function run.renew(key, expires, exit, owner, ttl)
  if exit ~= '' or tonumber(expires) <= now then
    return {'expired', owner, expires}
  end
  return store(key, later(expires, ttl), '', owner)
end

function run.release(key, expires, exit, owner, mode, again, reason, note,
    clears, standing)
  if again == '1' and exit == mode then return expires end
  if exit ~= '' or tonumber(expires) <= now then
    return {'expired', owner, expires}
  end
  if clears == '1' then redis.call('HSET', key, 'state', '') end
  -- Another program's key in this place must not cost the release.
  if standing ~= '' then redis.pcall('HSET', key, 'standing', standing) end
  if reason == '' and mode ~= 'abandoned' then
    local began = redis.pcall('HGET', key, 'acquired')
    if type(began) == 'string' then
      redis.pcall('HSET', key, 'began', began, 'ended', at)
    end
  end
  local token = string.match(owner, '^%d+')
  redis.pcall('HSET', key, 'note_token', token, 'note', note, 'exit_token',
    token, 'reason', reason)
  tell(key)
  return store(key, text(now - 1000), mode, owner)
end

function run.forget(key, expires, _, owner)
  redis.call('HLEN', key) -- fails if it is not ours
  -- From now on only the counter remembers the token.
  local last = tonumber(redis.call('GET', KEYS[1]) or 0)
  if last then catch_up(last, owner) end
  redis.call('ZREM', KEYS[2], key)
  redis.call('HDEL', KEYS[3], key)
  redis.call('DEL', key)
  records[key], changed[key] = false, nil
  tell(key)
  return expires
end

function run.fence(key, expires, exit, owner, ttl, why)
  if exit ~= '' then return {'expired', owner, expires} end
  local number = draw(owner)
  if not number then return {'exhausted'} end
  local _, updated = parts(records[key])
  local past = details(key, updated, exit, owner)
  keep_run(key, expires, updated, exit, owner, past, why)
  if past.reason == 'unused' then redis.call('HSET', key, 'exit_token', number) end
  if kept_runs > 0 then redis.call('HSET', key, 'recorded', number) end
  if redis.call('HGET', key, 'grant_token') == string.match(owner, '^%d+') then
    redis.call('HSET', key, 'grant_token', number, 'contact', '')
  end
  owner = string.gsub(owner, '^%d+', number)
  redis.call('HSET', key, 'request', '0', 'sequence', '0')
  tell(key)
  return store(key, text(math.min(expires, now + ttl)), '', owner)
end

local function apply(key, kind, who, ...)
  local expires, updated, exit, owner = parts(records[key])
  if records[key] and not expires then return {'damaged'} end
  if kind == 'acquire' then
    return acquire(key, expires, updated, exit, owner, who, ...)
  end
  if kind == 'annotate' then return annotate(key, exit, owner, who, ...) end
  if owner ~= who then return {'fenced'} end
  return run[kind](key, expires, exit, owner, ...)
end

local words = {acquire = 6, read = 2, checkpoint = 5, renew = 3, release = 8,
  forget = 2, fence = 4, annotate = 4}
local first = 3
for i = 4, #KEYS do
  local last = first + words[ARGV[first]] - 1
  local done, result = pcall(apply, KEYS[i], unpack(ARGV, first, last))
  out[i - 2] = done and result or failure(result, KEYS[i])
  first = last + 1
end
if jump then out[#KEYS - 1] = jump end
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

// The fast path for renewals. It renews either all the leases or none. If any
// is not a plain extension of a held lease, the caller runs execute_lua
// instead. KEYS: the last token, the hash of records. ARGV from 2: "COUNT:TTL "
// for each group of leases, with the longest ttl last; the lease keys; then the
// text with which each record must end, which has its token and holder. Replies
// with the time and, if it renewed them, 1.
constexpr std::string_view renew_lua = R"(
local refused, full = refusal(KEYS[1])
if refused then return refused end
local count = (#ARGV - 2) / 2
local all = redis.pcall('HMGET', KEYS[2], unpack(ARGV, 3, count + 2))
if full or all.err then return {at} end
local argv, match, writes, last = ARGV, string.match, {}, 0
for size, ttl in string.gmatch(ARGV[2], '(%d+):(%d+)') do
  local till = text(now + ttl)
  if #till ~= #at then return {at} end
  -- Leases that were renewed together have the same times, which are read once.
  local start, checked = till .. ' ' .. at, ''
  for i = last + 1, last + size do
    local record, rest = all[i] or '', argv[count + 2 + i]
    if i == last + 1 or record ~= checked .. rest then
      local expires, found
      checked, expires, found = match(record, '^((%d+) %d+)(.*)$')
      if found ~= rest or #expires ~= #at or expires <= at or expires > till then
        return {at}
      end
    end
    writes[2 * i - 1], writes[2 * i] = argv[2 + i], start .. rest
  end
  last = last + size
end
local written = redis.pcall('HSET', KEYS[2], unpack(writes))
return {at, type(written) == 'number' and 1 or nil}
)";

// Renews leases while a cluster migrates their slot. KEYS: the hash of records.
// ARGV from 2: for each lease its key, "TOKEN HOLDER" and the ttl. Replies with
// the time and, for each, its expiry, or 0 if it was not renewed.
constexpr std::string_view roaming_renew_lua = R"(
local out = {at}
for i = 2, #ARGV, 3 do
  local expires, _, exit, owner = parts(redis.call('HGET', KEYS[1], ARGV[i]))
  local till = 0
  if owner == ARGV[i + 1] and exit == '' and tonumber(expires) > now then
    till = text(math.max(expires, now + ARGV[i + 2]))
    redis.call('HSET', KEYS[1], ARGV[i], till .. ' ' .. at .. '  ' .. owner)
  end
  out[#out + 1] = till
end
return out
)";

// Lists one page of records. KEYS: the sorted set of lease keys, the hash of
// records. ARGV from 2: the start, whether to exclude it, the limits for rows
// and for bytes of state, whether to read only that key, the end, whether to
// add details (1) and the history too (2), and the largest state to return, if
// there is a limit. Replies with the time, the last name read (empty at the
// end), whether the server is a replica, and the rows. Word 11 of a row is its
// problem: the type of a foreign key, or "damaged".
constexpr std::string_view list_lua = R"(
local from = (ARGV[3] == '1' and '(' or '[') .. ARGV[2]
for i, kind in ipairs({'zset', 'hash'}) do
  local found = wrong_type(KEYS[i], kind)
  if found then
    return redis.error_reply('WRONGTYPE key ' .. KEYS[i] .. ' holds a ' .. found
      .. ' of another program')
  end
end
local keys = ARGV[6] == '1' and {ARGV[2]}
  or redis.call('ZRANGEBYLEX', KEYS[1], from, '(' .. ARGV[7], 'LIMIT', 0,
    ARGV[4])
local left = tonumber(ARGV[5])
local out = {at, '', refusal(KEYS[1]) and 1 or 0}
for _, key in ipairs(keys) do
  local record = redis.call('HGET', KEYS[2], key)
  local l = redis.pcall('HMGET', key, 'acquired', 'previous_exit',
    'previous_holder')
  if record or l.err then
    local problem = l.err and wrong_type(key, 'hash') or ''
    if l.err then l = {'0', 'none', ''} end
    l[4], l[5] = problem == '' and redis.call('HSTRLEN', key, 'state') or 0, ''
    if left > 0 and l[4] > 0 and l[4] <= (tonumber(ARGV[9]) or l[4]) then
      left = left - l[4]
      l[5] = redis.call('HGET', key, 'state')
    end
    l[6], l[7], l[8], l[9], l[10] = key, parts(record)
    if not l[7] then
      l[7], l[8], l[9], l[10] = '0', '0', '', ''
      if record then problem = 'damaged' end
    end
    l[11] = problem
    if ARGV[8] ~= '0' and problem == '' then
      local d = details(key, l[8], l[9], l[10])
      l[12], l[13], l[14], l[15] = d.contact, d.reason, d.began, d.ended
      if ARGV[8] == '2' then
        local line, runs, failed = history(key, l[7], l[8], l[9], l[10], d)
        l[16] = line .. runs .. '\n-' .. failed
        l[17] = redis.call('HGET', key, 'standing')
      end
    end
    out[#out + 1] = l
  end
  out[2] = key
  if left <= 0 and tonumber(ARGV[5]) > 0 then return out end
end
if #keys < tonumber(ARGV[4]) then out[2] = '' end
return out
)";

// Lists the records with a prefix that have changed since a given time. KEYS:
// the sorted set of lease keys, the hash of records. ARGV from 2: the prefix,
// that time, the digest of the previous answer, the modulus of the checksum.
// Replies with the time, whether the server is a replica, a checksum and a
// digest of all records with the prefix (see `changes` in fleet_mirror.hpp),
// and rows as list_lua does. If a record is damaged, it replies with the time
// alone.
constexpr std::string_view changes_lua = R"(
local since, modulus = tonumber(ARGV[3]), tonumber(ARGV[5])
local out, sum, digest = {at, refusal(KEYS[1]) and 1 or 0, 0, 0}, 0, 0
for _, key in ipairs(redis.call('ZRANGEBYLEX', KEYS[1], '[' .. ARGV[2],
    '(' .. ARGV[2] .. '\255')) do
  local expires, updated, exit, owner = parts(redis.call('HGET', KEYS[2], key))
  local state = redis.pcall('HGET', key, 'state') or ''
  if not owner or type(state) ~= 'string' then return {at} end
  sum = sum + updated % modulus + expires % modulus + #state + 1
  digest = digest + tonumber(redis.sha1hex(owner .. state):sub(1, 8), 16)
  if tonumber(updated) >= since then
    local l = redis.call('HMGET', key, 'acquired', 'previous_exit',
      'previous_holder')
    out[#out + 1]
      = {l[1], l[2], l[3], #state, state, key, expires, updated, exit, owner}
  end
end
out[3], out[4] = sum, digest
if digest == tonumber(ARGV[4]) then
  for i = 5, #out do out[i][5] = '' end
end
return out
)";

// Sweeps one page of records. KEYS: the sorted set of lease keys, the hash of
// records. ARGV from 2: the start, the retention, whether to include lapsed
// leases, the limit for rows, and two key prefixes whose lapsed leases are
// kept: that of operators' requests, such as pauses, and that of entities.
// Replies with the time, the last name read, and the number of deleted records.
constexpr std::string_view sweep_lua = R"(
local keys = redis.call('ZRANGEBYLEX', KEYS[1], '(' .. ARGV[2], '+', 'LIMIT', 0,
  ARGV[5])
local deleted = 0
for _, key in ipairs(keys) do
  local expires, updated, exit, owner = parts(redis.call('HGET', KEYS[2], key))
  local last = exit and now - updated > tonumber(ARGV[3])
    and (exit ~= '' or tonumber(expires) < now) and not wrong_type(key, 'hash')
    and last_exit(key, exit, details(key, updated, exit, owner))
  if last and (exit == 'retired' or last == 'retired' or ARGV[4] == '1'
      and (last == 'expired' or last == 'none' and exit == '')
      and key:sub(1, #ARGV[6]) ~= ARGV[6]
      and key:sub(1, #ARGV[7]) ~= ARGV[7]) then
    redis.call('ZREM', KEYS[1], key)
    redis.call('HDEL', KEYS[2], key)
    redis.call('DEL', key)
    deleted = deleted + 1
  end
end
return {at, keys[#keys] or '', deleted}
)";

// Runs one step of the scan for keys that another program has created under one
// of our names; their type gives them away. KEYS: the last token. ARGV from 2:
// the cursor, the prefix of all lease keys, the prefix of those to check.
// Replies with the time, the next cursor, and a key and its type if it found
// one.
constexpr std::string_view scan_lua = R"(
local found = wrong_type(KEYS[1], 'string')
if found then return {at, ARGV[2], KEYS[1], found} end
local cursor, keys = unpack(
  redis.call('SCAN', ARGV[2], 'MATCH', ARGV[3] .. '*', 'COUNT', '1000'))
for _, key in ipairs(keys) do
  found = string.sub(key, 1, #ARGV[4]) == ARGV[4] and wrong_type(key, 'hash')
  if found then return {at, ARGV[2], key, found} end
end
return {at, cursor}
)";

} // namespace

std::string with_record_functions(std::string_view script) {
  return ("local clock_lead = " + std::to_string(long_lead_us))
    .append(record_lua)
    .append(script);
}

std::vector<redis_script> lease_scripts(const table_options& options) {
  // The Lua variable `lead` is how many microseconds the token counter is kept
  // ahead of the server's clock. It is 0 with tokens=counter.
  auto settings
    = "local kept_runs = " + std::to_string(options.history_runs)
      + " local lead = "
      + std::to_string(options.has_clock_tokens() ? long_lead_us : 0) + ' ';
  auto whole = with_record_functions;
  using kind = redis_script::kind;
  return {{settings + whole(execute_lua), kind::confirmed},
          {whole(list_lua)},
          {whole(changes_lua)},
          {whole(sweep_lua)},
          {whole(scan_lua)},
          {std::string{renew_lua}, kind::confirmed},
          {whole(roaming_renew_lua), kind::roaming}};
}

} // namespace leasehold::internal
