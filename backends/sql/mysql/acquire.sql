-- SPDX-License-Identifier: Apache-2.0
-- Generated from ../templates/mysql/acquire.sql.in; see ../README.md.
--
-- MariaDB and MySQL: acquiring leases. Each block is one packet. Its rows
-- travel as JSON with all text in hex; the examples are for work "job" and
-- holder "ann". Times are microseconds since the Unix epoch.

-- look
-- The first step of an acquire, which takes no lock. A row is [position, work,
-- holder, ttl, request, contact, schedule, version]. `answer` is 0 for held, 1
-- for granted to this same request, 2 for released, and 3 for lapsed. With
-- `skipping`, it is 4 for retired work.
select timestampdiff(microsecond, '1970-01-01', utc_timestamp(6)) as now;
select j.o as ord,
  case when j.q <> 0 and l.request_id = j.q and l.exit_mode is null
      and l.expires_at
        >= timestampdiff(microsecond, '1970-01-01', utc_timestamp(6))
      and l.holder_id = unhex(j.h) then 1
    when l.exit_mode is not null then 2
    when l.expires_at
      < timestampdiff(microsecond, '1970-01-01', utc_timestamp(6)) then 3
    else 0 end as answer,
  l.fencing_token, l.expires_at, l.holder_id, l.prev_exit_mode,
  l.prev_holder_id, l.checkpoint_bytes as state_bytes, null as state,
  timestampdiff(microsecond, '1970-01-01', utc_timestamp(6)) as now,
  case when l.grant_token = l.fencing_token
    then l.prev_exit_reason end as prev_reason
from json_table('[[0,"6a6f62","616e6e",30000000,7,""]]', '$[*]' columns (
  o int path '$[0]', i varchar(1024) character set latin1 path '$[1]',
  h varchar(1024) character set latin1 path '$[2]',
  q bigint path '$[4]')) j
straight_join `leasehold_leases` l force index (primary)
  on l.work_id = unhex(j.i);

-- look skipping
select timestampdiff(microsecond, '1970-01-01', utc_timestamp(6)) as now;
select j.o as ord,
  case when j.q <> 0 and l.request_id = j.q and l.exit_mode is null
      and l.expires_at
        >= timestampdiff(microsecond, '1970-01-01', utc_timestamp(6))
      and l.holder_id = unhex(j.h) then 1
    when (l.exit_mode is not null or l.expires_at
        < timestampdiff(microsecond, '1970-01-01', utc_timestamp(6)))
      and case
        when l.exit_reason = 'unused' and l.exit_token = l.fencing_token
        then l.prev_exit_mode else coalesce(l.exit_mode, 'expired') end = 'retired' then 4
    when l.exit_mode is not null then 2
    when l.expires_at
      < timestampdiff(microsecond, '1970-01-01', utc_timestamp(6)) then 3
    else 0 end as answer,
  l.fencing_token, l.expires_at, l.holder_id, l.prev_exit_mode,
  l.prev_holder_id, l.checkpoint_bytes as state_bytes, null as state,
  timestampdiff(microsecond, '1970-01-01', utc_timestamp(6)) as now,
  case when l.grant_token = l.fencing_token
    then l.prev_exit_reason end as prev_reason
from json_table('[[0,"6a6f62","616e6e",30000000,7,""]]', '$[*]' columns (
  o int path '$[0]', i varchar(1024) character set latin1 path '$[1]',
  h varchar(1024) character set latin1 path '$[2]',
  q bigint path '$[4]')) j
straight_join `leasehold_leases` l force index (primary)
  on l.work_id = unhex(j.i);

-- claim
-- The second step: grants the leases that are free. Missing rows are inserted
-- first, with token 0, so that all rows are locked before the counter is.
-- An `unused` grant is no run.
set @lh_now = timestampdiff(microsecond, '1970-01-01', utc_timestamp(6)),
  @lh_in = '[[0,"6a6f62","616e6e",30000000,7,""]]',
  @lh_out = null, @lh_most = null, @lh_last = null;
start transaction;
insert into `leasehold_leases` (work_id, holder_id, fencing_token, expires_at,
    acquired_at, updated_at)
  select unhex(j.i), '', 0, 0, 0, 0 from json_table(@lh_in, '$[*]' columns (
    i varchar(1024) character set latin1 path '$[1]')) j
  on duplicate key update fencing_token = fencing_token;
