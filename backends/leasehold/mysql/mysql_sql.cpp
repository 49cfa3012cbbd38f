// SPDX-License-Identifier: Apache-2.0
//
// The SQL of the lease store. It follows the rules in README.md.
// `expand_details` and `expand_history` explain the marks other than <names>.
#include "leasehold/mysql/mysql_sql.hpp"

#include "leasehold/sql/history_sql.hpp"

#include <algorithm>
#include <string_view>

namespace leasehold::internal {

namespace {

constexpr std::string_view now_sql
  = "timestampdiff(microsecond, '1970-01-01', utc_timestamp(6))";

// For each row its holder, and whether the lease is lapsed (3), released (2),
// granted to this same request before (1), or held (0). Takes no lock.
constexpr std::string_view look_sql = R"(
select <now>;
select j.o, case when j.q <> 0 and l.request_id = j.q and l.exit_mode is null
      and l.expires_at >= <now> and l.holder_id = unhex(j.h) then 1
    when l.exit_mode is not null then 2 when l.expires_at < <now> then 3
    else 0 end,
  l.fencing_token, l.expires_at, l.holder_id, l.prev_exit_mode,
  l.prev_holder_id, l.checkpoint_bytes, <now>, %prior_reason
from json_table('<rows>', '$[*]' columns (o int path '$[0]',
  i varchar(1024) character set latin1 path '$[1]',
  h varchar(1024) character set latin1 path '$[2]',
  q bigint path '$[4]')) j
straight_join <table> l force index (primary) on l.work_id = unhex(j.i);
)";

// For batch_store::decide_due.
constexpr std::string_view pasts_sql = R"(
select j.o, <now>, %version, l.expires_at, l.holder_id, %began, %ended,
  %attempted, %schedule, l.exit_mode
from json_table('<rows>', '$[*]' columns (o int path '$[0]',
  i varchar(1024) character set latin1 path '$[1]')) j
left join <table> l force index (primary) on l.work_id = unhex(j.i);
)";

// The rows that an open transaction has passed to TABLE_checkpoint or
// TABLE_verify, with its connection, and whether the lease that it would commit
// has lapsed as well.
constexpr std::string_view transactions_sql = R"(
set @lh_out = null;
set transaction isolation level read uncommitted;
select json_arrayagg(json_array(j.o, j.i, hex(l.last_transaction),
    l.expires_at))
  from json_table('<rows>', '$[*]' columns (o int path '$[0]',
    i varchar(1024) character set latin1 path '$[1]')) j
  straight_join <table> l force index (primary) on l.work_id = unhex(j.i)
  where l.last_transaction is not null into @lh_out;
select g.o, unhex(g.t), g.e < <now> and l.expires_at < <now>, l.fencing_token,
    l.holder_id
  from json_table(@lh_out, '$[*]' columns (o int path '$[0]',
    i varchar(1024) character set latin1 path '$[1]',
    t varchar(96) character set latin1 path '$[2]', e bigint path '$[3]')) g
  straight_join <table> l force index (primary) on l.work_id = unhex(g.i)
  where not (l.last_transaction <=> unhex(g.t));
)";

// Missing rows are inserted first, with token 0, so that all rows are locked
// before the counter is.
constexpr std::string_view claim_sql = R"(
set @lh_now = <now>, @lh_in = '<rows>', @lh_out = null, @lh_most = null,
  @lh_last = null;
start transaction;
insert into <table> (work_id, holder_id, fencing_token, expires_at,
    acquired_at, updated_at)
  select unhex(j.i), '', 0, 0, 0, 0 from json_table(@lh_in, '$[*]' columns (
    i varchar(1024) character set latin1 path '$[1]')) j
  on duplicate key update fencing_token = fencing_token;
select json_arrayagg(json_array(j.o, j.i, j.h, @lh_now + j.t, j.q,
    if(l.fencing_token = 0, 'none', %next_exit),
    if(l.fencing_token = 0, null, hex(%next_holder)),
    coalesce(l.checkpoint_bytes, 0), l.expires_at[[,
    hex(%next_reason), j.c, coalesce(j.s, 0), coalesce(%began, 0),
    coalesce(%ended, 0)]][|[+,
    if(l.fencing_token <> 0 and $is_new, hex($line), ''),
    if($has_failed, 1, 0)+]|])), max(l.fencing_token)
  from json_table(@lh_in, '$[*]' columns (o int path '$[0]',
    i varchar(1024) character set latin1 path '$[1]',
    h varchar(1024) character set latin1 path '$[2]',
    t bigint path '$[3]', q bigint path '$[4]',
    c varchar(1024) character set latin1 path '$[5]',
    s bigint path '$[6]', v bigint path '$[7]')) j
  straight_join <table> l force index (primary) on l.work_id = unhex(j.i)
  where (l.exit_mode is not null or l.expires_at < @lh_now)
    and (j.v is null or l.fencing_token = 0 or j.v = %version)
  for update<of> into @lh_out, @lh_most;
