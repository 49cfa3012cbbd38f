// SPDX-License-Identifier: Apache-2.0
#include "leasehold/postgres/postgres_store.hpp"

#include "leasehold/internal/chunks.hpp"
#include "leasehold/locks/lock_sources.hpp"
#include "leasehold/postgres/binary.hpp"

#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <limits>
#include <map>
#include <optional>
#include <sstream>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

namespace leasehold::internal {

namespace {

using backend::failure;
using backend::list_query;
using backend::listing;
using backend::op_kind;
using backend::operation;
using backend::outcome;
using backend::sweep_query;
using backend::sweep_result;

// Beyond this, a statement gains nothing and holds its locks longer.
constexpr std::size_t max_rows = 256;
constexpr std::size_t max_bytes = 1024 * 1024;

// A mere look locks nothing.
constexpr std::size_t max_looked_at = 16 * 1024;

// Larger states gain nothing from a common commit: the bytes cost more than it.
constexpr std::size_t max_batched_state = 64 * 1024;

constexpr chunk_limits limits{max_rows, max_bytes, max_batched_state};

// Larger states are fetched one by one, so that a reply cannot be larger than
// memory.
constexpr std::int64_t max_inline_state = 64 * 1024;

constexpr int max_repeats = 5;

// ---------------------------------------------------------------------------
// SQL. Rules that all of it follows: the server's clock decides, as of the
// start of the statement; rows are locked in byte order of the work ID, so
// that batches cannot deadlock; what is decided about a row is true of it as it
// is when it is locked. The rows of a batch look the table up by its key, one
// after the other, whatever the statistics say: "between x and x" can be done
// in no other way, while "= x" let a plan that was made for a handful of rows
// read all of them later.
//
// A claim draws its number before its row is locked if there is no row yet, or
// none any more. So that it cannot store that number after a larger one was
// issued and deleted, claims exclude deletions: they share an advisory lock on
// one of some buckets of the table's work IDs, a forget waits until it has that
// for itself, and a sweep leaves a row out if it cannot have it. All locks on
// buckets are taken in order, before those on rows. Sweeps go one after the
// other, or each would leave out what the other one has; their lock comes after
// the last bucket.
//
// The next number of a row is above its last one, also where the sequence is
// not, as after a restored dump. So that it stays so once the row is gone, rows
// with numbers that the sequence has not reached are not deleted: it is moved
// on first.
//
// The table may be that of another program and lack request_id, checkpoint_seq
// and free_since: then what stands in braces is left out, and reads find null.

constexpr std::string_view bucket_function = "63 & hashtext";

// Whether the row is what an earlier attempt of the same call made of it. Once
// that has lapsed, it is a free lease like any other.
constexpr std::string_view repeated
  = "(i.request <> 0 and l.request_id is not distinct from i.request"
    " and l.holder_id = i.holder_id and l.exit_mode is null"
    " and l.expires_at >= statement_timestamp())";

// What stands for free_since where that is missing: a statement still sees the
// row as it was before.
constexpr std::string_view last_expiry
  = "(select o.expires_at from @table o"
    " where o.work_id between l.work_id and l.work_id)";

constexpr std::string_view acquire_sql = R"(
with p as materialized (
  select i.work_id, i.holder_id, i.ttl, i.request, l.holder_id as owner,
    l.fencing_token, l.expires_at, l.prev_exit_mode, l.prev_holder_id,
    l.checkpoint,
    l.work_id is null or l.exit_mode is not null
      or coalesce(l.expires_at < statement_timestamp(), false) as free,
    coalesce(@repeated, false) as repeated
  from @rows(work_id text, holder_id text, ttl bigint, request bigint)
    left join @table l on l.work_id between i.work_id and i.work_id
), g as (
  insert into @table as l (work_id, holder_id, expires_at, acquired_at,
    updated_at{, request_id})
  select p.work_id, p.holder_id,
    statement_timestamp() + p.ttl * interval '1 microsecond',
    statement_timestamp(), statement_timestamp(){, nullif(p.request, 0)}
  from p where case when p.free then @locked end
  order by p.work_id collate "C"
  on conflict (work_id) do update set
    holder_id = excluded.holder_id,
    fencing_token = @next_number,
    expires_at = excluded.expires_at,
    exit_mode = null,
    prev_exit_mode = coalesce(l.exit_mode, 'expired'),
    prev_holder_id = l.holder_id,
    acquired_at = excluded.acquired_at,
    updated_at = excluded.updated_at{,
    request_id = excluded.request_id,
    checkpoint_seq = null,
    free_since = l.expires_at}
  where l.exit_mode is not null or l.expires_at < statement_timestamp()
  returning l.work_id, l.fencing_token, l.expires_at, l.prev_exit_mode,
    l.prev_holder_id, l.checkpoint, l.free_since as free_since
)
select 1, statement_timestamp(), g.work_id, g.fencing_token, g.expires_at,
  g.prev_exit_mode, g.prev_holder_id, octet_length(g.checkpoint)::bigint,
  case when octet_length(g.checkpoint) <= $5::bigint then g.checkpoint end,
  g.free_since
from g
union all
select 0, statement_timestamp(), p.work_id, p.fencing_token, p.expires_at,
  p.prev_exit_mode, p.prev_holder_id, octet_length(p.checkpoint)::bigint,
  case when octet_length(p.checkpoint) <= $5::bigint then p.checkpoint end,
  null
from p where p.repeated
union all
select 2, statement_timestamp(), p.work_id, p.fencing_token, p.expires_at, null,
  p.owner, null, null, null
from p where not p.free and not p.repeated
)";

// What lets a claim begin, for many rows and for one.
constexpr std::string_view locked_rows = R"((
    select count(pg_advisory_xact_lock_shared(@space, x.bucket)) > 0
    from (select distinct @bucket(q.work_id) as bucket from p q
      where q.free order by 1) x
  ))";
constexpr std::string_view locked_row
  = "@first and pg_advisory_xact_lock_shared(@space, @bucket($1)) is not null";

// Who claims a single work ID does not queue for its row behind others that do:
// that would be to lock it, and the next release would have to wait until this
// is on disk. The first one takes two locks, and the others wait for the second
// one, so that they do not look like a first one themselves.
constexpr std::string_view comes_first
  = "pg_try_advisory_xact_lock(hashtextextended($1, @seed))"
    " and pg_advisory_xact_lock(hashtextextended($1, 1 + @seed)) is not null";
constexpr std::string_view await_first_sql
  = "select pg_advisory_xact_lock_shared(hashtextextended($1, 1 + @seed))";

// Before a single work ID goes through all that: if it has a row that is free,
// an update takes two thirds of the time. Returns nothing otherwise.
constexpr std::string_view retake_sql = R"(
update @table l
set holder_id = i.holder_id,
  fencing_token = @next_number,
  expires_at = statement_timestamp() + i.ttl * interval '1 microsecond',
  exit_mode = null,
  prev_exit_mode = coalesce(l.exit_mode, 'expired'),
  prev_holder_id = l.holder_id,
  acquired_at = statement_timestamp(),
  updated_at = statement_timestamp(){,
  request_id = nullif(i.request, 0),
  checkpoint_seq = null,
  free_since = l.expires_at}
from @rows(work_id text, holder_id text, ttl bigint, request bigint)
where l.work_id between i.work_id and i.work_id
  and case when l.exit_mode is not null
      or l.expires_at < statement_timestamp() then @first end
returning 1, l.updated_at, l.work_id, l.fencing_token, l.expires_at,
  l.prev_exit_mode, l.prev_holder_id, octet_length(l.checkpoint)::bigint,
  case when octet_length(l.checkpoint) <= $5::bigint then l.checkpoint end,
  l.free_since
)";

// Of many that wait, most wait in vain: this tells them so in one statement,
// with the columns of the one above. The others go through that.
constexpr std::string_view held_sql = R"(
select 2, statement_timestamp(), l.work_id, l.fencing_token, l.expires_at, null,
  l.holder_id, null, null
from @rows(work_id text, holder_id text, request bigint)
join @table l on l.work_id between i.work_id and i.work_id
where l.exit_mode is null and l.expires_at >= statement_timestamp()
  and not @repeated
)";

// After a batch had waited in vain for somebody's lock: which of its rows that
// was about.
constexpr std::string_view locked_sql = R"(
with f as materialized (
  select l.work_id from @rows(work_id text)
  join @table l on l.work_id between i.work_id and i.work_id
  for no key update of l skip locked
)
select i.ord from @rows(work_id text)
join @table l on l.work_id between i.work_id and i.work_id
where not exists (select 1 from f where f.work_id = l.work_id)
)";

// Also tells why a row was left out by one of the statements below.
// The first row has 1 for a server that follows another one, and may be behind.
constexpr std::string_view read_sql = R"(
select pg_is_in_recovery()::int::bigint, statement_timestamp(), null::text,
  null::text, null::bigint, null::bytea, null::text
union all
select i.ord, l.expires_at, l.prev_exit_mode, l.prev_holder_id,
  octet_length(l.checkpoint)::bigint,
  case when octet_length(l.checkpoint) <= $4::bigint then l.checkpoint end,
  l.exit_mode
