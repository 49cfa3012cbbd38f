// SPDX-License-Identifier: Apache-2.0
//
// The SQL of the lease store. It follows the rules in README.md. `expand` fills
// in the @names, and drops the {text} for tables without `own_columns`.
// `expand_details` and `expand_history` do the same for the other marks.
#include "leasehold/postgres/postgres_sql.hpp"

#include "leasehold/backend/digests.hpp"
#include "leasehold/sql/history_sql.hpp"

#include <sstream>

namespace leasehold::internal {

namespace {

constexpr std::string_view bucket_function = "63 & hashtext";

// Whether an earlier attempt of the same request claimed the row. Once that
// lease has lapsed, it is free like any other.
constexpr std::string_view repeated
  = "(i.request <> 0 and l.request_id is not distinct from i.request"
    " and l.holder_id = i.holder_id and l.exit_mode is null"
    " and l.expires_at >= statement_timestamp())";

// Replaces a missing free_since: a subquery still sees the old row.
constexpr std::string_view last_expiry
  = "(select o.expires_at from @table o"
    " where o.work_id between l.work_id and l.work_id)";

// A lapsed lease stays held while its holder's transaction has the row, which
// TABLE_checkpoint shows by an advisory lock. The probe keeps no lock: batches
// could fill the server's lock table.
constexpr std::string_view is_free = R"(case
      when l.exit_mode is not null then true
      when l.expires_at < statement_timestamp()
        then case when pg_try_advisory_lock_shared(@transaction_key)
          then pg_advisory_unlock_shared(@transaction_key) else false end
      else false end)";

// Whether the row is still the one that was found due. The server hashes these
// subqueries.
constexpr std::string_view is_unchanged = R"(and (
      (l.work_id, %version) in (select p.work_id, p.seen from p
        where p.seen is not null)
      or l.work_id in (select p.work_id from p where p.seen is null)))";

// What a grant keeps of the one before.
constexpr std::string_view inherit = R"(exit_mode = null,
  prev_exit_mode = %next_exit, prev_holder_id = %next_holder[[,
  prev_exit_reason = %next_reason, success_began_at = %began,
  success_ended_at = %ended]][|,
  run_note_token = null, run_note = null[+, $keep_run+]|])";

// The first column is 0 for a repeated grant, 1 for a new one, 2 for a refusal,
// and 3 for a new one whose token the sequence has not reached.
constexpr std::string_view acquire_sql = R"(
with p as materialized (
  select i.work_id, i.holder_id, i.ttl, i.request, l.holder_id as owner,
    l.fencing_token, l.expires_at, l.prev_exit_mode, l.prev_holder_id,
    l.checkpoint, %prior_reason::text as reason@extra_values,
    l.work_id is null or @free as free,
    coalesce(@repeated, false) as repeated
  from @rows(work_id text, holder_id text, ttl bigint, request bigint@extras)
    left join @table l on l.work_id between i.work_id and i.work_id
), g as (
  insert into @table as l (work_id, holder_id, expires_at, acquired_at,
    updated_at{, request_id}@token_column[[, grant_ttl, grant_contact,
    grant_schedule]])
  select p.work_id, p.holder_id,
    statement_timestamp() + p.ttl * interval '1 microsecond',
    statement_timestamp(), statement_timestamp(){, nullif(p.request, 0)}@token[[,
    p.ttl, @contact, @schedule]]
  from (select p.*, @draw as number from p
    where case when p.free then @locked end
    order by p.work_id collate "C") p
  on conflict (work_id) do update set
    holder_id = excluded.holder_id,
    @set_token,
    expires_at = excluded.expires_at,
    @inherit,[[
    grant_ttl = excluded.grant_ttl,
    grant_contact = excluded.grant_contact,
    grant_schedule = coalesce(excluded.grant_schedule, l.grant_schedule),]]
    acquired_at = excluded.acquired_at,
    updated_at = excluded.updated_at{,
    request_id = excluded.request_id,
    checkpoint_seq = null,
    free_since = l.expires_at}
  where (l.exit_mode is not null or l.expires_at < statement_timestamp())
    @unchanged
  returning l.work_id, l.fencing_token, l.expires_at, l.prev_exit_mode,
    l.prev_holder_id, l.checkpoint, l.free_since as free_since,
    %prior_reason::text as reason, @granted as answer
)
select g.answer, statement_timestamp(), g.work_id, g.fencing_token,
  g.expires_at, g.prev_exit_mode, g.prev_holder_id,
  octet_length(g.checkpoint)::bigint,
  case when octet_length(g.checkpoint) <= @inline then g.checkpoint end,
  g.free_since, g.reason