update <counter> set last_number = <most>
    + coalesce(json_length(@lh_out), 0) where id = 1;
select last_number - json_length(@lh_out) into @lh_last
  from <counter> where id = 1;
update json_table(@lh_out, '$[*]' columns (n for ordinality,
    i varchar(1024) character set latin1 path '$[1]',
    h varchar(1024) character set latin1 path '$[2]',
    e bigint path '$[3]', q bigint path '$[4]',
    x varchar(16) character set latin1 path '$[5]',
    p varchar(1024) character set latin1 path '$[6]'[[,
    r varchar(128) character set latin1 path '$[9]',
    c varchar(1024) character set latin1 path '$[10]', s bigint path '$[11]',
    b bigint path '$[12]', d bigint path '$[13]']][|[+,
    u varchar(5120) character set latin1 path '$[14]',
    f int path '$[15]'+]|])) g
  straight_join <table> l force index (primary) on l.work_id = unhex(g.i)
  set l.holder_id = unhex(g.h), l.fencing_token = @lh_last + g.n,
    l.expires_at = g.e, l.exit_mode = null, l.prev_exit_mode = g.x,
    l.prev_holder_id = unhex(g.p), l.acquired_at = @lh_now,
    l.updated_at = @lh_now, l.request_id = nullif(g.q, 0),
    l.checkpoint_seq = null[[, l.grant_token = @lh_last + g.n,
    l.grant_ttl = g.e - @lh_now, l.grant_contact = unhex(nullif(g.c, '')),
    l.grant_schedule = coalesce(nullif(g.s, 0), l.grant_schedule),
    l.prev_exit_reason = unhex(g.r),
    l.success_began_at = nullif(g.b, 0), l.success_ended_at = nullif(g.d, 0)]][|,
    l.run_note_token = null, l.run_note = null[+,
    l.past_runs = if(g.u = '', l.past_runs, $push_given),
    l.last_failed_run = if(g.u <> '' and g.f, unhex(g.u), l.last_failed_run)+]|];
commit;
select g.o, @lh_now, @lh_last + g.n, g.e, g.x, unhex(g.p), g.b,
    if(g.b <= <inline>, l.checkpoint, null), g.f, unhex(g.r)
  from json_table(@lh_out, '$[*]' columns (n for ordinality,
    o int path '$[0]', i varchar(1024) character set latin1 path '$[1]',
    e bigint path '$[3]', x varchar(16) character set latin1 path '$[5]',
    p varchar(1024) character set latin1 path '$[6]',
    b bigint path '$[7]', f bigint path '$[8]',
    r varchar(128) character set latin1 path '$[9]')) g
  left join <table> l force index (primary) on l.work_id = unhex(g.i)
    and l.fencing_token = @lh_last + g.n;
)";

// After a lock timeout: which rows of the batch are locked.
constexpr std::string_view locked_sql = R"(
set @lh_in = '<rows>', @lh_out = null;
start transaction;
select json_arrayagg(j.o) from json_table(@lh_in, '$[*]' columns (
    o int path '$[0]',
    i varchar(1024) character set latin1 path '$[1]')) j
  straight_join <table> l force index (primary) on l.work_id = unhex(j.i)
  for update<of> skip locked into @lh_out;
rollback;
select j.o from json_table(@lh_in, '$[*]' columns (o int path '$[0]',
    i varchar(1024) character set latin1 path '$[1]')) j
  straight_join <table> l force index (primary) on l.work_id = unhex(j.i)
  where j.o not in (select f.o from json_table(coalesce(@lh_out, '[]'), '$[*]'
    columns (o int path '$')) f);
)";

constexpr std::string_view read_sql = R"(
select <now>, @@read_only;
select j.o, l.expires_at, l.prev_exit_mode, l.prev_holder_id,
  l.checkpoint_bytes, if(l.checkpoint_bytes <= <inline>, l.checkpoint, null),
  %prior_reason