from @rows(work_id text, holder_id text, number bigint)
join @table l on l.work_id between i.work_id and i.work_id
where l.holder_id = i.holder_id and l.fencing_token = i.number
)";

// The statements below change a row in one step, or leave it out: twice as fast
// as looking first. The rows come in the order in which they are to be locked,
// and a row that changed while it was waited for is looked at again. They
// return the place in the batch, the expiry and the time.

constexpr std::string_view renew_sql = R"(
update @table l
set expires_at = greatest(l.expires_at, statement_timestamp() + i.ttl),
  updated_at = statement_timestamp()
from @rows(work_id text, holder_id text, number bigint, ttl interval)
where l.work_id between i.work_id and i.work_id and l.holder_id = i.holder_id
  and l.fencing_token = i.number and l.exit_mode is null
  and l.expires_at > statement_timestamp()
returning i.ord, l.expires_at, l.updated_at
)";

// What is older than the stored state extends the lease and leaves that alone.
constexpr std::string_view checkpoint_sql = R"(
update @table l
set expires_at = greatest(l.expires_at, statement_timestamp() + i.ttl),
  updated_at = statement_timestamp(),
  checkpoint = case when i.sequence = 0
      or i.sequence > coalesce(l.checkpoint_seq, 0) then i.state
    else l.checkpoint end{,
  checkpoint_seq = greatest(coalesce(l.checkpoint_seq, 0), i.sequence)}
from @rows(work_id text, holder_id text, number bigint, ttl interval,
  sequence bigint, state bytea)
where l.work_id between i.work_id and i.work_id and l.holder_id = i.holder_id
  and l.fencing_token = i.number and l.exit_mode is null
returning i.ord, l.expires_at, l.updated_at
)";

constexpr std::string_view release_sql = R"(
update @table l
set exit_mode = i.mode,
  expires_at = statement_timestamp() - interval '1 millisecond',
  updated_at = statement_timestamp()
from @rows(work_id text, holder_id text, number bigint, mode text, told bigint)
where l.work_id between i.work_id and i.work_id and l.holder_id = i.holder_id
  and l.fencing_token = i.number and l.exit_mode is null
  and l.expires_at > statement_timestamp()
returning i.ord, l.expires_at, l.updated_at,
  case when i.told > 0 then @announced end,
  case when i.told < 0 then set_config('synchronous_commit', 'off', true) end
)";

// Returns when all that was committed before is on disk.
constexpr std::string_view flush_sql
  = "select pg_logical_emit_message(true, 'leasehold', '')";

constexpr std::string_view forget_sql = R"(
with s as materialized (
  select count(pg_advisory_xact_lock(@space, x.bucket)) as taken
  from (select distinct @bucket(i.work_id) as bucket
    from @rows(work_id text, holder_id text, number bigint) order by 1) x
)
delete from @table l using @rows(work_id text, holder_id text, number bigint)
where l.work_id between i.work_id and i.work_id and l.holder_id = i.holder_id
  and l.fencing_token = i.number and (select s.taken from s) > 0
  and @is_reached
returning i.ord, l.expires_at, statement_timestamp(), @announced
)";

// The number is drawn after the row was read, and anew if that has changed
// since: it grows.
constexpr std::string_view fence_sql = R"(
update @table l
set fencing_token = @next_number,
  expires_at = least(l.expires_at, statement_timestamp() + i.ttl),
  updated_at = statement_timestamp(){, request_id = null,
  checkpoint_seq = null}
from @rows(work_id text, holder_id text, number bigint, ttl interval)
where l.work_id between i.work_id and i.work_id and l.holder_id = i.holder_id
  and l.fencing_token = i.number and l.exit_mode is null
returning i.ord, l.expires_at, l.updated_at, @announced
)";

constexpr std::string_view list_sql = R"(
select statement_timestamp(), l.work_id, l.holder_id, l.fencing_token,
  l.expires_at, l.acquired_at, l.updated_at, l.exit_mode, l.prev_exit_mode,
  l.prev_holder_id, l.state_bytes, l.state, pg_is_in_recovery()::int::bigint
from (select 1) as one left join lateral (
  select c.work_id, c.holder_id, c.fencing_token, c.expires_at, c.acquired_at,
    c.updated_at, c.exit_mode, c.prev_exit_mode, c.prev_holder_id,
    octet_length(c.checkpoint)::bigint as state_bytes,
    case when octet_length(c.checkpoint) <= $3::bigint then c.checkpoint end
      as state
  from @table c
  where c.work_id collate "C" @compare $1::text
  order by c.work_id collate "C" limit $2::bigint
) l on true
)";

constexpr std::string_view sweep_sql = R"(
with c as materialized (
  select l.work_id from @table l
  where l.work_id collate "C" > $1::text
    and case when l.updated_at
        < statement_timestamp() - $2::bigint * interval '1 microsecond'
      and (l.exit_mode = 'retired' or ($3::bigint <> 0 and l.exit_mode is null
        and l.expires_at < statement_timestamp()))
      then (select pg_advisory_xact_lock(@space, 64) is not null)
        and pg_try_advisory_xact_lock(@space, @bucket(l.work_id)) end
  order by l.work_id collate "C" limit $4::bigint
  for update skip locked
), d as (
  delete from @table l using c where l.work_id between c.work_id and c.work_id
    and @is_reached
  returning l.work_id
)
select (select count(*) from c), (select count(*) from d),
  (select max(c.work_id collate "C") from c)
)";

// The sequence, and whether it is behind $1 or any of some rows: after a
// restored dump or a change of servers it is behind most of them.
constexpr std::string_view sequence_sql = R"(
select quote_literal(s.oid::regclass::text), (exists (
    select from (
      select o.work_id, o.fencing_token from @table o order by o.work_id
      limit 16
    ) x where x.fencing_token > coalesce(pg_sequence_last_value(s.oid), 0)
      and x.fencing_token < @wrong
  ) or coalesce(pg_sequence_last_value(s.oid), 0) < $1::bigint)::int::bigint
@from_sequence and has_sequence_privilege(s.oid, 'usage')
)";

// Moves the sequence on to the numbers of all rows, and at least to $1; returns
// where it is and where it should be. By drawing numbers, which nobody who
// draws at the same time can undo; a wide gap is leapt over, if this user may,
// and further than others get meanwhile. A number that is nearly the last one
// can only be a mistake, and must not use up those of all others.
constexpr std::string_view catch_up_sql = R"(
with k as materialized (
  select pg_advisory_xact_lock(@space, 65) is not null as taken
), w as materialized (
  select coalesce(pg_sequence_last_value(@sequence), 0) as last,
    greatest($1::bigint, (select max(o.fencing_token) from @table o
      where o.fencing_token < @wrong)) as wanted
  from k where k.taken
), s as materialized (
  select case when w.last >= w.wanted then w.last else nextval(@sequence) end
    as last, w.wanted from w
)
select case when s.last >= s.wanted then s.last
    when s.wanted - s.last <= @gap
      or not has_sequence_privilege(@sequence::oid, 'update') then (
        select max(nextval(@sequence))
        from generate_series(1, least(s.wanted - s.last, @gap)))
    else setval(@sequence, s.wanted + @gap) end, s.wanted
from s
)";

// Nobody has drawn so many.
constexpr auto wrong_number = std::int64_t{1} << 62;

constexpr std::string_view widest_gap = "1000000";

// ---------------------------------------------------------------------------

std::string channel_of(std::string_view name) {
  // FNV-1a: all that share a table must come to the same.
  auto hash = std::uint64_t{14695981039346656037u};
  for (auto c : name)
    hash = (hash ^ static_cast<unsigned char>(c)) * 1099511628211u;
  constexpr std::string_view digits = "0123456789abcdef";
  std::string result = "leasehold_";
  for (int i = 0; i < 16; ++i, hash >>= 4)
    result += digits[hash & 15];
  return result;
}

/// Where releases of a table are announced: a name for each table, short enough
/// whatever that is called. With a schema or without, it is the same table; a
/// namesake elsewhere costs a look in vain. Earlier releases know the second.
std::vector<std::string> channels_of(const table_name& table) {
  std::vector<std::string> result{channel_of(table.base)};
  if (!table.schema.empty())
    result.push_back(channel_of(table.plain()));
  return result;
}

/// Columns that only tables of our own have.
constexpr std::array<std::string_view, 3> own_columns{
  "request_id", "checkpoint_seq", "free_since"};

/// Puts the parameters from $1 on in place of "@rows(name type, ...)": arrays,
/// or single values.
void fill_rows(std::string& sql, bool is_single) {
  constexpr std::string_view mark = "@rows(";
  for (auto pos = sql.find(mark); pos != std::string::npos;
       pos = sql.find(mark, pos)) {
    auto first = pos + mark.size();
    auto end = sql.find(')', first);
    std::istringstream columns{sql.substr(first, end - first)};
    std::string names;
    std::string values;
    int count = 0;
    for (std::string name, type; columns >> name >> type;) {
      if (type.back() == ',')
        type.pop_back();
      names += name + ", ";
      ++count;
      values += (count == 1 ? "$" : ", $") + std::to_string(count) + "::" + type
                + (is_single ? "" : "[]");
    }
    auto rows = is_single ? "(select " + values + ", 1::bigint)"
                          : "unnest(" + values + ") with ordinality";
    sql.replace(pos, end + 1 - pos, rows + " as i(" + names + "ord)");
  }
}

