-- SPDX-License-Identifier: Apache-2.0
-- Generated from ../templates/mysql/read.sql.in; see ../README.md.
--
-- MariaDB and MySQL: reading leases. Each block is one packet, with all text in
-- hex.

-- read
-- A row is [position, work, holder, token].
select timestampdiff(microsecond, '1970-01-01', utc_timestamp(6)) as now,
  @@read_only as is_replica;
select j.o as ord, l.expires_at, l.prev_exit_mode, l.prev_holder_id,
  l.checkpoint_bytes as state_bytes,
  if(l.checkpoint_bytes <= 65536, l.checkpoint, null) as state,
  case when l.grant_token = l.fencing_token
    then l.prev_exit_reason end as prev_reason
from json_table('[[0,"6a6f62","616e6e",1]]', '$[*]' columns (
  o int path '$[0]', i varchar(1024) character set latin1 path '$[1]',
  h varchar(1024) character set latin1 path '$[2]',
  n bigint path '$[3]')) j
straight_join `leasehold_leases` l force index (primary)
  on l.work_id = unhex(j.i)
where l.holder_id = unhex(j.h) and l.fencing_token = j.n;

-- locked
-- After a lock timeout: the rows of the batch that are locked.
set @lh_in = '[[0,"6a6f62"]]', @lh_out = null;
start transaction;
select json_arrayagg(j.o) from json_table(@lh_in, '$[*]' columns (
    o int path '$[0]',
    i varchar(1024) character set latin1 path '$[1]')) j
  straight_join `leasehold_leases` l force index (primary)
    on l.work_id = unhex(j.i)
  for update /*!80020 of l */ skip locked into @lh_out;
rollback;
select j.o as ord from json_table(@lh_in, '$[*]' columns (o int path '$[0]',
    i varchar(1024) character set latin1 path '$[1]')) j
  straight_join `leasehold_leases` l force index (primary)
    on l.work_id = unhex(j.i)
  where j.o not in (select f.o from json_table(coalesce(@lh_out, '[]'), '$[*]'
    columns (o int path '$')) f);

-- list
-- One page. Later ones compare with >. A listing without states selects null.
select timestampdiff(microsecond, '1970-01-01', utc_timestamp(6)) as now,
  @@read_only as is_replica;
select work_id, holder_id, fencing_token, expires_at, acquired_at, updated_at,
  exit_mode, prev_exit_mode, prev_holder_id, checkpoint_bytes as state_bytes,
  if(checkpoint_bytes <= 65536, checkpoint, null) as state
from `leasehold_leases` l force index (primary)
where work_id >= unhex('6a') and work_id < unhex('6affff')
order by work_id limit 256;

-- list with_details
select timestampdiff(microsecond, '1970-01-01', utc_timestamp(6)) as now,
  @@read_only as is_replica;
select work_id, holder_id, fencing_token, expires_at, acquired_at, updated_at,
  exit_mode, prev_exit_mode, prev_holder_id, checkpoint_bytes as state_bytes,
  if(checkpoint_bytes <= 65536, checkpoint, null) as state,
  case when l.grant_token = l.fencing_token
    then l.grant_contact end as contact,
  case when l.exit_token = l.fencing_token
    then l.exit_reason end as reason,
  case when l.exit_mode in ('finished', 'retired')
      and case when l.exit_token = l.fencing_token
        then l.exit_reason end is null
    then l.acquired_at else l.success_began_at end as success_began_at,
  case when l.exit_mode in ('finished', 'retired')
      and case when l.exit_token = l.fencing_token
        then l.exit_reason end is null
    then l.updated_at else l.success_ended_at end as success_ended_at
from `leasehold_leases` l force index (primary)
where work_id >= unhex('6a') and work_id < unhex('6affff')
order by work_id limit 256;

-- list with_details with_history
select timestampdiff(microsecond, '1970-01-01', utc_timestamp(6)) as now,
  @@read_only as is_replica;
select work_id, holder_id, fencing_token, expires_at, acquired_at, updated_at,
  exit_mode, prev_exit_mode, prev_holder_id, checkpoint_bytes as state_bytes,
  if(checkpoint_bytes <= 65536, checkpoint, null) as state,
  case when l.grant_token = l.fencing_token
    then l.grant_contact end as contact,
  case when l.exit_token = l.fencing_token
    then l.exit_reason end as reason,
  case when l.exit_mode in ('finished', 'retired')
      and case when l.exit_token = l.fencing_token
        then l.exit_reason end is null
    then l.acquired_at else l.success_began_at end as success_began_at,
  case when l.exit_mode in ('finished', 'retired')
      and case when l.exit_token = l.fencing_token
        then l.exit_reason end is null
    then l.updated_at else l.success_ended_at end as success_ended_at,
  concat(coalesce(case
      when (not coalesce(
          l.exit_reason = 'unused' and l.exit_token = l.fencing_token, false)
        and (l.request_id is not null or coalesce(l.run_note_token, 1) <> 0))
      then concat('\n', coalesce(l.fencing_token, ''),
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
          x'02', x'0202'), x'01', x'0201'), '\n', x'01'), '')) end, ''),
    coalesce(l.past_runs, ''), '\n-', coalesce(l.last_failed_run, ''))
    as history, l.standing
from `leasehold_leases` l force index (primary)
where work_id >= unhex('6a') and work_id < unhex('6affff')
order by work_id limit 256;

-- changes
-- The sums of the rows with a prefix, and those updated since a time, with their
-- states unless the digest is known. See fleet_mirror.hpp.
select timestampdiff(microsecond, '1970-01-01', utc_timestamp(6)) as now,
  @@read_only as is_replica;
select s.sum, s.digest, work_id, holder_id, fencing_token, expires_at,
  acquired_at, updated_at, exit_mode, prev_exit_mode, prev_holder_id,
  checkpoint_bytes as state_bytes,
  if(s.digest <> -1, checkpoint, null) as state
from (
  select sum(updated_at % 1000000007 + expires_at % 1000000007
      + coalesce(checkpoint_bytes, 0) + 1) as sum,
    sum(cast(conv(left(sha2(concat(fencing_token, coalesce(checkpoint, '')),
      256), 10), 16, 10) as signed)) as digest
  from `leasehold_leases` force index (primary)
  where work_id >= unhex('6a') and work_id < unhex('6affff')
) s left join `leasehold_leases` l force index (primary)
  on work_id >= unhex('6a') and work_id < unhex('6affff')
  and updated_at >= 1800000000000000;