from json_table('<rows>', '$[*]' columns (o int path '$[0]',
  i varchar(1024) character set latin1 path '$[1]',
  h varchar(1024) character set latin1 path '$[2]',
  n bigint path '$[3]')) j
straight_join <table> l force index (primary) on l.work_id = unhex(j.i)
where l.holder_id = unhex(j.h) and l.fencing_token = j.n;
)";

// The packets below answer 0 for ok, 1 for expired, 2 for ok without a write,
// and no row for fenced.

constexpr std::string_view renew_sql = R"(
set @lh_now = <now>, @lh_out = null;
start transaction;
select json_arrayagg(json_array(j.o, j.i,
    if(l.exit_mode is not null or l.expires_at <= @lh_now, 1, 0),
    if(l.exit_mode is not null or l.expires_at <= @lh_now, l.expires_at,
      greatest(l.expires_at, @lh_now + j.t))))
  from json_table('<rows>', '$[*]' columns (o int path '$[0]',
    i varchar(1024) character set latin1 path '$[1]',
    h varchar(1024) character set latin1 path '$[2]',
    n bigint path '$[3]', t bigint path '$[4]')) j
  straight_join <table> l force index (primary) on l.work_id = unhex(j.i)
  where l.holder_id = unhex(j.h) and l.fencing_token = j.n
  for update<of> into @lh_out;
update json_table(@lh_out, '$[*]' columns (
    i varchar(1024) character set latin1 path '$[1]',
    r int path '$[2]', e bigint path '$[3]')) g
  straight_join <table> l force index (primary) on l.work_id = unhex(g.i)
  set l.expires_at = g.e, l.updated_at = @lh_now where g.r = 0;
commit;
<answer>
)";

// The fast path for renewals with one holder and one ttl, of held leases that
// end no later than the new expiry: one update, twice as fast. Returns how many
// rows matched; if some did not, renew_sql handles the whole chunk.
constexpr std::string_view renew_alike_sql = R"(
set @lh_now = <now>, @lh_found = null;
start transaction;
update <table> force index (primary)
  set expires_at = @lh_now + <ttl>, updated_at = @lh_now
  where <tokens> and holder_id = x'<holder>'
    and exit_mode is null and expires_at > @lh_now
    and expires_at <= @lh_now + <ttl>;
select row_count() into @lh_found;
commit;
select @lh_now, @lh_found;
)";

// A single large state comes in @lh_state instead of the JSON. A stale
// checkpoint extends the lease, but does not replace the state.
constexpr std::string_view checkpoint_sql = R"(
set @lh_now = <now>, @lh_out = null;
start transaction;
select json_arrayagg(json_array(j.o, j.i,
    if(l.exit_mode is not null, 1, 0),
    if(l.exit_mode is not null, l.expires_at,
      greatest(l.expires_at, @lh_now + j.t)),
    if(j.q = 0 or j.q > coalesce(l.checkpoint_seq, 0), 1, 0),
    greatest(coalesce(l.checkpoint_seq, 0), j.q)<carried>))
  from json_table('<rows>', '$[*]' columns (o int path '$[0]',
    i varchar(1024) character set latin1 path '$[1]',
    h varchar(1024) character set latin1 path '$[2]',
    n bigint path '$[3]', t bigint path '$[4]', q bigint path '$[5]'<column>)) j
  straight_join <table> l force index (primary) on l.work_id = unhex(j.i)
  where l.holder_id = unhex(j.h) and l.fencing_token = j.n
  for update<of> into @lh_out;
update json_table(@lh_out, '$[*]' columns (
    i varchar(1024) character set latin1 path '$[1]', r int path '$[2]',
    e bigint path '$[3]', f int path '$[4]')) g
  straight_join <table> l force index (primary) on l.work_id = unhex(g.i)
  set l.expires_at = g.e, l.updated_at = @lh_now where g.r = 0 and g.f = 0;
update json_table(@lh_out, '$[*]' columns (
    i varchar(1024) character set latin1 path '$[1]', r int path '$[2]',
    e bigint path '$[3]', f int path '$[4]', q bigint path '$[5]'<column>)) g
  straight_join <table> l force index (primary) on l.work_id = unhex(g.i)
  set l.expires_at = g.e, l.updated_at = @lh_now,
    l.checkpoint = <state>, l.checkpoint_bytes = octet_length(<state>),
    l.checkpoint_seq = g.q where g.r = 0 and g.f = 1;