select json_arrayagg(json_array(j.o, j.i, j.h, @lh_now + j.t, j.q,
    if(l.fencing_token = 0, 'none', case
      when l.exit_reason = 'unused' and l.exit_token = l.fencing_token
      then l.prev_exit_mode else coalesce(l.exit_mode, 'expired') end),
    if(l.fencing_token = 0, null, hex(case
      when l.exit_reason = 'unused' and l.exit_token = l.fencing_token
      then l.prev_holder_id else l.holder_id end)),
    coalesce(l.checkpoint_bytes, 0), l.expires_at,
    hex(case
      when l.exit_reason = 'unused' and l.exit_token = l.fencing_token
      then case when l.grant_token = l.fencing_token
        then l.prev_exit_reason end
      else case when l.exit_token = l.fencing_token
        then l.exit_reason end end),
    j.c, coalesce(j.s, 0),
    coalesce(case when l.exit_mode in ('finished', 'retired')
        and case when l.exit_token = l.fencing_token
          then l.exit_reason end is null
      then l.acquired_at else l.success_began_at end, 0),
    coalesce(case when l.exit_mode in ('finished', 'retired')
        and case when l.exit_token = l.fencing_token
          then l.exit_reason end is null
      then l.updated_at else l.success_ended_at end, 0),
    if(l.fencing_token <> 0
      and (not coalesce(
          l.exit_reason = 'unused' and l.exit_token = l.fencing_token, false)
        and (l.request_id is not null or coalesce(l.run_note_token, 1) <> 0)),
      hex(concat('\n', coalesce(l.fencing_token, ''),
        '\t', coalesce(l.exit_mode, 'expired'),
        '\t', coalesce(case when l.run_note_token = l.fencing_token
          then l.run_note end, ''),
        '\t', coalesce(case when l.exit_token = l.fencing_token
          then l.exit_reason end, ''),
        '\t', coalesce(l.acquired_at div 1000, ''),
        '\t', coalesce(l.updated_at div 1000, ''),
        '\t', coalesce(case when l.exit_mode is null
          then l.expires_at div 1000 end, ''),
        '\t', coalesce(l.checkpoint_bytes, ''),
        '\t', coalesce(replace(replace(replace(l.holder_id,
          x'02', x'0202'), x'01', x'0201'), '\n', x'01'), ''))), ''),
    if((l.exit_mode is null or (l.exit_mode = 'abandoned'
      and case when l.exit_token = l.fencing_token
        then l.exit_reason end is null)), 1, 0))),
    max(l.fencing_token)
  from json_table(@lh_in, '$[*]' columns (o int path '$[0]',
    i varchar(1024) character set latin1 path '$[1]',
    h varchar(1024) character set latin1 path '$[2]',
    t bigint path '$[3]', q bigint path '$[4]',
    c varchar(1024) character set latin1 path '$[5]',
    s bigint path '$[6]', v bigint path '$[7]')) j
  straight_join `leasehold_leases` l force index (primary)
    on l.work_id = unhex(j.i)
  where (l.exit_mode is not null or l.expires_at < @lh_now)
    and (j.v is null or l.fencing_token = 0
      or j.v = case when l.exit_mode is null then l.fencing_token
        else -l.fencing_token end)
  for update /*!80020 of l */ into @lh_out, @lh_most;
update `leasehold_leases_seq` set last_number =
    case when last_number >= greatest(coalesce(@lh_most, 0), 0)
        then greatest(last_number, @lh_now)
      when @lh_most >= 4611686018427387904 then 9223372036854775807
      else greatest(coalesce(@lh_most, 0), 0, @lh_now) + 1000000 end
    + coalesce(json_length(@lh_out), 0) where id = 1;
select last_number - json_length(@lh_out) into @lh_last
  from `leasehold_leases_seq` where id = 1;