/// The sequence that a table's numbers come from, as `s`, with its settings as
/// `q`. Nothing if the default of the column does not name it openly.
std::string from_sequence_of(const table_name& table);

/// `sequence` is a literal; empty if it is not known.
std::string filled(std::string_view sql, const postgres_options& options,
                   bool has_own_columns, const std::string& sequence,
                   bool is_single = false, std::string_view compare = {}) {
  std::string result{sql};
  auto replace = [&](std::string_view from, std::string_view to) {
    for (auto pos = result.find(from); pos != std::string::npos;
         pos = result.find(from, pos + to.size()))
      result.replace(pos, from.size(), to);
  };
  for (auto pos = result.find('{'); pos != std::string::npos;
       pos = result.find('{', pos)) {
    auto end = result.find('}', pos);
    result.erase(end, 1);
    result.erase(pos, has_own_columns ? 1 : end - pos);
  }
  replace("@locked", is_single ? locked_row : locked_rows);
  replace("@first", comes_first);
  replace("@repeated", repeated);
  if (!has_own_columns) {
    replace("l.free_since", last_expiry);
    replace("l.request_id", "null::bigint");
    replace("l.checkpoint_seq", "null::bigint");
  }
  fill_rows(result, is_single);
  replace("@compare", compare);
  // The same work ID in another table is another one.
  replace("@seed", "hashtext('" + options.table.plain() + "')::bigint");
  replace("@space", "hashoid('" + options.table.quoted() + "'::regclass)");
  replace("@bucket", bucket_function);
  replace("@next_number", sequence.empty() ? "default"
                                           : "greatest(nextval(@sequence), "
                                             "l.fencing_token + 1)");
  replace("@is_reached",
          sequence.empty()
            ? "true"
            : "(l.fencing_token <= coalesce(pg_sequence_last_value(@sequence), "
              "0) or l.fencing_token >= @wrong)");
  replace("@sequence", sequence + "::regclass");
  replace("@from_sequence", from_sequence_of(options.table));
  replace("@wrong", std::to_string(wrong_number));
  replace("@gap", widest_gap);
  std::string announced;
  for (auto& name : channels_of(options.table))
    announced += (announced.empty() ? "pg_notify('" : " || pg_notify('") + name
                 + "', l.work_id)::text";
  replace("@announced", options.notify ? announced : "null");
  replace("@table", options.table.quoted());
  return result;
}

/// What an SQLSTATE means to us. The one place that knows.
struct verdict {
  ec code = ec::store_failed;
  ec also = ec::none;

  /// The server asks to run the same statement again.
  bool again = false;

  /// Another connection may do better.
  bool reconnect = false;

  /// One row of the batch is at fault.
  bool is_data = false;

  /// Somebody kept a row locked for too long.
  bool waited = false;
};

verdict classify(std::string_view sqlstate) {
  auto is = [&](std::string_view x) { return sqlstate == x; };
  auto in_class = [&](std::string_view x) { return sqlstate.starts_with(x); };
  verdict result;
  if (is("40P01") || is("40001")) {
    result.code = ec::unavailable;
    result.again = true;
  } else if (is("26000") || is("42P05") || is("0A000")) {
    // A statement that the server forgot, or we did, or whose table changed its
    // shape.
    result.code = ec::unavailable;
    result.again = true;
    result.reconnect = true;
  } else if (is("25006")) {
    result.code = ec::unavailable;
    result.reconnect = true;
  } else if (is("42P01") || is("42703") || is("3F000") || is("42P10")
             || is("23502")) {
    // No table, column, schema, unique key; no default for the number.
    result.also = ec::schema_missing;
  } else if (is("22021") || is("22P05") || is("22008") || is("22003")) {
    // Text that the database's encoding cannot hold; a time out of range.
    result.code = ec::invalid_argument;
    result.is_data = true;
  } else if (is("2200H")) {
    // The sequence has no more numbers: for nobody.
  } else if (in_class("22") || in_class("23")) {
    result.is_data = true;
  } else if (is(unfit_state) || is("3D000")) {
    // A server that loses leases, or does not have that database.
    result.also = ec::config_invalid;
  } else if (is("XX001") || is("XX002")) {
    result.also = ec::not_a_store;
  } else if (in_class("08") || in_class("40") || in_class("53")
             || in_class("55") || in_class("57")) {
    result.code = ec::unavailable;
    result.waited = is("55P03");
  }
  return result;
}

/// What to do about a refusal.
std::string advice_on_rights(const reply& res,
                             const postgres_options& options) {
  auto names = [&](std::string_view what) {
    return res.message.find(what) != std::string::npos;
  };
  if (res.sqlstate.starts_with("28"))
    return "; look at the user and password of the URL, and at the server's "
           "pg_hba.conf";
  if (names(" for database "))
    return "; grant the user connect on it";
  if (names(" for schema "))
    return "; grant the user usage on it";
  return "; grant the user select, insert, update and delete on "
         + options.table.plain() + " and usage on its sequence";
}

failure explained(const reply& res, const postgres_options& options,
                  bool is_write) {
  failure result;
  if (res.state == reply::status::lost) {
    result.code = res.sent && is_write ? ec::unknown_outcome : ec::unavailable;
    result.detail = "PostgreSQL: " + res.message;
    return result;
  }
  auto known = classify(res.sqlstate);
  result.code = known.code;
  result.also = known.also;
  result.detail = "PostgreSQL: " + res.message;
  if (res.sqlstate == unfit_state || res.sqlstate == hidden_state)
    return result;
  result.detail += " (SQLSTATE " + res.sqlstate + ")";
  // Without a key column it was never a table of ours.
  if (res.sqlstate == "42703"
      && res.message.find("work_id") != std::string::npos) {
    result.also = ec::not_a_store;
    result.detail += "; " + foreign_table(options.table);
  } else if (known.also == ec::schema_missing)
    result.detail += "; run " + apply_command(options.display) + " for table "
                     + options.table.plain();
  else if (res.sqlstate == "42501" || res.sqlstate.starts_with("28"))
    result.detail += advice_on_rights(res, options);
  else if (res.sqlstate == "25006")
    result.detail
      += "; the server takes no writes, as a replica does: name its "
         "primary in the URL, or all servers and "
         "?target_session_attrs=read-write, which finds it";
  else if (res.sqlstate == "3D000")
    result.detail += "; create it, or name another one in the URL";
  else if (res.sqlstate == "2200H")
    result.detail = "PostgreSQL: token space exhausted: the sequence of table "
                    + options.table.plain()
                    + " has given out its last number; if it was set so by "
                      "mistake, set it back to the highest fencing_token of "
                      "the table with `setval`";
  return result;
}

/// Of a row that has the largest number there is.
failure exhausted(const postgres_options& options) {
  return {ec::store_failed, ec::none,
          "PostgreSQL: token space exhausted: this lease has fencing_token "
            + std::to_string(std::numeric_limits<std::int64_t>::max())
            + ", and there is none above that; if it was set by mistake, "
              "correct it in table "
            + options.table.plain()
            + ", or delete the record with `leasehold forget`"};
}

/// Of rows that must not go before the sequence has reached their numbers.
failure not_reached(const postgres_options& options) {
  return {ec::store_failed, ec::none,
          "PostgreSQL: the sequence of table " + options.table.plain()
            + " is far behind its rows: once those are deleted, tokens would "
              "be smaller than before; run "
            + apply_command(options.display)
            + ", as the owner of the sequence"};
}

/// Of a server that tells what was true a while ago, and cannot know better.
failure from_replica() {
  return {ec::unavailable, ec::none,
          "PostgreSQL: the server is a replica, which may be behind; name its "
          "primary, or several servers and target_session_attrs=read-write"};
}

/// A statement on the rows of a batch, and the same on a single one: without
/// arrays it takes less of the server's time, and a large state does not pass
/// through its work memory.
struct batch_statement {
  prepared_statement many;
  prepared_statement one;
};

/// What a statement is run with; the bytes are somebody else's.
class parameters {
public:
  /// One value for each row of a batch.
  void add(binary_array& column) {
    is_single_ = column.size() == 1;
    if (!is_single_)
      list_.push_back({column.finish(), false});
    else if (auto value = column.only())
      add(*value);
    else
      add_null();
  }

  void add(std::string_view bytes) {
    list_.push_back({bytes, false});
  }

  void add_null() {
    list_.push_back({{}, true});
  }

  std::span<const parameter> all() const {
    return list_;
  }

  bool is_single() const {
    return is_single_;
  }

private:
  std::vector<parameter> list_;
  bool is_single_ = false;
};

/// Hears what releases announce, on a session and a thread of its own.
class postgres_listener : public backend::listener {
public:
  postgres_listener(const postgres_options& options, backend::on_freed tell)
    : options_(options), connection_(options.connection),
      tell_(std::move(tell)), stop_(::eventfd(0, EFD_CLOEXEC)) {
    for (auto& name : channels_of(options.table))
      listen_ += "listen " + name + ";";
    if (stop_ >= 0)
      thread_ = std::thread{[this] { run(); }};
  }