commit;
<answer>
)";

constexpr std::string_view release_sql = R"(
set @lh_now = <now>, @lh_out = null;
start transaction;
select json_arrayagg(json_array(j.o, j.i,
    case when j.a <> 0 and l.exit_mode = j.m then 2
      when l.exit_mode is not null or l.expires_at <= @lh_now then 1
      else 0 end,
    if(l.exit_mode is not null or l.expires_at <= @lh_now, l.expires_at,
      @lh_now - 1000), j.m, j.y, j.s, j.w))
  from json_table('<rows>', '$[*]' columns (o int path '$[0]',
    i varchar(1024) character set latin1 path '$[1]',
    h varchar(1024) character set latin1 path '$[2]',
    n bigint path '$[3]', m varchar(16) character set ascii path '$[4]',
    a int path '$[5]', y varchar(16) character set ascii path '$[6]',
    s int path '$[7]', w varchar(1536) character set latin1 path '$[8]')) j
  straight_join <table> l force index (primary) on l.work_id = unhex(j.i)
  where l.holder_id = unhex(j.h) and l.fencing_token = j.n
  for update<of> into @lh_out;
update json_table(@lh_out, '$[*]' columns (
    i varchar(1024) character set latin1 path '$[1]', r int path '$[2]',
    e bigint path '$[3]', m varchar(16) character set ascii path '$[4]',
    y varchar(16) character set ascii path '$[5]', s int path '$[6]',
    w varchar(1536) character set latin1 path '$[7]')) g
  straight_join <table> l force index (primary) on l.work_id = unhex(g.i)
  set l.exit_mode = g.m, l.expires_at = g.e, l.updated_at = @lh_now[[,
    l.exit_token = l.fencing_token, l.exit_reason = nullif(g.y, ''),
    l.success_began_at = if(g.s, l.acquired_at, l.success_began_at),
    l.success_ended_at = if(g.s, @lh_now, l.success_ended_at)]][|,
    l.run_note_token = l.fencing_token, l.run_note = unhex(nullif(g.w, ''))|]
  where g.r = 0;
commit;
<answer>
)";

// There and back: an update that changes nothing is not replicated.
constexpr std::string_view rewrite_sql = R"(
set @lh_in = '<rows>', @lh_found = null;
start transaction;
<shift> + 1 <matching>;
select row_count() into @lh_found;
<shift> - 1 <matching>;
commit;
select @lh_found;
)";
constexpr std::string_view shift_sql
  = R"(update json_table(@lh_in, '$[*]' columns (
    i varchar(1024) character set latin1 path '$[1]',
    h varchar(1024) character set latin1 path '$[2]',
    n bigint path '$[3]', r int path '$[4]')) j
  straight_join <table> l force index (primary) on l.work_id = unhex(j.i)
  set l.updated_at = l.updated_at)";
constexpr std::string_view matching_sql
  = "where l.holder_id = unhex(j.h) and l.fencing_token = j.n"
    " and (l.exit_mode is not null) = j.r";

// Answers 3, and keeps the row, if the counter is behind its token: otherwise
// smaller tokens would follow.
constexpr std::string_view forget_sql = R"(
set @lh_now = <now>, @lh_out = null;
start transaction;
select json_arrayagg(json_array(j.o, j.i,
    if(l.fencing_token < 4611686018427387904 and l.fencing_token
        > (select c.last_number from <counter> c where c.id = 1), 3, 0),
    l.expires_at))
  from json_table('<rows>', '$[*]' columns (o int path '$[0]',
    i varchar(1024) character set latin1 path '$[1]',
    h varchar(1024) character set latin1 path '$[2]',
    n bigint path '$[3]')) j
  straight_join <table> l force index (primary) on l.work_id = unhex(j.i)
  where l.holder_id = unhex(j.h) and l.fencing_token = j.n
  for update<of> into @lh_out;
delete l from json_table(@lh_out, '$[*]' columns (
    i varchar(1024) character set latin1 path '$[1]', r int path '$[2]')) g
  straight_join <table> l force index (primary) on l.work_id = unhex(g.i)
  where g.r = 0;
commit;
<answer>
)";

constexpr std::string_view catch_up_sql
  = "update <counter> set last_number = greatest(last_number, <number>)"
    " where id = 1";