from g
union all
select 0, statement_timestamp(), p.work_id, p.fencing_token, p.expires_at,
  p.prev_exit_mode, p.prev_holder_id, octet_length(p.checkpoint)::bigint,
  case when octet_length(p.checkpoint) <= @inline then p.checkpoint end,
  null, p.reason
from p where p.repeated
union all
select 2, statement_timestamp(), p.work_id, p.fencing_token, p.expires_at, null,
  p.owner, null, null, null, null
from p where not p.free and not p.repeated
)";

// The advisory locks of a claim, for many rows and for one.
constexpr std::string_view locked_rows = R"((
    select count(pg_advisory_xact_lock_shared(@space, x.bucket)) > 0
    from (select distinct @bucket(q.work_id) as bucket from p q
      where q.free order by 1) x
  ))";
constexpr std::string_view locked_row
  = "@first and pg_advisory_xact_lock_shared(@space, @bucket($1)) is not null";

// Single claims of one work ID do not queue on its row: each would lock it, and
// delay the next release until that is on disk. The first claim takes two
// advisory locks. The others wait for the second, so that none of them is
// mistaken for a first claim.
constexpr std::string_view comes_first
  = "pg_try_advisory_xact_lock(hashtextextended($1, @seed))"
    " and pg_advisory_xact_lock(hashtextextended($1, 1 + @seed)) is not null";
constexpr std::string_view await_first_sql
  = "select pg_advisory_xact_lock_shared(hashtextextended($1, 1 + @seed))";

// The fast path for claims: if a row exists and is free, an update takes two
// thirds of the time. Returns nothing for the others.
constexpr std::string_view retake_sql = R"(
update @table l
set holder_id = i.holder_id,
  @set_token,
  expires_at = statement_timestamp() + i.ttl * interval '1 microsecond',
  @inherit,[[
  grant_ttl = i.ttl, grant_contact = null,]]
  acquired_at = statement_timestamp(),
  updated_at = statement_timestamp(){,
  request_id = nullif(i.request, 0),
  checkpoint_seq = null,
  free_since = l.expires_at}
from @rows(work_id text, holder_id text, ttl bigint, request bigint)
where l.work_id between i.work_id and i.work_id
  and case when @free then @first end
returning @granted, l.updated_at, l.work_id, l.fencing_token, l.expires_at,
  l.prev_exit_mode, l.prev_holder_id, octet_length(l.checkpoint)::bigint,
  case when octet_length(l.checkpoint) <= @inline then l.checkpoint end,
  l.free_since, %prior_reason::text
)";

// For batch_store::decide_due.
constexpr std::string_view pasts_sql = R"(
select i.ord, statement_timestamp(), %version, l.expires_at, l.holder_id,
  %began, %ended, %attempted, %schedule, l.exit_mode
from @rows(work_id text)
left join @table l on l.work_id between i.work_id and i.work_id
)";

constexpr std::string_view columns_sql = R"(
select attname::text from pg_attribute
where attrelid = '@table'::regclass and attnum > 0
)";

// When many wait, most leases are still held. This refuses those in one read,
// with the columns of acquire_sql.
constexpr std::string_view held_sql = R"(
select 2, statement_timestamp(), l.work_id, l.fencing_token, l.expires_at, null,
  l.holder_id, null, null
from @rows(work_id text, holder_id text, request bigint)
join @table l on l.work_id between i.work_id and i.work_id
where l.exit_mode is null and l.expires_at >= statement_timestamp()
  and not @repeated
)";

// After a lock timeout: which rows of the batch are locked.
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

// Also tells why one of the statements below skipped a row. The first row has
// the time, and 1 if the server is a replica.
constexpr std::string_view read_sql = R"(
select pg_is_in_recovery()::int::bigint, statement_timestamp(), null::text,
  null::text, null::bigint, null::bytea, null::text, null::text
union all
select i.ord, l.expires_at, l.prev_exit_mode, l.prev_holder_id,
  octet_length(l.checkpoint)::bigint,
  case when octet_length(l.checkpoint) <= $4::bigint then l.checkpoint end,
  l.exit_mode, %prior_reason
from @rows(work_id text, holder_id text, number bigint)
join @table l on l.work_id between i.work_id and i.work_id
where l.holder_id = i.holder_id and l.fencing_token = i.number
)";

