-- SPDX-License-Identifier: Apache-2.0
-- Generated from ../templates/mysql/change.sql.in; see ../README.md.
--
-- MariaDB and MySQL: changing leases by their tokens. Each block is one packet.
-- A row starts with [position, work, holder, token], with all text in hex.
-- `answer` is 0 for ok, 1 for expired and 2 for ok without a write. A fenced
-- token gets no result row.

-- renew
-- A row ends with the ttl.
set @lh_now = timestampdiff(microsecond, '1970-01-01', utc_timestamp(6)),
  @lh_out = null;
start transaction;
select json_arrayagg(json_array(j.o, j.i,
    if(l.exit_mode is not null or l.expires_at <= @lh_now, 1, 0),
    if(l.exit_mode is not null or l.expires_at <= @lh_now, l.expires_at,
      greatest(l.expires_at, @lh_now + j.t))))
  from json_table('[[0,"6a6f62","616e6e",1,30000000]]', '$[*]' columns (
    o int path '$[0]', i varchar(1024) character set latin1 path '$[1]',
    h varchar(1024) character set latin1 path '$[2]',
    n bigint path '$[3]', t bigint path '$[4]')) j
  straight_join `leasehold_leases` l force index (primary)
    on l.work_id = unhex(j.i)
  where l.holder_id = unhex(j.h) and l.fencing_token = j.n
  for update /*!80020 of l */ into @lh_out;
update json_table(@lh_out, '$[*]' columns (
    i varchar(1024) character set latin1 path '$[1]',
    r int path '$[2]', e bigint path '$[3]')) g
  straight_join `leasehold_leases` l force index (primary)
    on l.work_id = unhex(g.i)
  set l.expires_at = g.e, l.updated_at = @lh_now where g.r = 0;
commit;
select @lh_now as now;
select g.o as ord, g.r as answer, g.e as expires_at
  from json_table(@lh_out, '$[*]' columns (
    o int path '$[0]', r int path '$[2]', e bigint path '$[3]')) g;

-- renew_alike
-- The fast path of `renew`, for one holder and one ttl, and held leases that
-- end no later than the new expiry: one update, twice as fast. If some rows do
-- not match, `renew` handles the whole chunk. MariaDB uses the index for
-- several pairs, but a single one needs its work ID repeated.
set @lh_now = timestampdiff(microsecond, '1970-01-01', utc_timestamp(6)),
  @lh_found = null;
start transaction;
update `leasehold_leases` force index (primary)
  set expires_at = @lh_now + 30000000, updated_at = @lh_now
  where (work_id, fencing_token) in ((x'6a6f62',1))
    and work_id = x'6a6f62'
    and holder_id = x'616e6e' and exit_mode is null
    and expires_at > @lh_now and expires_at <= @lh_now + 30000000;
select row_count() into @lh_found;
commit;
select @lh_now as now, @lh_found as found;

-- checkpoint
-- A row ends with ttl, sequence and state. A single `large` state comes in
-- @lh_state instead. A stale checkpoint extends the lease, but does not replace
-- the state.
set @lh_now = timestampdiff(microsecond, '1970-01-01', utc_timestamp(6)),
  @lh_out = null;
start transaction;
select json_arrayagg(json_array(j.o, j.i,
    if(l.exit_mode is not null, 1, 0),
    if(l.exit_mode is not null, l.expires_at,
      greatest(l.expires_at, @lh_now + j.t)),
    if(j.q = 0 or j.q > coalesce(l.checkpoint_seq, 0), 1, 0),
    greatest(coalesce(l.checkpoint_seq, 0), j.q), j.s))
  from json_table('[[0,"6a6f62","616e6e",1,30000000,1,"3432"]]', '$[*]' columns (
    o int path '$[0]', i varchar(1024) character set latin1 path '$[1]',
    h varchar(1024) character set latin1 path '$[2]',
    n bigint path '$[3]', t bigint path '$[4]', q bigint path '$[5]',
    s varchar(8192) character set latin1 path '$[6]')) j
  straight_join `leasehold_leases` l force index (primary)
    on l.work_id = unhex(j.i)
  where l.holder_id = unhex(j.h) and l.fencing_token = j.n
  for update /*!80020 of l */ into @lh_out;
update json_table(@lh_out, '$[*]' columns (
    i varchar(1024) character set latin1 path '$[1]', r int path '$[2]',
    e bigint path '$[3]', f int path '$[4]')) g
  straight_join `leasehold_leases` l force index (primary)
    on l.work_id = unhex(g.i)
  set l.expires_at = g.e, l.updated_at = @lh_now where g.r = 0 and g.f = 0;