  ~postgres_listener() override {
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
    while (!stopped_) {
      auto connected = connection_.connect(in(options_.connection.timeout));
      pollfd fd{stop_, POLLIN, 0};
      if (connected.ok() && connection_.is_pooled()) {
        // What is announced would not find its way back: others have to look.
        connection_.drop();
        ::poll(&fd, 1, -1);
      } else if (connected.ok() && !stopped_
                 && connection_
                      .run_text(listen_, in(options_.connection.timeout))
                      .ok()) {
        // Whatever was announced before is lost.
        tell_({});
        hear();
      } else {
        ::poll(&fd, 1, static_cast<int>(pause.count()));
      }
    }
  }

  /// Returns when the connection is lost.
  void hear() {
    while (!stopped_ && connection_.wait_notes(in(silence), stop_)) {
      if (auto notes = connection_.take_notes(); !notes.empty())
        tell_(notes);
      // A line that was cut without a word would stay silent for ever.
      else if (!stopped_
               && !connection_
                     .run_text("select 1", in(options_.connection.timeout))
                     .ok())
        return;
    }
  }

  static limit_clock::time_point in(duration x) {
    return limit_clock::now() + x;
  }

  static constexpr std::chrono::milliseconds pause{500};
  static constexpr std::chrono::seconds silence{20};

  const postgres_options options_;
  postgres_connection connection_;
  std::string listen_;
  const backend::on_freed tell_;
  const int stop_;
  std::atomic<bool> stopped_{false};
  std::thread thread_;
};

class postgres_store : public backend::store {
public:
  explicit postgres_store(const postgres_options& options)
    : options_(options), connection_(options.connection) {
    make_statements(true);
  }

  void make_statements(bool has_own_columns) {
    has_own_columns_ = has_own_columns;
    // A session keeps what was prepared while the columns were there.
    auto ending = has_own_columns ? "" : "_shared";
    auto make = [&](const std::string& name, std::string_view sql,
                    bool is_single = true, std::string_view compare = {}) {
      return prepared_statement{
        name + ending,
        filled(sql, options_, has_own_columns, sequence_, is_single, compare)};
    };
    auto make_both = [&](const std::string& name, std::string_view sql) {
      return batch_statement{make(name + "_many", sql, false), make(name, sql)};
    };
    acquire_ = make_both("lh_acquire", acquire_sql);
    retake_ = make("lh_retake", retake_sql);
    await_first_ = make("lh_await_first", await_first_sql);
    held_ = make_both("lh_held", held_sql);
    locked_ = make("lh_locked", locked_sql, false);
    read_ = make_both("lh_read", read_sql);
    checkpoint_ = make_both("lh_checkpoint", checkpoint_sql);
    renew_ = make_both("lh_renew", renew_sql);
    release_ = make_both("lh_release", release_sql);
    flush_ = make("lh_flush", flush_sql);
    forget_ = make_both("lh_forget", forget_sql);
    fence_ = make_both("lh_fence", fence_sql);
    list_from_ = make("lh_list_from", list_sql, true, ">=");
    list_after_ = make("lh_list_after", list_sql, true, ">");
    sweep_ = make("lh_sweep", sweep_sql);
    find_sequence_ = make("lh_find_sequence", sequence_sql);
    catch_up_ = make("lh_catch_up", catch_up_sql);
  }

  std::vector<outcome> execute(std::span<const operation> ops) override {
    end_ = limit_clock::now() + options_.connection.timeout;
    gone_ = false;
    ops_ = ops;
    results_.clear();
    results_.reserve(ops.size());
    for (auto& op : ops)
      results_.push_back(check(op, options_.max_state_bytes));
    auto parts = backend::split_by_work_id(ops);
    for (auto& part : parts) {
      next_ = &part == &parts.back() ? nullptr : &part + 1;
      std::array<indexes, static_cast<std::size_t>(backend::last_op_kind) + 1>
        by_kind;
      for (auto i : part)
        if (results_[i].ok())
          by_kind[static_cast<std::size_t>(ops[i].kind)].push_back(i);
      // What keeps leases alive goes first.
      for (auto kind :
           {op_kind::renew, op_kind::checkpoint, op_kind::release,
            op_kind::forget, op_kind::fence, op_kind::acquire, op_kind::read})
        run_kind(kind, by_kind[static_cast<std::size_t>(kind)]);
    }
    await_disk();
    ops_ = {};
    return std::move(results_);
  }

  listing list(const list_query& query) override;

  sweep_result sweep(const sweep_query& query) override;

  std::unique_ptr<backend::listener> listen(backend::on_freed tell) override {
    if (!options_.notify)
      return nullptr;
    return std::make_unique<postgres_listener>(options_, std::move(tell));
  }

private:
  static bool is_write(op_kind kind) {
    return kind != op_kind::read;
  }

  void run_kind(op_kind kind, indexes& all) {
    if (!all.empty()
        && (kind == op_kind::acquire || kind == op_kind::fence
            || kind == op_kind::forget))
      if (auto res = find_sequence(); !res.ok()) {
        fail(all, res, op_kind::read);
        return;
      }
    if (kind == op_kind::acquire && all.size() > max_rows)
      all = without_held(all);
    for_each_chunk(ops_, all, limits,
                   [&](const indexes& chunk) { run_chunk(kind, chunk); });
  }

  void run_chunk(op_kind kind, const indexes& chunk) {
    if (kind == op_kind::acquire)
      acquire(chunk);
    else if (kind == op_kind::read)
      read(chunk);
    else
      change(kind, chunk);
  }

  /// Once for each session: it may be with another server than the one before,
  /// which has the rows but not the sequence.
  reply find_sequence() {
    reply result;
    if (!gone_ && limit_clock::now() < end_) {
      // That a session was cut shows only now.
      result = connection_.connect(end_);
      gone_ = result.state == reply::status::lost;
      if (!result.ok() || connection_.sessions() == looked_at_)
        return result;
    }
    auto given = options_.given.get();
    auto least = binary_bigint(given);
    parameters params;
    params.add(least);
    result = run(find_sequence_, params);
    if (!result.ok())
      return result;
    looked_at_ = connection_.sessions();
    result_view view{result.result.get()};
    auto is_known = view.rows() == 1;
    std::string found{is_known ? view.bytes(0, 0) : std::string_view{}};
    if (found != sequence_) {
      // What this session has prepared names the other one.
      if (!sequence_.empty())
        connection_.drop();
      sequence_ = std::move(found);
      make_statements(has_own_columns_);
    }
    // A backup may have been restored since, with rows that are as old.
    if (is_known && view.integer(0, 1) != 0)
      catch_up(given);
    return result;
  }

  /// Moves the sequence on to all numbers that were given out. Returns whether
  /// it got that far.
  bool catch_up(std::int64_t number) {
    if (sequence_.empty())
      return true;
    auto least = binary_bigint(number);
    parameters params;
    params.add(least);
    auto res = run(catch_up_, params);
    if (!res.ok())
      return false;
    result_view view{res.result.get()};
    return view.integer(0, 0) >= view.integer(0, 1);
  }

  /// Numbers that one session gets grow. If one does not, somebody has set the
  /// sequence back.
  void look_at_number(std::int64_t number) {
    if (number >= wrong_number)
      return;
    is_behind_ = is_behind_ || number < highest_;
    highest_ = std::max(highest_, number);
    options_.given.note(number);
  }

  static bool lacks_own_column(const reply& res) {
    return res.sqlstate == "42703"
           && std::any_of(own_columns.begin(), own_columns.end(), [&](auto x) {
                return res.message.find(x) != std::string::npos;
              });
  }

  /// Runs a statement, again where the server asks for it.
  reply run(const prepared_statement& stmt, const parameters& params) {
    reply result;
    if (gone_ || limit_clock::now() >= end_) {
      result.message = "no time left for this operation";
      return result;
    }
    for (int i = 0; i < max_repeats; ++i) {
      result = connection_.run(stmt, params.all(), end_);
      if (result.state != reply::status::refused)
        break;
      auto known = classify(result.sqlstate);
      if (has_own_columns_ && lacks_own_column(result)) {
        make_statements(false);
        known.again = true;
      }
      if (known.reconnect)
        connection_.drop();
      if (!known.again || limit_clock::now() >= end_)
        break;
    }
    // The rest of the call does not wait for a server that does not answer.
    gone_ = result.state == reply::status::lost;
    return result;
  }

  reply run(const batch_statement& stmt, const parameters& params) {
    return run(params.is_single() ? stmt.one : stmt.many, params);
  }

  void fail(const indexes& chunk, const reply& res, op_kind kind) {
    auto draws = kind == op_kind::acquire || kind == op_kind::fence;
    fail(chunk, draws && res.sqlstate == "22003"
                  ? exhausted(options_)
                  : explained(res, options_, is_write(kind)));
  }

  void fail(const indexes& chunk, const failure& why) {
    for (auto i : chunk) {
      auto& result = results_[i];
      result = {};
      result.code = why.code;
      result.also = why.also;
      result.detail = why.detail;
    }
  }