// A process remembers its tokens across the restore of a backup.
constexpr std::string_view behind_sql
  = "select 1 from <counter> where id = 1 and last_number < <number>";

constexpr std::string_view fence_sql = R"(
set @lh_now = <now>, @lh_out = null, @lh_most = null, @lh_last = null;
start transaction;
select json_arrayagg(json_array(j.o, j.i, if(l.exit_mode is not null, 1, 0),
    if(l.exit_mode is not null, l.expires_at,
      least(l.expires_at, @lh_now + j.t)), j.n[|[+,
    if($is_new, hex($broken_line), '')+]|])), max(l.fencing_token)
  from json_table('<rows>', '$[*]' columns (o int path '$[0]',
    i varchar(1024) character set latin1 path '$[1]',
    h varchar(1024) character set latin1 path '$[2]',
    n bigint path '$[3]', t bigint path '$[4]',
    w varchar(1536) character set latin1 path '$[5]')) j
  straight_join <table> l force index (primary) on l.work_id = unhex(j.i)
  where l.holder_id = unhex(j.h) and l.fencing_token = j.n
  for update<of> into @lh_out, @lh_most;
update <counter> set last_number = <most>
    + coalesce(json_length(@lh_out), 0) where id = 1;
select last_number - json_length(@lh_out) into @lh_last
  from <counter> where id = 1;
update json_table(@lh_out, '$[*]' columns (n for ordinality,
    i varchar(1024) character set latin1 path '$[1]', r int path '$[2]',
    e bigint path '$[3]', t bigint path '$[4]',
    u varchar(5120) character set latin1 path '$[5]')) g
  straight_join <table> l force index (primary) on l.work_id = unhex(g.i)
  set l.fencing_token = @lh_last + g.n, l.expires_at = g.e,
    l.updated_at = @lh_now, l.request_id = null, l.checkpoint_seq = null[[,
    l.grant_token = if(l.grant_token = g.t, @lh_last + g.n, null),
    l.grant_contact = null]][|[+, l.run_note_token = 0,
    l.past_runs = if(g.u = '', l.past_runs, $push_given),
    l.last_failed_run = if(g.u = '', l.last_failed_run, unhex(g.u))+]|]
  where g.r = 0;
commit;
<answer>
)";

constexpr std::string_view annotate_sql = R"(
start transaction;[|
update json_table('<rows>', '$[*]' columns (
    i varchar(1024) character set latin1 path '$[1]',
    h varchar(1024) character set latin1 path '$[2]', n bigint path '$[3]',
    w varchar(1536) character set latin1 path '$[4]')) j
  straight_join <table> l force index (primary) on l.work_id = unhex(j.i)
  set $add_note where $takes_note;|]
commit;
select 1;
)";

// MySQL refuses to lock the rows of a json_table. MariaDB reads a comment here.
constexpr std::string_view of_sql = " /*!80020 of l */";

// The highest token so far, including those that this process has seen. The
// counter must not follow an `implausible_token`, so that causes an overflow.
constexpr std::string_view most_sql = R"(
    if(@lh_most > last_number and @lh_most >= 4611686018427387904,
      9223372036854775807,
      greatest(last_number, coalesce(@lh_most, 0), <given><clock>)))";

// Runs after the commit, when no lock is held.
constexpr std::string_view answer_sql = R"(select @lh_now;
select g.o, g.r, g.e from json_table(@lh_out, '$[*]' columns (
  o int path '$[0]', r int path '$[2]', e bigint path '$[3]')) g;)";

constexpr std::string_view list_sql = R"(
select <now>, @@read_only;
select work_id, holder_id, fencing_token, expires_at, acquired_at, updated_at,
  exit_mode, prev_exit_mode, prev_holder_id, checkpoint_bytes, <state><details>
from <table> l force index (primary)
where work_id <compare> unhex('<start>') and work_id < unhex('<prefix>ffff')
order by work_id limit <limit>;
)";

// Finds candidates without locks, locks those not in use, and rechecks them.
constexpr std::string_view sweep_sql = R"(
set @lh_now = <now>, @lh_in = null, @lh_out = null, @lh_most = null;
select json_arrayagg(json_array(hex(c.work_id))) into @lh_in from (
  select work_id from <table>
  where work_id > unhex('<start>') and updated_at < @lh_now - <retention>
    and (exit_mode = 'retired' or (<expired> <> 0 and exit_mode is null
      and expires_at < @lh_now and work_id not like 'leasehold:wish/%'))
  order by work_id limit <limit>) c;