update json_table(@lh_out, '$[*]' columns (
    i varchar(1024) character set latin1 path '$[1]', r int path '$[2]',
    e bigint path '$[3]', f int path '$[4]', q bigint path '$[5]',
    s varchar(8192) character set latin1 path '$[6]')) g
  straight_join `leasehold_leases` l force index (primary)
    on l.work_id = unhex(g.i)
  set l.expires_at = g.e, l.updated_at = @lh_now,
    l.checkpoint = unhex(g.s), l.checkpoint_bytes = octet_length(unhex(g.s)),
    l.checkpoint_seq = g.q where g.r = 0 and g.f = 1;
commit;
select @lh_now as now;
select g.o as ord, g.r as answer, g.e as expires_at
  from json_table(@lh_out, '$[*]' columns (
    o int path '$[0]', r int path '$[2]', e bigint path '$[3]')) g;

-- checkpoint large
set @lh_now = timestampdiff(microsecond, '1970-01-01', utc_timestamp(6)),
  @lh_out = null;
start transaction;
select json_arrayagg(json_array(j.o, j.i,
    if(l.exit_mode is not null, 1, 0),
    if(l.exit_mode is not null, l.expires_at,
      greatest(l.expires_at, @lh_now + j.t)),
    if(j.q = 0 or j.q > coalesce(l.checkpoint_seq, 0), 1, 0),
    greatest(coalesce(l.checkpoint_seq, 0), j.q)))
  from json_table('[[0,"6a6f62","616e6e",1,30000000,1,"3432"]]', '$[*]' columns (
    o int path '$[0]', i varchar(1024) character set latin1 path '$[1]',
    h varchar(1024) character set latin1 path '$[2]',
    n bigint path '$[3]', t bigint path '$[4]', q bigint path '$[5]')) j
  straight_join `leasehold_leases` l force index (primary)
    on l.work_id = unhex(j.i)
  where l.holder_id = unhex(j.h) and l.fencing_token = j.n
  for update /*!80020 of l */ into @lh_out;
update json_table(@lh_out, '$[*]' columns (
    i varchar(1024) character set latin1 path '$[1]', r int path '$[2]',
    e bigint path '$[3]', f int path '$[4]')) g
  straight_join `leasehold_leases` l force index (primary)
    on l.work_id = unhex(g.i)
  set l.expires_at = g.e, l.updated_at = @lh_now where g.r = 0 and g.f = 0;
update json_table(@lh_out, '$[*]' columns (
    i varchar(1024) character set latin1 path '$[1]', r int path '$[2]',
    e bigint path '$[3]', f int path '$[4]', q bigint path '$[5]')) g
  straight_join `leasehold_leases` l force index (primary)
    on l.work_id = unhex(g.i)
  set l.expires_at = g.e, l.updated_at = @lh_now,
    l.checkpoint = @lh_state, l.checkpoint_bytes = octet_length(@lh_state),
    l.checkpoint_seq = g.q where g.r = 0 and g.f = 1;
commit;
select @lh_now as now;
select g.o as ord, g.r as answer, g.e as expires_at
  from json_table(@lh_out, '$[*]' columns (
    o int path '$[0]', r int path '$[2]', e bigint path '$[3]')) g;
set @lh_state = null;

-- release
-- A row ends with exit mode, whether it is a repeat, reason, whether it is a
-- success, and note. With `extended`, whether to clear the state and the
-- standing follow.
set @lh_now = timestampdiff(microsecond, '1970-01-01', utc_timestamp(6)),
  @lh_out = null;
start transaction;
select json_arrayagg(json_array(j.o, j.i,
    case when j.a <> 0 and l.exit_mode = j.m then 2
      when l.exit_mode is not null or l.expires_at <= @lh_now then 1
      else 0 end,
    if(l.exit_mode is not null or l.expires_at <= @lh_now, l.expires_at,
      @lh_now - 1000), j.m, j.y, j.s, j.w))
  from json_table('[[0,"6a6f62","616e6e",1,"finished",0,"",1,""]]',
    '$[*]' columns (o int path '$[0]',
    i varchar(1024) character set latin1 path '$[1]',
    h varchar(1024) character set latin1 path '$[2]',
    n bigint path '$[3]', m varchar(16) character set ascii path '$[4]',
    a int path '$[5]', y varchar(16) character set ascii path '$[6]',
    s int path '$[7]', w varchar(1536) character set latin1 path '$[8]')) j
  straight_join `leasehold_leases` l force index (primary)
    on l.work_id = unhex(j.i)
  where l.holder_id = unhex(j.h) and l.fencing_token = j.n
  for update /*!80020 of l */ into @lh_out;