update json_table(@lh_out, '$[*]' columns (n for ordinality,
    i varchar(1024) character set latin1 path '$[1]',
    h varchar(1024) character set latin1 path '$[2]',
    e bigint path '$[3]', q bigint path '$[4]',
    x varchar(16) character set latin1 path '$[5]',
    p varchar(1024) character set latin1 path '$[6]',
    r varchar(128) character set latin1 path '$[9]',
    c varchar(1024) character set latin1 path '$[10]', s bigint path '$[11]',
    b bigint path '$[12]', d bigint path '$[13]',
    u varchar(5120) character set latin1 path '$[14]',
    f int path '$[15]')) g
  straight_join `leasehold_leases` l force index (primary)
    on l.work_id = unhex(g.i)
  set l.holder_id = unhex(g.h), l.fencing_token = @lh_last + g.n,
    l.expires_at = g.e, l.exit_mode = null, l.prev_exit_mode = g.x,
    l.prev_holder_id = unhex(g.p), l.acquired_at = @lh_now,
    l.updated_at = @lh_now, l.request_id = nullif(g.q, 0),
    l.checkpoint_seq = null, l.grant_token = @lh_last + g.n,
    l.grant_ttl = g.e - @lh_now, l.grant_contact = unhex(nullif(g.c, '')),
    l.grant_schedule = coalesce(nullif(g.s, 0), l.grant_schedule),
    l.prev_exit_reason = unhex(g.r),
    l.success_began_at = nullif(g.b, 0), l.success_ended_at = nullif(g.d, 0),
    l.run_note_token = null, l.run_note = null,
    l.past_runs = if(g.u = '', l.past_runs, substring_index(
      concat(coalesce(unhex(g.u), ''), coalesce(l.past_runs, '')), '\n', 10)),
    l.last_failed_run = if(g.u <> '' and g.f, unhex(g.u), l.last_failed_run);
commit;
select g.o as ord, @lh_now as now, @lh_last + g.n as fencing_token,
    g.e as expires_at, g.x as prev_exit_mode, unhex(g.p) as prev_holder_id,
    g.b as state_bytes, if(g.b <= 65536, l.checkpoint, null) as state,
    g.f as free_since, unhex(g.r) as prev_reason,
    g.n = 1 and @lh_last - 1000000
      = greatest(@lh_most, 0, @lh_now) as is_behind
  from json_table(@lh_out, '$[*]' columns (n for ordinality,
    o int path '$[0]', i varchar(1024) character set latin1 path '$[1]',
    e bigint path '$[3]', x varchar(16) character set latin1 path '$[5]',
    p varchar(1024) character set latin1 path '$[6]',
    b bigint path '$[7]', f bigint path '$[8]',
    r varchar(128) character set latin1 path '$[9]')) g
  left join `leasehold_leases` l force index (primary) on l.work_id = unhex(g.i)
    and l.fencing_token = @lh_last + g.n;

-- claim unused skipping
set @lh_now = timestampdiff(microsecond, '1970-01-01', utc_timestamp(6)),
  @lh_in = '[[0,"6a6f62","616e6e",30000000,7,""]]',
  @lh_out = null, @lh_most = null, @lh_last = null;
start transaction;
insert into `leasehold_leases` (work_id, holder_id, fencing_token, expires_at,
    acquired_at, updated_at)
  select unhex(j.i), '', 0, 0, 0, 0 from json_table(@lh_in, '$[*]' columns (
    i varchar(1024) character set latin1 path '$[1]')) j
  on duplicate key update fencing_token = fencing_token;