// The statements below change a row or skip it, which is twice as fast as
// reading it first. Rows arrive in lock order, and the server rechecks one that
// changed during the wait. They return position, expiry and time.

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

// renew_sql for one holder and one ttl, with a single row for an answer: how
// many were renewed, their latest expiry, and the time.
std::string renew_alike_sql() {
  return "with u as ("
         + substitute(
           renew_sql,
           {{"@rows(work_id text, holder_id text, number bigint, ttl interval)",
             "(select i.*, $3::text as holder_id, $4::interval as ttl"
             " from @rows(work_id text, number bigint)) i"},
            {"i.ord, l.expires_at, l.updated_at", "l.expires_at"}})
         + ") select count(*), max(u.expires_at), statement_timestamp() from u";
}

// A stale checkpoint extends the lease, but does not replace the state.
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

// `told` is 1 to notify, 0 not to, and -1 to also skip the wait for the disk.
constexpr std::string_view release_sql = R"(
update @table l
set exit_mode = i.mode,
  expires_at = statement_timestamp() - interval '1 millisecond',
  updated_at = statement_timestamp()[[,
  exit_token = i.number, exit_reason = i.reason,
  success_began_at = case when i.mode <> 'abandoned' and i.reason is null
    then l.acquired_at else l.success_began_at end,
  success_ended_at = case when i.mode <> 'abandoned' and i.reason is null
    then statement_timestamp() else l.success_ended_at end]][|,
  run_note_token = i.number, run_note = nullif(i.note, '')|]
from @rows(work_id text, holder_id text, number bigint, mode text, told bigint,
  reason text, note text)
where l.work_id between i.work_id and i.work_id and l.holder_id = i.holder_id
  and l.fencing_token = i.number and l.exit_mode is null
  and l.expires_at > statement_timestamp()
returning i.ord, l.expires_at, l.updated_at,
  case when i.told > 0 then @announced end,
  case when i.told < 0 then set_config('synchronous_commit', 'off', true) end
)";

constexpr std::string_view rewrite_sql = R"(
update @table l set updated_at = l.updated_at
from @rows(work_id text, holder_id text, number bigint, released bigint)
where l.work_id between i.work_id and i.work_id and l.holder_id = i.holder_id
  and l.fencing_token = i.number and (l.exit_mode is null) = (i.released = 0)
returning i.ord
)";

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

// The token is drawn after the row is read, and again if the row has changed.
constexpr std::string_view fence_sql = R"(
update @table l
set @set_token,
  expires_at = least(l.expires_at, statement_timestamp() + i.ttl),
  updated_at = statement_timestamp(){, request_id = null,
  checkpoint_seq = null}[[, grant_contact = null,
  prev_exit_reason = %prior_reason]][|[+, $keep_broken+]|]
from @rows(work_id text, holder_id text, number bigint, ttl interval, note text)
where l.work_id between i.work_id and i.work_id and l.holder_id = i.holder_id
  and l.fencing_token = i.number and l.exit_mode is null
returning i.ord, l.expires_at, l.updated_at, @announced
)";

// Locks only the rows that it changes.
constexpr std::string_view annotate_sql = R"(
update @table l set $add_note
from @rows(work_id text, holder_id text, number bigint, note text)
where l.work_id between i.work_id and i.work_id and $takes_note
)";

// What is sent again once the table has turned out to keep no notes.
constexpr std::string_view no_annotate_sql
  = "select from @rows(work_id text, holder_id text, number bigint, note text)";

// $4 is 1 to include the row of $1.
constexpr std::string_view list_sql = R"(
select statement_timestamp(), pg_is_in_recovery()::int::bigint, page.*
from (select 1) as one left join lateral (
  select l.work_id, l.holder_id, l.fencing_token, l.expires_at, l.acquired_at,
    l.updated_at, l.exit_mode, l.prev_exit_mode, l.prev_holder_id,
    octet_length(l.checkpoint)::bigint,
    case when octet_length(l.checkpoint) <= $3::bigint then l.checkpoint end
    @details
  from @table l
  where l.work_id collate "C" >= $1::text @bound
    and ($4::bigint = 1 or l.work_id <> $1::text)
  order by l.work_id collate "C" limit $2::bigint
) page on true
)";