update json_table(@lh_out, '$[*]' columns (
    i varchar(1024) character set latin1 path '$[1]', r int path '$[2]',
    e bigint path '$[3]', m varchar(16) character set ascii path '$[4]',
    y varchar(16) character set ascii path '$[5]', s int path '$[6]',
    w varchar(1536) character set latin1 path '$[7]')) g
  straight_join `leasehold_leases` l force index (primary)
    on l.work_id = unhex(g.i)
  set l.exit_mode = g.m, l.expires_at = g.e, l.updated_at = @lh_now,
    l.exit_token = l.fencing_token, l.exit_reason = nullif(g.y, ''),
    l.success_began_at = if(g.s, l.acquired_at, l.success_began_at),
    l.success_ended_at = if(g.s, @lh_now, l.success_ended_at),
    l.run_note_token = l.fencing_token, l.run_note = unhex(nullif(g.w, ''))
  where g.r = 0;
commit;
select @lh_now as now;
select g.o as ord, g.r as answer, g.e as expires_at
  from json_table(@lh_out, '$[*]' columns (
    o int path '$[0]', r int path '$[2]', e bigint path '$[3]')) g;

-- release extended
set @lh_now = timestampdiff(microsecond, '1970-01-01', utc_timestamp(6)),
  @lh_out = null;
start transaction;
select json_arrayagg(json_array(j.o, j.i,
    case when j.a <> 0 and l.exit_mode = j.m then 2
      when l.exit_mode is not null or l.expires_at <= @lh_now then 1
      else 0 end,
    if(l.exit_mode is not null or l.expires_at <= @lh_now, l.expires_at,
      @lh_now - 1000), j.m, j.y, j.s, j.w, j.c, j.z))
  from json_table('[[0,"6a6f62","616e6e",1,"finished",0,"",1,""]]',
    '$[*]' columns (o int path '$[0]',
    i varchar(1024) character set latin1 path '$[1]',
    h varchar(1024) character set latin1 path '$[2]',
    n bigint path '$[3]', m varchar(16) character set ascii path '$[4]',
    a int path '$[5]', y varchar(16) character set ascii path '$[6]',
    s int path '$[7]', w varchar(1536) character set latin1 path '$[8]',
    c int path '$[9]', z varchar(4096) character set latin1 path '$[10]')) j
  straight_join `leasehold_leases` l force index (primary)
    on l.work_id = unhex(j.i)
  where l.holder_id = unhex(j.h) and l.fencing_token = j.n
  for update /*!80020 of l */ into @lh_out;
update json_table(@lh_out, '$[*]' columns (
    i varchar(1024) character set latin1 path '$[1]', r int path '$[2]',
    e bigint path '$[3]', m varchar(16) character set ascii path '$[4]',
    y varchar(16) character set ascii path '$[5]', s int path '$[6]',
    w varchar(1536) character set latin1 path '$[7]')) g
  straight_join `leasehold_leases` l force index (primary)
    on l.work_id = unhex(g.i)
  set l.exit_mode = g.m, l.expires_at = g.e, l.updated_at = @lh_now,
    l.exit_token = l.fencing_token, l.exit_reason = nullif(g.y, ''),
    l.success_began_at = if(g.s, l.acquired_at, l.success_began_at),
    l.success_ended_at = if(g.s, @lh_now, l.success_ended_at),
    l.run_note_token = l.fencing_token, l.run_note = unhex(nullif(g.w, ''))
  where g.r = 0;
update json_table(@lh_out, '$[*]' columns (
    i varchar(1024) character set latin1 path '$[1]', r int path '$[2]',
    c int path '$[8]')) g
  straight_join `leasehold_leases` l force index (primary)
    on l.work_id = unhex(g.i)
  set l.checkpoint = null, l.checkpoint_bytes = null
  where g.r = 0 and g.c = 1;
update json_table(@lh_out, '$[*]' columns (
    i varchar(1024) character set latin1 path '$[1]', r int path '$[2]',
    z varchar(4096) character set latin1 path '$[9]')) g
  straight_join `leasehold_leases` l force index (primary)
    on l.work_id = unhex(g.i)
  set l.standing = unhex(g.z) where g.r = 0 and g.z <> '';
commit;
select @lh_now as now;
select g.o as ord, g.r as answer, g.e as expires_at
  from json_table(@lh_out, '$[*]' columns (
    o int path '$[0]', r int path '$[2]', e bigint path '$[3]')) g;