  /// Of a batch that waited in vain for rows that somebody keeps locked, gives
  /// those the reason and returns the others. Returns nothing if that is no
  /// help.
  indexes without_locked(const indexes& chunk, const reply& res, op_kind kind) {
    binary_array work_ids{pg_type::text};
    for (auto i : chunk)
      work_ids.add(std::string_view{ops_[i].work_id});
    parameters params;
    params.add(work_ids);
    auto found = run(locked_, params);
    if (!found.ok())
      return {};
    result_view view{found.result.get()};
    indexes locked;
    for (int r = 0; r < view.rows(); ++r)
      locked.push_back(chunk[static_cast<std::size_t>(view.integer(r, 0) - 1)]);
    auto rest = without(chunk, locked);
    // All of them if the lock has gone meanwhile.
    if (!rest.empty())
      fail(locked, res, kind);
    return rest;
  }

  /// After an error: either goes on without the rows that are at fault, as no
  /// lease must be lost for the sake of another, or gives all the reason.
  void failed(const indexes& chunk, const reply& res, op_kind kind) {
    if (res.state == reply::status::refused && chunk.size() > 1) {
      auto known = classify(res.sqlstate);
      if (known.is_data) {
        for (auto i : chunk)
          run_chunk(kind, {i});
        return;
      }
      if (known.waited)
        if (auto rest = without_locked(chunk, res, kind); !rest.empty()) {
          run_chunk(kind, rest);
          return;
        }
    }
    fail(chunk, res, kind);
  }

  struct token_arrays {
    binary_array work_ids{pg_type::text};
    binary_array holder_ids{pg_type::text};
    binary_array numbers{pg_type::bigint};

    void add(const operation& op) {
      work_ids.add(std::string_view{op.work_id});
      holder_ids.add(std::string_view{op.holder_id});
      numbers.add(op.number);
    }

    void add_to(parameters& params) {
      params.add(work_ids);
      params.add(holder_ids);
      params.add(numbers);
    }
  };

  /// Answers those of many acquisitions that somebody else holds; returns the
  /// rest.
  indexes without_held(const indexes& all) {
    indexes rest;
    for (std::size_t first = 0; first < all.size(); first += max_looked_at) {
      auto last = std::min(first + max_looked_at, all.size());
      indexes part{all.begin() + static_cast<std::ptrdiff_t>(first),
                   all.begin() + static_cast<std::ptrdiff_t>(last)};
      binary_array work_ids{pg_type::text};
      binary_array holder_ids{pg_type::text};
      binary_array requests{pg_type::bigint};
      for (auto i : part) {
        work_ids.add(std::string_view{ops_[i].work_id});
        holder_ids.add(std::string_view{ops_[i].holder_id});
        requests.add(ops_[i].request);
      }
      parameters params;
      params.add(work_ids);
      params.add(holder_ids);
      params.add(requests);
      auto res = run(held_, params);
      if (res.state == reply::status::refused
          && classify(res.sqlstate).is_data) {
        // One of them is at fault: the claim finds out which.
        rest.insert(rest.end(), part.begin(), part.end());
        continue;
      }
      if (!res.ok()) {
        fail(part, res, op_kind::read);
        continue;
      }
      indexes none;
      auto open = take_acquired(part, result_view{res.result.get()}, none);
      rest.insert(rest.end(), open.begin(), open.end());
    }
    return rest;
  }

  void acquire(indexes chunk) {
    auto inline_limit = binary_bigint(max_inline_state);
    indexes large;
    auto retakes = chunk.size() == 1;
    for (int round = 0; round < max_repeats && !chunk.empty(); ++round) {
      binary_array work_ids{pg_type::text};
      binary_array holder_ids{pg_type::text};
      binary_array ttls{pg_type::bigint};
      binary_array requests{pg_type::bigint};
      for (auto i : chunk) {
        work_ids.add(std::string_view{ops_[i].work_id});
        holder_ids.add(std::string_view{ops_[i].holder_id});
        ttls.add(std::int64_t{ops_[i].ttl.count()});
        requests.add(ops_[i].request);
      }
      parameters params;
      params.add(work_ids);
      params.add(holder_ids);
      params.add(ttls);
      params.add(requests);
      params.add(inline_limit);
      auto res = retakes ? run(retake_, params) : run(acquire_, params);
      if (res.ok()) {
        result_view view{res.result.get()};
        if (retakes && view.rows() > 0)
          unflushed_.clear();
        chunk = take_acquired(chunk, view, large);
      }
      if (res.ok() && !retakes && params.is_single() && !chunk.empty())
        res = await_first(chunk.front());
      if (!res.ok()) {
        failed(chunk, res, op_kind::acquire);
        break;
      }
      retakes = false;
    }
    // Every round lost a race for these: somebody has them. Mostly a last look
    // tells who.
    std::erase_if(chunk, [this](auto i) {
      return !results_[i].ok() || results_[i].number != 0;
    });
    for (auto i : chunk.empty() ? chunk : without_held(chunk))
      results_[i].code = ec::lease_held;
    for (auto i : large)
      fetch_large_prior(i);
    if (std::exchange(is_behind_, false))
      catch_up(highest_);
  }

  /// A release for the sake of a claim in the same call does not wait for the
  /// disk: the commit of the claim takes it along. Here it does if there was no
  /// such commit.
  void await_disk() {
    auto rest = std::exchange(unflushed_, {});
    if (rest.empty())
      return;
    auto res = run(flush_, parameters{});
    if (res.ok())
      return;
    fail(rest, res, op_kind::release);
    for (auto i : rest)
      results_[i].code = ec::unknown_outcome;
  }

  reply await_first(std::size_t i) {
    parameters params;
    params.add(ops_[i].work_id);
    return run(await_first_, params);
  }

  /// Looks a work ID up in what is in their order.
  indexes::const_iterator find_in(const indexes& part,
                                  std::string_view work_id) const {
    auto pos = std::lower_bound(
      part.begin(), part.end(), work_id,
      [this](auto i, auto id) { return ops_[i].work_id < id; });
    return pos != part.end() && ops_[*pos].work_id == work_id ? pos
                                                              : part.end();
  }

  /// Returns those that were claimed by somebody else in the instant between
  /// the statement's look at the table and its write.
  indexes take_acquired(const indexes& chunk, const result_view& view,
                        indexes& large) {
    for (int r = 0; r < view.rows(); ++r) {
      auto work_id = view.bytes(r, 2);
      auto pos = find_in(chunk, work_id);
      if (pos == chunk.end())
        continue;
      auto& result = results_[*pos];
      result.now_us = view.timestamp(r, 1);
      result.number = view.integer(r, 3);
      result.expires_us = view.timestamp(r, 4);
      if (view.integer(r, 0) == 2) {
        result.code = ec::lease_held;
        result.holder_id = view.bytes(r, 6);
        if (view.is_null(r, 4) || view.is_null(r, 6))
          fail({*pos}, incomplete_record(
                         "PostgreSQL", options_.table, ops_[*pos].work_id,
                         view.is_null(r, 4) ? "expires_at" : "holder_id"));
        continue;
      }
      // Not of an answer to an earlier call.
      if (view.integer(r, 0) == 1)
        look_at_number(result.number);
      result.previous.exit = exit_mode_from_store(view.bytes(r, 5));
      result.previous.holder_id = view.bytes(r, 6);
      if (!view.is_null(r, 9))
        result.free_since_us = view.timestamp(r, 9);
      if (!take_state(view, r, 7, result.previous.state))
        large.push_back(*pos);
    }
    indexes rest;
    for (auto i : chunk)
      if (results_[i].ok() && results_[i].number == 0)
        rest.push_back(i);
    return rest;
  }

  /// Reads a size and a state. Returns false if the state was too large to
  /// come along.
  static bool take_state(const result_view& view, int row, int column,
                         std::optional<std::string>& out) {
    out.reset();
    // Other programs may store an empty state, which means the same as none.
    if (view.integer(row, column) == 0)
      return true;
    if (view.is_null(row, column + 1))
      return false;
    out.emplace(view.bytes(row, column + 1));
    return true;
  }

  void fetch_large_prior(std::size_t i) {
    auto op = ops_[i];
    op.number = results_[i].number;
    auto found = read_one(op);
    if (found.ok()) {
      results_[i].previous = std::move(found.previous);
      return;
    }
    results_[i] = {};
    results_[i].code = ec::unknown_outcome;
    results_[i].detail = "the lease was granted, but its state could not be "
                         "read: "
                         + found.detail;
  }

  static void take_prior(const result_view& view, int row, outcome& out) {
    out.code = ec::none;
    out.expires_us = view.timestamp(row, 1);
    out.previous.exit = exit_mode_from_store(view.bytes(row, 2));
    out.previous.holder_id = view.bytes(row, 3);
  }