// As digest::add.
constexpr std::string_view digests_sql = R"(
select i.ord, d.count, d.sum
from @rows(low text, high text), lateral (
  select count(*),
    sum(x.seed * x.seed % @modulus * x.seed % @modulus * x.state)::bigint
  from (
    select (l.fencing_token % @modulus + @modulus / 3) % @modulus as seed,
      case when l.exit_mode = 'retired' then 4
        when l.exit_mode is not null then 3
        when l.expires_at >= statement_timestamp() then 1 else 2 end as state
    from @table l
    where l.work_id collate "C" > i.low and l.work_id collate "C" <= i.high
    offset 0
  ) x
) d
)";

constexpr std::string_view sweep_sql = R"(
with c as materialized (
  select l.work_id from @table l
  where l.work_id collate "C" > $1::text
    and case when l.updated_at
        < statement_timestamp() - $2::bigint * interval '1 microsecond'
      and (l.exit_mode = 'retired' or ($3::bigint <> 0 and l.exit_mode is null
        and l.expires_at < statement_timestamp()
        and l.work_id collate "C" not like 'leasehold:wish/%'))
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

// The sequence, and whether it is behind $1 or a row. Of a large table this
// reads 4 MiB at random; a row that it misses is noticed when it is claimed.
// The error about a foreign table must name work_id.
constexpr std::string_view sequence_sql = R"(
select quote_literal(s.oid::regclass::text), (greatest($1::bigint, (
    select max(x.fencing_token) from (
      select o.work_id, o.fencing_token from @table o tablesample system (
        100.0 * 4194304 / greatest(4194304, pg_relation_size('@table')))
    ) x where x.fencing_token < @wrong
  )) > coalesce(pg_sequence_last_value(s.oid), 0))::int::bigint
@from_sequence and has_sequence_privilege(q.seqrelid, 'usage')
)";

// Advances the sequence to the highest token, and at least to $1; returns its
// position and the target. It draws numbers, which is safe beside other
// sessions. If the user may, it jumps a wide gap instead, with a margin for
// what others draw meanwhile.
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

/// Replaces "@rows(name type, ...)" by the parameters from $1 on, as arrays or
/// as single values.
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
    rows.append(" as i(").append(names).append("ord)");
    sql.replace(pos, end + 1 - pos, rows);
  }
}

std::string expand(std::string_view sql, const postgres_options& options,
                   bool has_own_columns, const table_format& format,
                   const std::string& sequence, bool is_single) {
  auto has_details = format.has_details;
  std::string result{sql};
  for (auto pos = result.find('{'); pos != std::string::npos;
       pos = result.find('{', pos)) {
    auto end = result.find('}', pos);
    result.erase(end, 1);
    result.erase(pos, has_own_columns ? 1 : end - pos);
  }
  result
    = substitute(result, {{"@locked", is_single ? locked_row : locked_rows},
                          {"@free", is_free},
                          {"@inherit", inherit},
                          {"@first", is_single ? comes_first : "true"},
                          {"@repeated", repeated}});
  result = substitute(expand_history(result, dialect::postgres,
                                     format.has_history, options.history_runs),
                      {{"$why", "i.note"},
                       {"$now", "statement_timestamp()"},
                       {"$number", "i.number"},
                       {"$holder", "i.holder_id"},
                       {"$text", "i.note"}});
  if (!has_own_columns)
    result = substitute(result, {{"l.free_since", last_expiry},
                                 {"l.request_id", "null::bigint"},
                                 {"l.checkpoint_seq", "null::bigint"}});
  fill_rows(result, is_single);
  std::string announced;
  for (auto& name : channels_of(options.table))
    announced += (announced.empty() ? "pg_notify('" : " || pg_notify('") + name
                 + "', l.work_id)::text";
  auto& table = options.table;
  auto by_clock = options.clock_tokens;
  auto draw = by_clock ? "nextval(" + table.quoted_sequence() + "())"
                       : "nextval(@sequence)";
  // Otherwise only the column's default knows the token, and the details of
  // the grant stay invalid.
  auto can_draw = by_clock || !sequence.empty();
  auto* set_token = !can_draw     ? "fencing_token = default"
                    : has_details ? "(fencing_token, grant_token) = (select n, "
                                    "n from (select @next_number as n) drawn)"
                                  : "fencing_token = @next_number";
  auto* is_reached
    = sequence.empty()
        ? "true"
        : "(l.fencing_token <= coalesce(pg_sequence_last_value(@sequence), 0) "
          "or l.fencing_token >= @wrong)";
  result = substitute(
    result,
    {// Advisory locks are per table.
     {"@seed", "hashtext('" + table.plain() + "')::bigint"},
     {"@space", "hashoid('" + table.quoted() + "'::regclass)"},
     {"@bucket", bucket_function},
     {"@transaction_key",
      "hashtextextended(l.work_id, '@table'::regclass::oid::bigint)"},
     {"@token_column", can_draw ? ", fencing_token[[, grant_token]]" : ""},
     {"@token", can_draw ? ", p.number[[, p.number]]" : ""},
     {"@set_token", set_token},
     {"@next_number", "greatest(@draw, l.fencing_token + 1)"},
     {"@draw", can_draw ? draw : "0"},
     {"@inline", std::to_string(max_inline_state)},
     {"@granted", "case when @is_reached then 1 else 3 end"},
     {"@is_reached", is_reached},
     {"@sequence", sequence + "::regclass"},
     {"@from_sequence", from_sequence_of(table)},
     {"@wrong", std::to_string(implausible_token)},
     {"@gap", "1000000"},
     {"@announced", options.notify ? announced : "null"},
     {"@table", table.quoted()}});
  return expand_details(result, has_details);
}

} // namespace