-- rewrite
-- Makes a repeated request wait for replicas too. It changes rows and changes
-- them back, because an update without effect is not replicated. A row ends
-- with whether the lease is released.
set @lh_in = '[[0,"6a6f62","616e6e",1,1]]', @lh_found = null;
start transaction;
update json_table(@lh_in, '$[*]' columns (
    i varchar(1024) character set latin1 path '$[1]',
    h varchar(1024) character set latin1 path '$[2]',
    n bigint path '$[3]', r int path '$[4]')) j
  straight_join `leasehold_leases` l force index (primary)
    on l.work_id = unhex(j.i)
  set l.updated_at = l.updated_at + 1
  where l.holder_id = unhex(j.h) and l.fencing_token = j.n
    and (l.exit_mode is not null) = j.r;
select row_count() into @lh_found;
update json_table(@lh_in, '$[*]' columns (
    i varchar(1024) character set latin1 path '$[1]',
    h varchar(1024) character set latin1 path '$[2]',
    n bigint path '$[3]', r int path '$[4]')) j
  straight_join `leasehold_leases` l force index (primary)
    on l.work_id = unhex(j.i)
  set l.updated_at = l.updated_at - 1
  where l.holder_id = unhex(j.h) and l.fencing_token = j.n
    and (l.exit_mode is not null) = j.r;
commit;
select @lh_found as found;

-- fence
-- A row ends with the time that the lease has left, and the note.
set @lh_now = timestampdiff(microsecond, '1970-01-01', utc_timestamp(6)),
  @lh_out = null, @lh_most = null, @lh_last = null;
start transaction;
select json_arrayagg(json_array(j.o, j.i, if(l.exit_mode is not null, 1, 0),
    if(l.exit_mode is not null, l.expires_at,
      least(l.expires_at, @lh_now + j.t)), j.n,
    if((not coalesce(
        l.exit_reason = 'unused' and l.exit_token = l.fencing_token, false)
      and (l.request_id is not null or coalesce(l.run_note_token, 1) <> 0)),
      hex(concat('\n', coalesce(l.fencing_token, ''),
        '\t', case when l.expires_at < @lh_now then 'expired' else 'broken' end,
        '\t', concat(coalesce(unhex(j.w), ''), '&',
          coalesce(case when l.run_note_token = l.fencing_token
            then l.run_note end, '')),
        '\t', coalesce(case when l.exit_token = l.fencing_token
          then l.exit_reason end, ''),
        '\t', coalesce(l.acquired_at div 1000, ''),
        '\t', coalesce(l.updated_at div 1000, ''),
        '\t', coalesce(case when l.exit_mode is null
          then least(l.expires_at, @lh_now) div 1000 end, ''),
        '\t', coalesce(l.checkpoint_bytes, ''),
        '\t', coalesce(replace(replace(replace(l.holder_id,
          x'02', x'0202'), x'01', x'0201'), '\n', x'01'), ''))), ''))),
    max(l.fencing_token)
  from json_table('[[0,"6a6f62","616e6e",1,-1000,""]]', '$[*]' columns (
    o int path '$[0]', i varchar(1024) character set latin1 path '$[1]',
    h varchar(1024) character set latin1 path '$[2]',
    n bigint path '$[3]', t bigint path '$[4]',
    w varchar(1536) character set latin1 path '$[5]')) j
  straight_join `leasehold_leases` l force index (primary)
    on l.work_id = unhex(j.i)
  where l.holder_id = unhex(j.h) and l.fencing_token = j.n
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
    i varchar(1024) character set latin1 path '$[1]', r int path '$[2]',
    e bigint path '$[3]', t bigint path '$[4]',
    u varchar(5120) character set latin1 path '$[5]')) g
  straight_join `leasehold_leases` l force index (primary)
    on l.work_id = unhex(g.i)
  set l.fencing_token = @lh_last + g.n, l.expires_at = g.e,
    l.updated_at = @lh_now, l.request_id = null, l.checkpoint_seq = null,
    l.grant_token = if(l.grant_token = g.t, @lh_last + g.n, null),
    l.exit_token = if(l.exit_token = g.t, @lh_last + g.n, null),
    l.grant_contact = null, l.run_note_token = 0,
    l.past_runs = if(g.u = '', l.past_runs, substring_index(
      concat(coalesce(unhex(g.u), ''), coalesce(l.past_runs, '')), '\n', 10)),
    l.last_failed_run = if(g.u = '', l.last_failed_run, unhex(g.u))
  where g.r = 0;
commit;
select @lh_now as now;
select g.o as ord, g.r as answer, g.e as expires_at
  from json_table(@lh_out, '$[*]' columns (
    o int path '$[0]', r int path '$[2]', e bigint path '$[3]')) g;