select json_arrayagg(json_array(j.o, j.i, j.h, @lh_now + j.t, j.q,
    if(l.fencing_token = 0, 'none', case
      when l.exit_reason = 'unused' and l.exit_token = l.fencing_token
      then l.prev_exit_mode else coalesce(l.exit_mode, 'expired') end),
    if(l.fencing_token = 0, null, hex(case
      when l.exit_reason = 'unused' and l.exit_token = l.fencing_token
      then l.prev_holder_id else l.holder_id end)),
    coalesce(l.checkpoint_bytes, 0), l.expires_at,
    hex(case
      when l.exit_reason = 'unused' and l.exit_token = l.fencing_token
      then case when l.grant_token = l.fencing_token
        then l.prev_exit_reason end
      else case when l.exit_token = l.fencing_token
        then l.exit_reason end end),
    j.c, coalesce(j.s, 0),
    coalesce(case when l.exit_mode in ('finished', 'retired')
        and case when l.exit_token = l.fencing_token
          then l.exit_reason end is null
      then l.acquired_at else l.success_began_at end, 0),
    coalesce(case when l.exit_mode in ('finished', 'retired')
        and case when l.exit_token = l.fencing_token
          then l.exit_reason end is null
      then l.updated_at else l.success_ended_at end, 0),
    if(l.fencing_token <> 0
      and (not coalesce(
          l.exit_reason = 'unused' and l.exit_token = l.fencing_token, false)
        and (l.request_id is not null or coalesce(l.run_note_token, 1) <> 0)),
      hex(concat('\n', coalesce(l.fencing_token, ''),
        '\t', coalesce(l.exit_mode, 'expired'),
        '\t', coalesce(case when l.run_note_token = l.fencing_token
          then l.run_note end, ''),
        '\t', coalesce(case when l.exit_token = l.fencing_token
          then l.exit_reason end, ''),
        '\t', coalesce(l.acquired_at div 1000, ''),
        '\t', coalesce(l.updated_at div 1000, ''),
        '\t', coalesce(case when l.exit_mode is null
          then l.expires_at div 1000 end, ''),
        '\t', coalesce(l.checkpoint_bytes, ''),
        '\t', coalesce(replace(replace(replace(l.holder_id,
          x'02', x'0202'), x'01', x'0201'), '\n', x'01'), ''))), ''),
    if((l.exit_mode is null or (l.exit_mode = 'abandoned'
      and case when l.exit_token = l.fencing_token
        then l.exit_reason end is null)), 1, 0))),
    max(l.fencing_token)
  from json_table(@lh_in, '$[*]' columns (o int path '$[0]',
    i varchar(1024) character set latin1 path '$[1]',
    h varchar(1024) character set latin1 path '$[2]',
    t bigint path '$[3]', q bigint path '$[4]',
    c varchar(1024) character set latin1 path '$[5]',
    s bigint path '$[6]', v bigint path '$[7]')) j
  straight_join `leasehold_leases` l force index (primary)
    on l.work_id = unhex(j.i)
  where (l.exit_mode is not null or l.expires_at < @lh_now)
    and case
      when l.exit_reason = 'unused' and l.exit_token = l.fencing_token
      then l.prev_exit_mode else coalesce(l.exit_mode, 'expired') end <> 'retired'
    and (j.v is null or l.fencing_token = 0
      or j.v = case when l.exit_mode is null then l.fencing_token
        else -l.fencing_token end)
  for update /*!80020 of l */ into @lh_out, @lh_most;
update `leasehold_leases_seq` set last_number =
    case when last_number >= greatest(coalesce(@lh_most, 0), 0)
        then greatest(last_number, @lh_now)
      when @lh_most >= 4611686018427387904 then 9223372036854775807
      else greatest(coalesce(@lh_most, 0), 0, @lh_now) + 1000000 end
    + coalesce(json_length(@lh_out), 0) where id = 1;
select last_number - json_length(@lh_out) into @lh_last
  from `leasehold_leases_seq` where id = 1;
update json_table(@lh_out, '$[*]' columns (n for ordinality,
    i varchar(1024) character set latin1 path '$[1]',
    h varchar(1024) character set latin1 path '$[2]',
    e bigint path '$[3]', q bigint path '$[4]',
    x varchar(16) character set latin1 path '$[5]',
    p varchar(1024) character set latin1 path '$[6]',
    r varchar(128) character set latin1 path '$[9]',
    c varchar(1024) character set latin1 path '$[10]', s bigint path '$[11]',
    b bigint path '$[12]', d bigint path '$[13]',
    u varchar(5120) character set latin1 path '$[14]',
    f int path '$[15]')) g
  straight_join `leasehold_leases` l force index (primary)
    on l.work_id = unhex(g.i)
  set l.holder_id = unhex(g.h), l.fencing_token = @lh_last + g.n,
    l.expires_at = g.e, l.exit_mode = null, l.prev_exit_mode = g.x,
    l.prev_holder_id = unhex(g.p), l.acquired_at = @lh_now,
    l.updated_at = @lh_now, l.request_id = nullif(g.q, 0),
    l.checkpoint_seq = null, l.grant_token = @lh_last + g.n,
    l.grant_ttl = g.e - @lh_now, l.grant_contact = unhex(nullif(g.c, '')),
    l.grant_schedule = coalesce(nullif(g.s, 0), l.grant_schedule),
    l.prev_exit_reason = unhex(g.r),
    l.success_began_at = nullif(g.b, 0), l.success_ended_at = nullif(g.d, 0),
    l.exit_token = @lh_last + g.n, l.exit_reason = 'unused',
    l.run_note_token = null, l.run_note = null,
    l.past_runs = if(g.u = '', l.past_runs, substring_index(
      concat(coalesce(unhex(g.u), ''), coalesce(l.past_runs, '')), '\n', 10)),
    l.last_failed_run = if(g.u <> '' and g.f, unhex(g.u), l.last_failed_run);