  /// Reads one row with its state, however large that is.
  outcome read_one(const operation& op) {
    token_arrays tokens;
    tokens.add(op);
    auto limit = binary_bigint(std::numeric_limits<std::int64_t>::max());
    parameters params;
    tokens.add_to(params);
    params.add(limit);
    auto res = run(read_, params);
    outcome result;
    if (!res.ok()) {
      auto why = explained(res, options_, false);
      result.code = why.code;
      result.also = why.also;
      result.detail = why.detail;
      return result;
    }
    result_view view{res.result.get()};
    result.code = ec::fenced;
    result.now_us = view.timestamp(0, 1);
    if (view.rows() > 1) {
      result.number = op.number;
      take_prior(view, 1, result);
      take_state(view, 1, 4, result.previous.state);
    }
    return result;
  }

  void read(const indexes& chunk) {
    token_arrays tokens;
    for (auto i : chunk)
      tokens.add(ops_[i]);
    auto limit = binary_bigint(max_inline_state);
    parameters params;
    tokens.add_to(params);
    params.add(limit);
    auto res = run(read_, params);
    if (!res.ok()) {
      failed(chunk, res, op_kind::read);
      return;
    }
    result_view view{res.result.get()};
    if (view.integer(0, 0) != 0) {
      // Another connection may find the primary.
      connection_.drop();
      fail(chunk, from_replica());
      return;
    }
    for (auto i : chunk) {
      results_[i].code = ec::fenced;
      results_[i].now_us = view.timestamp(0, 1);
    }
    indexes large;
    for (int r = 1; r < view.rows(); ++r) {
      auto i = chunk[static_cast<std::size_t>(view.integer(r, 0) - 1)];
      auto& result = results_[i];
      result.number = ops_[i].number;
      take_prior(view, r, result);
      if (!take_state(view, r, 4, result.previous.state))
        large.push_back(i);
    }
    for (auto i : large)
      results_[i] = read_one(ops_[i]);
  }

  /// renew, checkpoint, release, forget and fence.
  void change(op_kind kind, const indexes& chunk) {
    auto res = run_change(kind, chunk);
    if (!res.ok()) {
      failed(chunk, res, kind);
      return;
    }
    result_view view{res.result.get()};
    for (int r = 0; r < view.rows(); ++r) {
      auto i = chunk[static_cast<std::size_t>(view.integer(r, 0) - 1)];
      auto& result = results_[i];
      result.number = ops_[i].number;
      result.expires_us = view.timestamp(r, 1);
      result.now_us = view.timestamp(r, 2);
      if (kind == op_kind::release && chunk.size() == 1
          && is_passed_on(ops_[i]))
        unflushed_.push_back(i);
    }
    if (static_cast<std::size_t>(view.rows()) == chunk.size())
      return;
    indexes rest;
    for (auto i : chunk)
      if (results_[i].now_us == 0)
        rest.push_back(i);
    explain_refusals(rest);
  }

  /// Whether the same call acquires what `op` releases: then nobody else needs
  /// to hear of it.
  bool is_passed_on(const operation& op) const {
    if (next_ == nullptr)
      return false;
    auto pos = find_in(*next_, op.work_id);
    return pos != next_->end() && ops_[*pos].kind == op_kind::acquire;
  }

  reply run_change(op_kind kind, const indexes& chunk) {
    token_arrays tokens;
    binary_array ttls{pg_type::interval};
    binary_array sequences{pg_type::bigint};
    binary_array states{pg_type::bytes};
    binary_array modes{pg_type::text};
    binary_array told{pg_type::bigint};
    for (auto i : chunk) {
      auto& op = ops_[i];
      tokens.add(op);
      if (kind == op_kind::renew || kind == op_kind::checkpoint)
        ttls.add(op.ttl);
      if (kind == op_kind::fence)
        ttls.add(reach_of_fence(op));
      if (kind == op_kind::checkpoint) {
        sequences.add(op.sequence);
        if (op.state && !op.state->empty())
          states.add(std::string_view{*op.state});
        else
          states.add_null();
      }
      if (kind == op_kind::release) {
        modes.add(std::string_view{to_string(op.exit)});
        if (is_passed_on(op))
          told.add(std::int64_t{chunk.size() == 1 ? -1 : 0});
        else
          told.add(std::int64_t{1});
      }
    }
    parameters params;
    tokens.add_to(params);
    switch (kind) {
      case op_kind::renew:
        params.add(ttls);
        return run(renew_, params);
      case op_kind::checkpoint:
        params.add(ttls);
        params.add(sequences);
        params.add(states);
        return run(checkpoint_, params);
      case op_kind::release:
        params.add(modes);
        params.add(told);
        return run(release_, params);
      case op_kind::fence:
        params.add(ttls);
        return run(fence_, params);
      default:
        return run(forget_, params);
    }
  }

  /// Of operations that had no effect: either the token is superseded, or its
  /// lease is over, or, for a release, this is what an earlier call did.
  void explain_refusals(const indexes& rest) {
    token_arrays tokens;
    for (auto i : rest)
      tokens.add(ops_[i]);
    auto no_state = binary_bigint(-1);
    parameters params;
    tokens.add_to(params);
    params.add(no_state);
    auto res = run(read_, params);
    if (!res.ok()) {
      fail(rest, res, op_kind::read);
      return;
    }
    result_view view{res.result.get()};
    for (auto i : rest) {
      results_[i].code = ec::fenced;
      results_[i].now_us = view.timestamp(0, 1);
    }
    for (int r = 1; r < view.rows(); ++r) {
      auto i = rest[static_cast<std::size_t>(view.integer(r, 0) - 1)];
      auto& op = ops_[i];
      if (op.kind == op_kind::forget) {
        forget_late(i);
        continue;
      }
      auto is_done = op.repeat && view.bytes(r, 6) == to_string(op.exit);
      results_[i].code = is_done ? ec::none : ec::lease_expired;
      results_[i].number = op.number;
      results_[i].expires_us = view.timestamp(r, 1);
    }
  }

  /// Deletes a row whose number the sequence had not reached.
  void forget_late(std::size_t i) {
    if (is_late_ || !catch_up(ops_[i].number)) {
      fail({i}, not_reached(options_));
      return;
    }
    is_late_ = true;
    results_[i] = {};
    change(op_kind::forget, {i});
    is_late_ = false;
  }

  reply list_page(std::string_view from, bool inclusive, std::int64_t limit,
                  std::int64_t inline_limit);

  postgres_options options_;
  postgres_connection connection_;

  bool has_own_columns_ = true;

  batch_statement acquire_;
  prepared_statement retake_;
  prepared_statement await_first_;
  batch_statement held_;
  prepared_statement locked_;
  batch_statement read_;
  batch_statement checkpoint_;
  batch_statement renew_;
  batch_statement release_;
  prepared_statement flush_;
  batch_statement forget_;
  batch_statement fence_;
  prepared_statement list_from_;
  prepared_statement list_after_;
  prepared_statement sweep_;
  prepared_statement find_sequence_;
  prepared_statement catch_up_;

  /// Where numbers come from, as a literal; empty if that is not known.
  std::string sequence_;

  /// The session for which that was looked up.
  int looked_at_ = -1;

  /// The highest number that this session was given.
  std::int64_t highest_ = 0;
  bool is_behind_ = false;

  // Of the call that is under way.
  limit_clock::time_point end_;
  bool gone_ = false;
  std::span<const operation> ops_;
  /// What comes after the part of the batch that is under way.
  const indexes* next_ = nullptr;
  /// Releases that may not be on disk yet.
  indexes unflushed_;
  /// Whether the sequence was moved on for a row that is to be deleted.
  bool is_late_ = false;
  std::vector<outcome> results_;
};

backend::row to_row(const result_view& view, int r) {
  backend::row result;
  result.work_id = view.bytes(r, 1);
  result.holder_id = view.bytes(r, 2);
  result.number = view.integer(r, 3);
  result.expires_us = view.timestamp(r, 4);
  result.acquired_us = view.timestamp(r, 5);
  result.updated_us = view.timestamp(r, 6);
  if (!view.is_null(r, 7))
    result.exit = exit_mode_from_store(view.bytes(r, 7));
  result.previous_exit = exit_mode_from_store(view.bytes(r, 8));
  result.previous_holder_id = view.bytes(r, 9);
  if (auto size = view.integer(r, 10); size > 0)
    result.state_bytes = static_cast<std::uint64_t>(size);
  return result;
}

/// The longest start of `text` that the server takes as text.
std::string_view valid_start(std::string_view text) {
  auto result = text.substr(0, text.find('\0'));
  // Identifiers are at most 512 bytes long; a longer bound needs no more to
  // be right, as rows are compared again.
  result = result.substr(0, max_identifier_bytes);
  while (!result.empty() && !identifier_problem(result).empty())
    result.remove_suffix(1);
  return result;
}

reply postgres_store::list_page(std::string_view from, bool inclusive,
                                std::int64_t limit, std::int64_t inline_limit) {
  auto page = binary_bigint(limit);
  auto size = binary_bigint(inline_limit);
  parameters params;
  params.add(from);
  params.add(page);
  params.add(size);
  return run(inclusive ? list_from_ : list_after_, params);
}