-- forget
-- Answers 3, and keeps the row, if the counter is behind its token: otherwise
-- smaller tokens would follow.
set @lh_now = timestampdiff(microsecond, '1970-01-01', utc_timestamp(6)),
  @lh_out = null;
start transaction;
select json_arrayagg(json_array(j.o, j.i,
    if(l.fencing_token < 4611686018427387904 and l.fencing_token
      > (select c.last_number from `leasehold_leases_seq` c where c.id = 1),
      3, 0),
    l.expires_at))
  from json_table('[[0,"6a6f62","616e6e",1]]', '$[*]' columns (
    o int path '$[0]', i varchar(1024) character set latin1 path '$[1]',
    h varchar(1024) character set latin1 path '$[2]',
    n bigint path '$[3]')) j
  straight_join `leasehold_leases` l force index (primary)
    on l.work_id = unhex(j.i)
  where l.holder_id = unhex(j.h) and l.fencing_token = j.n
  for update /*!80020 of l */ into @lh_out;
delete l from json_table(@lh_out, '$[*]' columns (
    i varchar(1024) character set latin1 path '$[1]', r int path '$[2]')) g
  straight_join `leasehold_leases` l force index (primary)
    on l.work_id = unhex(g.i)
  where g.r = 0;
commit;
select @lh_now as now;
select g.o as ord, g.r as answer, g.e as expires_at
  from json_table(@lh_out, '$[*]' columns (
    o int path '$[0]', r int path '$[2]', e bigint path '$[3]')) g;

-- sweep
-- Finds candidates without locks, locks those not in use, and rechecks them.
set @lh_now = timestampdiff(microsecond, '1970-01-01', utc_timestamp(6)),
  @lh_in = null, @lh_out = null, @lh_most = null;
select json_arrayagg(json_array(hex(c.work_id))) into @lh_in from (
  select work_id from `leasehold_leases` l
  where work_id > unhex('')
    and l.updated_at < @lh_now - 2592000000000
    and (l.exit_mode is not null or l.expires_at < @lh_now)
    and (l.exit_mode = 'retired' or case
      case
        when l.exit_reason = 'unused' and l.exit_token = l.fencing_token
        then l.prev_exit_mode else coalesce(l.exit_mode, 'expired') end
      when 'retired' then true
      when 'expired' then 0 <> 0 and l.work_id not like 'leasehold:wish/%'
        and l.work_id not like 'leasehold.entity/%'
      when 'none' then l.exit_mode is null
        and 0 <> 0 and l.work_id not like 'leasehold:wish/%'
          and l.work_id not like 'leasehold.entity/%' end)
  order by work_id limit 500) c;
start transaction;
select json_arrayagg(json_array(j.i)),
    max(if(l.fencing_token < 4611686018427387904, l.fencing_token, 0))
  from json_table(@lh_in, '$[*]' columns (
    i varchar(1024) character set latin1 path '$[0]')) j
  straight_join `leasehold_leases` l force index (primary)
    on l.work_id = unhex(j.i)
  where l.updated_at < @lh_now - 2592000000000
  and (l.exit_mode is not null or l.expires_at < @lh_now)
  and (l.exit_mode = 'retired' or case
    case
      when l.exit_reason = 'unused' and l.exit_token = l.fencing_token
      then l.prev_exit_mode else coalesce(l.exit_mode, 'expired') end
    when 'retired' then true
    when 'expired' then 0 <> 0 and l.work_id not like 'leasehold:wish/%'
      and l.work_id not like 'leasehold.entity/%'
    when 'none' then l.exit_mode is null
      and 0 <> 0 and l.work_id not like 'leasehold:wish/%'
        and l.work_id not like 'leasehold.entity/%' end)
  for update /*!80020 of l */ skip locked into @lh_out, @lh_most;
update `leasehold_leases_seq` set last_number = greatest(@lh_most, @lh_now) + 1000000
  where id = 1 and last_number < @lh_most;
set @lh_last = row_count();
delete l from json_table(@lh_out, '$[*]' columns (
    i varchar(1024) character set latin1 path '$[0]')) g
  straight_join `leasehold_leases` l force index (primary)
    on l.work_id = unhex(g.i);
commit;
select coalesce(json_length(@lh_in), 0) as found,
    coalesce(json_length(@lh_out), 0) as deleted, max(unhex(j.i)) as work_id,
    @lh_last as is_behind
  from json_table(@lh_in, '$[*]' columns (
    i varchar(1024) character set latin1 path '$[0]')) j;