start transaction;
select json_arrayagg(json_array(j.i)),
    max(if(l.fencing_token < 4611686018427387904, l.fencing_token, 0))
  from json_table(@lh_in, '$[*]' columns (
    i varchar(1024) character set latin1 path '$[0]')) j
  straight_join <table> l force index (primary) on l.work_id = unhex(j.i)
  where l.updated_at < @lh_now - <retention>
    and (l.exit_mode = 'retired' or (<expired> <> 0 and l.exit_mode is null
      and l.expires_at < @lh_now))
  for update<of> skip locked into @lh_out, @lh_most;
update <counter> set last_number = @lh_most
  where id = 1 and last_number < @lh_most;
delete l from json_table(@lh_out, '$[*]' columns (
    i varchar(1024) character set latin1 path '$[0]')) g
  straight_join <table> l force index (primary) on l.work_id = unhex(g.i);
commit;
select coalesce(json_length(@lh_in), 0), coalesce(json_length(@lh_out), 0),
  max(unhex(j.i)) from json_table(@lh_in, '$[*]' columns (
    i varchar(1024) character set latin1 path '$[0]')) j;
)";

mysql_packet make_packet(std::string_view sql, const mysql_options& options) {
  mysql_packet result;
  auto& text = result.text;
  text
    = substitute(sql.substr(sql.find_first_not_of('\n')),
                 {{"<answer>", answer_sql},
                  {"<most>", most_sql},
                  {"<clock>", options.clock_tokens ? ", @lh_now" : ""},
                  {"<of>", of_sql},
                  {"<now>", now_sql},
                  {"<table>", options.table.quoted(mysql_quote)},
                  {"<counter>", options.table.quoted_sequence(mysql_quote)}});
  while (text.back() == '\n' || text.back() == ';')
    text.pop_back();
  if (auto pos = text.find("\ncommit;"); pos != std::string::npos)
    result.commit = static_cast<std::size_t>(
      std::count(text.begin(), text.begin() + static_cast<long>(pos), ';'));
  return result;
}

} // namespace

mysql_packets::mysql_packets(const mysql_options& options,
                             const table_format& format) {
  auto make = [&](std::string_view sql, substitutions values = {}) {
    auto text
      = substitute(expand_history(substitute(sql, values), dialect::mysql,
                                  format.has_history, options.history_runs),
                   {{"$why", "unhex(j.w)"},
                    {"$now", "@lh_now"},
                    {"$number", "j.n"},
                    {"$holder", "unhex(j.h)"},
                    {"$text", "unhex(j.w)"}});
    return make_packet(expand_details(text, format.has_details), options);
  };
  auto make_probe = [&](const std::vector<expected_column>& wanted) {
    std::string columns;
    for (auto& column : wanted)
      columns.append(", ").append(column.name);
    return make("select 1" + columns + " from <table> limit 0");
  };
  look = make(look_sql);
  claim = make(claim_sql, {{"<inline>", std::to_string(max_inline_state)}});
  locked = make(locked_sql);
  read = make(read_sql);
  checkpoint
    = make(checkpoint_sql,
           {{"<carried>", ", j.s"},
            {"<column>", ", s varchar(8192) character set latin1 path '$[6]'"},
            {"<state>", "unhex(g.s)"}});
  large_checkpoint
    = make(checkpoint_sql,
           {{"<carried>", ""}, {"<column>", ""}, {"<state>", "@lh_state"}});
  large_checkpoint.text += ";\nset @lh_state = null"; // frees its memory
  renew = make(renew_sql);
  renew_alike = make(renew_alike_sql);
  release = make(release_sql);
  rewrite
    = make(rewrite_sql, {{"<shift>", shift_sql}, {"<matching>", matching_sql}});
  forget = make(forget_sql);
  behind = make(behind_sql);
  catch_up = make(catch_up_sql);
  fence = make(fence_sql);
  annotate = make(annotate_sql);
  for (std::size_t i = 0; i < list.size(); ++i)
    list[i] = make(list_sql, {{"<details>", listed_extras[i]}});
  pasts = make(pasts_sql);
  transactions = make(transactions_sql);
  probe_details = make_probe(detail_columns(dialect::mysql));
  probe_history = make_probe(history_columns(dialect::mysql));
  sweep = make(sweep_sql);
}

} // namespace leasehold::internal