listing postgres_store::list(const list_query& query) {
  end_ = limit_clock::now() + options_.connection.timeout;
  gone_ = false;
  listing result;
  auto start = query.work_id.empty() ? query.prefix : query.work_id;
  auto lowest = std::max(start, query.after);
  std::string cursor{valid_start(lowest)};
  auto inclusive = true;
  auto fail = [&](const reply& res) {
    auto why = explained(res, options_, false);
    result = {};
    result.code = why.code;
    result.also = why.also;
    result.detail = why.detail;
    return result;
  };
  for (;;) {
    auto wanted = max_rows;
    if (!query.work_id.empty())
      wanted = 1;
    else if (query.limit != 0)
      // One more, as the row at the cursor may not count.
      wanted
        = std::min<std::size_t>(wanted, query.limit - result.rows.size() + 1);
    auto res = list_page(cursor, inclusive, static_cast<std::int64_t>(wanted),
                         query.with_state ? max_inline_state : -1);
    if (!res.ok())
      return fail(res);
    result_view view{res.result.get()};
    result.now_us = view.timestamp(0, 0);
    result.is_replica = view.integer(0, 12) != 0;
    if (view.is_null(0, 1))
      return result;
    for (int r = 0; r < view.rows(); ++r) {
      auto next = to_row(view, r);
      cursor = next.work_id;
      if (next.work_id < lowest
          || (!query.after.empty() && next.work_id <= query.after))
        continue;
      auto selected = query.work_id.empty()
                        ? next.work_id.starts_with(query.prefix)
                        : next.work_id == query.work_id;
      if (!selected || (query.limit != 0 && result.rows.size() == query.limit))
        return result;
      if (query.with_state && next.state_bytes) {
        if (!view.is_null(r, 11)) {
          next.state.emplace(view.bytes(r, 11));
        } else {
          auto again = list_page(next.work_id, true, 1,
                                 std::numeric_limits<std::int64_t>::max());
          if (!again.ok())
            return fail(again);
          result_view one{again.result.get()};
          // It may be gone, or have changed since.
          if (one.bytes(0, 1) != next.work_id)
            continue;
          next = to_row(one, 0);
          if (next.state_bytes)
            next.state.emplace(one.bytes(0, 11));
        }
      }
      result.rows.push_back(std::move(next));
    }
    if (static_cast<std::size_t>(view.rows()) < wanted)
      return result;
    inclusive = false;
  }
}

sweep_result postgres_store::sweep(const sweep_query& query) {
  constexpr std::int64_t page = 500;
  end_ = limit_clock::now() + options_.connection.timeout;
  gone_ = false;
  sweep_result result;
  auto retention = binary_bigint(query.retention.count());
  auto include_expired = binary_bigint(query.include_expired ? 1 : 0);
  auto limit = binary_bigint(page);
  std::string cursor;
  auto fail = [&](const failure& why) {
    result.code = why.code;
    result.also = why.also;
    result.detail = why.detail;
    return result;
  };
  if (auto res = find_sequence(); !res.ok())
    return fail(explained(res, options_, false));
  auto has_caught_up = false;
  for (;;) {
    // What is cut off counts for nothing, though it may have been deleted.
    if (end_ - limit_clock::now() < options_.connection.timeout / 5)
      return fail({ec::unavailable, ec::none,
                   "PostgreSQL: no time left for the rest of the sweep"});
    parameters params;
    params.add(cursor);
    params.add(retention);
    params.add(include_expired);
    params.add(limit);
    auto res = run(sweep_, params);
    if (!res.ok())
      return fail(explained(res, options_, true));
    result_view view{res.result.get()};
    auto found = view.integer(0, 0);
    auto deleted = view.integer(0, 1);
    result.deleted += static_cast<std::uint64_t>(deleted);
    if (deleted < found) {
      // The same ones again, once the sequence has reached their numbers.
      if (std::exchange(has_caught_up, true) || !catch_up(0))
        return fail(not_reached(options_));
      continue;
    }
    if (found < page)
      return result;
    cursor = view.bytes(0, 2);
  }
}

// ---------------------------------------------------------------------------

// Any number, as long as all processes that apply a schema agree on it.
constexpr std::string_view apply_lock = "7310579246011";

/// SQL for the schemas that names without one are looked up in, also those that
/// this user may not use.
constexpr std::string_view search_path
  = "regexp_split_to_array(replace(replace(current_setting('search_path'),"
    " '\"$user\"', current_user), '\"', ''), ', *')";

/// As `oid_of`, also where the search path leads to a schema without rights.
std::string hidden_oid_of(const table_name& table) {
  auto result = oid_of(table);
  if (table.schema.empty())
    result = "coalesce(" + result
             + ", (select c.oid from pg_class c join pg_namespace n"
               " on n.oid = c.relnamespace where c.relname = '"
             + table.base + "' and n.nspname = any (" + std::string{search_path}
             + ") limit 1))";
  return result;
}

struct column {
  std::string_view name;
  std::string_view type;
};

constexpr std::array<column, 13> columns{{
  {"work_id", "text"},
  {"holder_id", "text"},
  {"fencing_token", "bigint"},
  {"expires_at", "timestamp with time zone"},
  {"checkpoint", "bytea"},
  {"exit_mode", "text"},
  {"prev_exit_mode", "text"},
  {"prev_holder_id", "text"},
  {"acquired_at", "timestamp with time zone"},
  {"updated_at", "timestamp with time zone"},
  {"request_id", "bigint"},
  {"checkpoint_seq", "bigint"},
  {"free_since", "timestamp with time zone"},
}};

std::string from_sequence_of(const table_name& table) {
  return " from pg_attrdef e join pg_attribute a on a.attrelid = e.adrelid"
         "  and a.attnum = e.adnum and a.attname = 'fencing_token'"
         " join pg_depend d on d.classid = 'pg_attrdef'::regclass"
         "  and d.objid = e.oid and d.refclassid = 'pg_class'::regclass"
         " join pg_class s on s.oid = d.refobjid and s.relkind = 'S'"
         " join pg_sequence q on q.seqrelid = s.oid"
         " join pg_class t on t.oid = e.adrelid"
         " where e.adrelid = "
         + hidden_oid_of(table);
}

constexpr std::string_view is_behind_text = " is behind the numbers of ";

/// What would let numbers go back or leases vanish in a table that has the
/// right shape: a copy without its sequence, for one.
failure check_numbers(postgres_connection& connection,
                      const postgres_options& options,
                      limit_clock::time_point end,
                      std::vector<std::string>& problems) {
  // Of a sequence that was set anew nobody can tell what comes next without
  // taking it.
  auto sql
    = "select s.oid::regclass::text, q.seqincrement, q.seqcache,"
      " q.seqcycle, s.relpersistence, t.relpersistence, x.highest,"
      " case when x.highest = 0 then true"
      "  when pg_sequence_last_value(s.oid) is not null"
      "   then pg_sequence_last_value(s.oid) + q.seqincrement > x.highest"
      "  else nextval(s.oid) > x.highest end,"
      " case when x.wrong > pg_sequence_last_value(s.oid) then x.wrong end"
      + from_sequence_of(options.table);
  auto wrong = std::to_string(wrong_number);
  sql.insert(sql.find(" where e.adrelid"),
             " cross join (select coalesce(max(l.fencing_token)"
             "  filter (where l.fencing_token < "
               + wrong + "), 0) as highest, max(l.fencing_token)"
               + "  filter (where l.fencing_token >= " + wrong
               + ") as wrong from " + options.table.quoted() + " l) x");
  auto res = connection.run_text(sql, end);
  if (!res.ok())
    return explained(res, options, false);
  result_view view{res.result.get()};
  auto table = "table " + options.table.plain();
  for (int r = 0; r < view.rows(); ++r) {
    std::string name{view.bytes(r, 0)};
    auto label = "sequence " + name;
    if (view.bytes(r, 1).starts_with('-') || view.bytes(r, 3) != "f")
      problems.push_back(label + " does not always grow; run `alter sequence "
                         + name + " increment by 1 no cycle`");
    // Each session would have numbers in stock, and give out old ones late.
    if (view.bytes(r, 2) != "1")
      problems.push_back(label + " keeps " + std::string{view.bytes(r, 2)}
                         + " numbers per session in stock; run `alter "
                           "sequence "
                         + name + " cache 1`");
    if (view.bytes(r, 4) != "p" || view.bytes(r, 5) != "p")
      problems.push_back(table
                         + " or its sequence is not kept after a crash; "
                           "run `alter table "
                         + options.table.plain() + " set logged`");
    if (view.bytes(r, 7) != "t")
      problems.push_back(label + std::string{is_behind_text} + table + ", "
                         + std::string{view.bytes(r, 6)} + " is taken; run "
                         + apply_command(options.display));
    if (!view.is_null(r, 8))
      problems.push_back(table + ": a lease has fencing_token "
                         + std::string{view.bytes(r, 8)}
                         + ", where the numbers end; if it was set by mistake, "
                           "correct it");
  }
  return {};
}