commit;
select g.o as ord, @lh_now as now, @lh_last + g.n as fencing_token,
    g.e as expires_at, g.x as prev_exit_mode, unhex(g.p) as prev_holder_id,
    g.b as state_bytes, if(g.b <= 65536, l.checkpoint, null) as state,
    g.f as free_since, unhex(g.r) as prev_reason,
    g.n = 1 and @lh_last - 1000000
      = greatest(@lh_most, 0, @lh_now) as is_behind
  from json_table(@lh_out, '$[*]' columns (n for ordinality,
    o int path '$[0]', i varchar(1024) character set latin1 path '$[1]',
    e bigint path '$[3]', x varchar(16) character set latin1 path '$[5]',
    p varchar(1024) character set latin1 path '$[6]',
    b bigint path '$[7]', f bigint path '$[8]',
    r varchar(128) character set latin1 path '$[9]')) g
  left join `leasehold_leases` l force index (primary) on l.work_id = unhex(g.i)
    and l.fencing_token = @lh_last + g.n;

-- past_runs
-- Reads the times that decide whether work is due.
select j.o as ord,
  timestampdiff(microsecond, '1970-01-01', utc_timestamp(6)) as now,
  case when l.exit_mode is null then l.fencing_token
    else -l.fencing_token end as version,
  l.expires_at, l.holder_id,
  case when l.exit_mode in ('finished', 'retired')
      and case when l.exit_token = l.fencing_token
        then l.exit_reason end is null
    then l.acquired_at else l.success_began_at end as success_began_at,
  case when l.exit_mode in ('finished', 'retired')
      and case when l.exit_token = l.fencing_token
        then l.exit_reason end is null
    then l.updated_at else l.success_ended_at end as success_ended_at,
  case
    when case when l.exit_token = l.fencing_token
      then l.exit_reason end = 'handover'
    then l.updated_at else l.acquired_at end as attempted_at,
  l.grant_schedule as schedule,
  case
    when l.exit_reason = 'unused' and l.exit_token = l.fencing_token
    then l.prev_exit_mode else coalesce(l.exit_mode, 'expired') end as exit_mode
from json_table('[[0,"6a6f62"]]', '$[*]' columns (o int path '$[0]',
  i varchar(1024) character set latin1 path '$[1]')) j
left join `leasehold_leases` l force index (primary) on l.work_id = unhex(j.i);

-- open_transactions
-- The rows that an open transaction has passed to TABLE_checkpoint or
-- TABLE_verify. It is overdue if the lease that it would commit has lapsed too.
set @lh_out = null;
set transaction isolation level read uncommitted;
select json_arrayagg(json_array(j.o, j.i, hex(l.last_transaction),
    l.expires_at))
  from json_table('[[0,"6a6f62"]]', '$[*]' columns (o int path '$[0]',
    i varchar(1024) character set latin1 path '$[1]')) j
  straight_join `leasehold_leases` l force index (primary)
    on l.work_id = unhex(j.i)
  where l.last_transaction is not null into @lh_out;
select g.o as ord, unhex(g.t) as connection_id,
    g.e < timestampdiff(microsecond, '1970-01-01', utc_timestamp(6))
    and l.expires_at
      < timestampdiff(microsecond, '1970-01-01', utc_timestamp(6)) as is_overdue,
    l.fencing_token, l.holder_id
  from json_table(@lh_out, '$[*]' columns (o int path '$[0]',
    i varchar(1024) character set latin1 path '$[1]',
    t varchar(96) character set latin1 path '$[2]', e bigint path '$[3]')) g
  straight_join `leasehold_leases` l force index (primary)
    on l.work_id = unhex(g.i)
  where not (l.last_transaction <=> unhex(g.t));

-- is_behind
-- Has a row if the counter is below a token that this process remembers, as
-- after the restore of a backup.
select 1 from `leasehold_leases_seq` where id = 1 and last_number < 1;

-- catch_up
update `leasehold_leases_seq` set last_number = greatest(1,
  timestampdiff(microsecond, '1970-01-01', utc_timestamp(6))) + 1000000
where id = 1 and last_number < 1;