postgres_statements::postgres_statements(const postgres_options& options,
                                         bool has_own_columns,
                                         const table_format& format,
                                         const std::string& sequence) {
  auto make = [&](const std::string& name, std::string_view sql,
                  bool is_single = true) {
    // The session may still have the statements for the other kind of table.
    return prepared_statement{
      name + (has_own_columns ? "" : "_shared")
        + (format.has_history   ? ""
           : format.has_details ? "_2"
                                : "_1"),
      expand(sql, options, has_own_columns, format, sequence, is_single)};
  };
  auto make_both = [&](const std::string& name, std::string_view sql) {
    return batch_statement{make(name + "_many", sql, false), make(name, sql)};
  };
  acquire
    = make_both("lh_acquire", substitute(acquire_sql, {{"@extras", ""},
                                                       {"@extra_values", ""},
                                                       {"@contact", "null"},
                                                       {"@schedule", "null"},
                                                       {"@unchanged", ""}}));
  acquire_with = make_both(
    "lh_acquire_with",
    substitute(acquire_sql,
               {{"@extras", ", contact text, schedule bigint, seen bigint"},
                {"@extra_values", ", i.contact, i.schedule, i.seen"},
                {"@contact", "nullif(p.contact, '')"},
                {"@schedule", "nullif(p.schedule, 0)"},
                {"@unchanged", is_unchanged}}));
  pasts = make_both("lh_pasts", pasts_sql);
  columns = make("lh_columns", columns_sql);
  retake = make_both("lh_retake", retake_sql);
  await_first = make("lh_await_first", await_first_sql);
  held = make_both("lh_held", held_sql);
  locked = make("lh_locked", locked_sql, false);
  read = make_both("lh_read", read_sql);
  checkpoint = make_both("lh_checkpoint", checkpoint_sql);
  renew = make_both("lh_renew", renew_sql);
  renew_alike = make("lh_renew_alike", renew_alike_sql(), false);
  release = make_both("lh_release", release_sql);
  flush = make("lh_flush", flush_sql);
  rewrite = make_both("lh_rewrite", rewrite_sql);
  forget = make_both("lh_forget", forget_sql);
  fence = make_both("lh_fence", fence_sql);
  annotate = make_both("lh_annotate",
                       format.has_history ? annotate_sql : no_annotate_sql);
  auto make_lists = [&](const std::string& name, std::string_view bound) {
    decltype(list_from) result;
    for (std::size_t i = 0; i < result.size(); ++i)
      result[i] = make(
        name + std::to_string(i),
        substitute(
          list_sql,
          {{"@bound", bound},
           {"@details", listed_extras[i]},
           // The server takes a third of its time to write the newest line.
           {"$history", "$past_history, $note_of_line"}}));
    return result;
  };
  list_from = make_lists("lh_list_from", "");
  list_between
    = make_lists("lh_list_between", R"(and l.work_id collate "C" < $5::text)");
  digests = make(
    "lh_digests",
    substitute(digests_sql, {{"@modulus", std::to_string(digest::modulus)}}),
    false);
  sweep = make("lh_sweep", sweep_sql);
  find_sequence = make("lh_find_sequence", sequence_sql);
  catch_up = make("lh_catch_up", catch_up_sql);
}

} // namespace leasehold::internal