/// Names each right that this user lacks, and the statements that grant them.
failure check_rights(postgres_connection& connection,
                     const postgres_options& options,
                     limit_clock::time_point end,
                     std::vector<std::string>& problems) {
  auto table = hidden_oid_of(options.table);
  auto sql
    = "select 'schema ' || quote_ident(n.nspname), 'use it', 'usage',"
      " quote_ident(current_user) from pg_class t join pg_namespace n"
      " on n.oid = t.relnamespace where t.oid = "
      + table
      + " and not has_schema_privilege(n.oid, 'usage')"
        " union all select 'table ' || t.oid::regclass, x, x,"
        " quote_ident(current_user) from pg_class t,"
        " unnest('{select,insert,update,delete}'::text[]) x where t.oid = "
      + table
      + " and not has_table_privilege(t.oid, x)"
        " union all select 'sequence ' || s.oid::regclass, 'use it', 'usage',"
        " quote_ident(current_user)"
      + from_sequence_of(options.table)
      + " and not has_sequence_privilege(s.oid, 'usage')";
  auto res = connection.run_text(sql, end);
  if (!res.ok())
    return explained(res, options, false);
  result_view view{res.result.get()};
  std::string grants;
  for (int r = 0; r < view.rows(); ++r) {
    std::string what{view.bytes(r, 0)};
    problems.push_back(what + ": this user may not "
                       + std::string{view.bytes(r, 1)});
    // The rights to one thing come one after the other.
    auto is_first = r == 0 || view.bytes(r - 1, 0) != what;
    auto is_last = r + 1 == view.rows() || view.bytes(r + 1, 0) != what;
    grants += !is_first ? ", " : r == 0 ? "grant " : "; grant ";
    grants += view.bytes(r, 2);
    if (is_last)
      grants += " on " + what + " to " + std::string{view.bytes(r, 3)};
  }
  if (!grants.empty())
    problems.push_back("as their owner run `" + grants + "`");
  return {};
}

/// Why this user could not make a table, if it lacks a right to that.
std::string advice_on_schema(postgres_connection& connection,
                             const postgres_options& options,
                             limit_clock::time_point end) {
  auto& wanted = options.table.schema;
  auto res = connection.run_text(
    "select quote_ident(x.name), n.oid is null, quote_ident(current_user)"
    " from (select "
      + (wanted.empty() ? "coalesce(current_schema(), 'public')"
                        : "'" + wanted + "'")
      + " as name) x left join pg_namespace n on n.nspname = x.name"
        " where n.oid is null or not has_schema_privilege(n.oid, 'usage')"
        " or not has_schema_privilege(n.oid, 'create')",
    end);
  result_view view{res.result.get()};
  if (!res.ok() || view.rows() == 0)
    return "; run this as the owner of table " + options.table.plain();
  std::string schema{view.bytes(0, 0)};
  std::string user{view.bytes(0, 2)};
  return view.bytes(0, 1) == "t"
           ? "; run `create schema " + schema + " authorization " + user
               + "` as the owner of the database"
           : "; this user lacks create on schema " + schema
               + ": run `grant usage, create on schema " + schema + " to "
               + user + "` as its owner, or this as another user";
}

failure check_on(postgres_connection& connection,
                 const postgres_options& options, limit_clock::time_point end) {
  auto sql
    = "select a.attname, format_type(a.atttypid, null),"
      " coalesce(pg_get_expr(d.adbin, d.adrelid), '') like 'nextval(%',"
      " exists (select from pg_index x where x.indrelid = a.attrelid"
      "  and x.indisunique and x.indpred is null and x.indnkeyatts = 1"
      "  and x.indkey[0] = a.attnum)"
      " from pg_attribute a left join pg_attrdef d on d.adrelid = a.attrelid"
      "  and d.adnum = a.attnum"
      " where a.attrelid = "
      + hidden_oid_of(options.table)
      + " and a.attnum > 0 and not a.attisdropped";
  auto res = connection.run_text(sql, end);
  if (!res.ok())
    return explained(res, options, false);
  result_view view{res.result.get()};
  std::vector<std::string> problems;
  auto table = "table " + options.table.plain();
  failure result;
  if (view.rows() == 0) {
    problems.push_back(table + " does not exist");
  } else {
    std::map<std::string_view, int> found;
    for (int r = 0; r < view.rows(); ++r)
      found.emplace(view.bytes(r, 0), r);
    if (std::any_of(columns.begin(), columns.end(), [&](auto& x) {
          return is_key_column(x.name) && !found.contains(x.name);
        })) {
      result.code = ec::store_failed;
      result.also = ec::not_a_store;
      result.detail = foreign_table(options.table);
      return result;
    }
    // Without any of these it is another program's, and good enough.
    auto is_shared = std::none_of(own_columns.begin(), own_columns.end(),
                                  [&](auto x) { return found.contains(x); });
    for (auto& [column_name, type] : columns) {
      auto pos = found.find(column_name);
      auto label = table + ": column " + std::string{column_name};
      if (pos == found.end()) {
        if (!is_shared
            || std::find(own_columns.begin(), own_columns.end(), column_name)
                 == own_columns.end())
          problems.push_back(label + " is missing");
        continue;
      }
      auto r = pos->second;
      if (view.bytes(r, 1) != type)
        problems.push_back(label + " is " + std::string{view.bytes(r, 1)}
                           + " instead of " + std::string{type});
      if (column_name == "fencing_token" && view.bytes(r, 2) != "t")
        problems.push_back(label + " does not default to a sequence");
      if (column_name == "work_id" && view.bytes(r, 3) != "t")
        problems.push_back(label + " is not the key");
    }
  }
  // Rights that are missing are not a matter of the schema.
  auto shape_differs = !problems.empty();
  if (view.rows() > 0)
    if (auto why = check_rights(connection, options, end, problems); !why.ok())
      return why;
  if (problems.empty()) {
    auto why = check_numbers(connection, options, end, problems);
    if (!why.ok())
      return why;
    shape_differs = !problems.empty();
    result.heals
      = problems.size() == 1
        && problems.front().find(is_behind_text) != std::string::npos;
  }
  if (problems.empty())
    return result;
  result.code = ec::store_failed;
  if (shape_differs)
    result.also = ec::schema_missing;
  for (auto& line : problems)
    result.detail += (result.detail.empty() ? "" : "\n") + line;
  return result;
}

} // namespace

backend::store_ptr make_postgres_store(const postgres_options& options) {
  return std::make_unique<postgres_store>(options);
}

failure check_postgres_schema(const postgres_options& options) {
  postgres_connection connection{options.connection};
  return check_on(connection, options,
                  limit_clock::now() + options.connection.timeout);
}

failure apply_postgres_schema(const postgres_options& options) {
  auto patient = options;
  patient.connection.timeout
    = std::max<duration>(patient.connection.timeout, std::chrono::seconds{30});
  auto end = limit_clock::now() + patient.connection.timeout;
  postgres_connection connection{patient.connection};
  // Where nothing is missing, nothing is locked and no rights are needed.
  if (auto found = check_on(connection, patient, end);
      found.ok() || found.also != ec::schema_missing)
    return found;
  // Whoever waits for a table keeps all from it that come later: renewals, too.
  // So each attempt is short, and they get their turn in between.
  std::string text;
  for (auto& stmt : schema_statements(postgres_schema, patient.table))
    text += "; " + stmt;
  // Numbers go on behind those of the rows. Nobody draws one meanwhile.
  text += "; lock table " + patient.table.quoted()
          + " in share row exclusive mode; ";
  // What the sequence would give out next shows only when it does.
  auto repair = "select case when n.number <= x.highest"
                " then setval(s.oid::regclass, x.highest) end"
                + from_sequence_of(patient.table)
                + " and coalesce(pg_sequence_last_value(s.oid), 0) < x.highest";
  repair.insert(
    repair.find(" where e.adrelid"),
    " cross join (select max(l.fencing_token) as highest from "
      + patient.table.quoted() + " l where l.fencing_token < "
      + std::to_string(wrong_number)
      + ") x cross join lateral (select nextval(s.oid) as number) n");
  text += repair + "; commit";
  for (int attempt = 1;; ++attempt) {
    // Now and then long enough for the server to end a vacuum that is in the
    // way, which it does after a second.
    auto res = connection.run_text(
      "begin; select pg_advisory_xact_lock(" + std::string{apply_lock}
        + "); set local lock_timeout = '"
        + (attempt % 5 == 0 ? "1500ms" : "300ms") + "'" + text,
      end);
    if (res.ok())
      break;
    connection.run_text("rollback", end);
    constexpr auto pause = std::chrono::milliseconds{300};
    if (classify(res.sqlstate).waited && limit_clock::now() + pause < end) {
      std::this_thread::sleep_for(pause);
      continue;
    }
    if (res.sqlstate == "42501" || res.sqlstate == "3F000")
      return {ec::store_failed, ec::none,
              "PostgreSQL: " + res.message + " (SQLSTATE " + res.sqlstate + ")"
                + advice_on_schema(connection, patient, end)};
    auto result = explained(res, patient, true);
    if (result.also == ec::schema_missing)
      result.also = ec::none;
    return result;
  }
  return beyond_repair(check_on(connection, patient, end), patient.table);
}

statement_fault explain_fault(const reply& res, const postgres_options& options,
                              bool is_write) {
  auto known = classify(res.sqlstate);
  auto refused = res.state == reply::status::refused;
  return {explained(res, options, is_write), refused && known.again,
          refused && known.reconnect,
          refused && (known.is_data || known.waited)};
}

} // namespace leasehold::internal
