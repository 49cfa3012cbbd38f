-- SPDX-License-Identifier: Apache-2.0
-- Generated from ../templates/sqlite/acquire.sql.in; see ../README.md.
--
-- SQLite: acquiring leases. sqlite_store.cpp makes the decisions between these
-- statements, inside `begin immediate`. Times are microseconds since the Unix
-- epoch. The store registers the function first_lines(); in the sqlite3 shell,
-- write coalesce() instead, which keeps all lines.
.parameter set :work_id job
.parameter set :holder_id ann
.parameter set :token 1
.parameter set :now 1800000000000000
.parameter set :expires_at 1800000030000000
.parameter set :prev_exit_mode expired

-- select_row
-- The columns that decide an operation. `missing` names a required column that
-- another program has left null.
select coalesce(holder_id, '') as holder_id,
  coalesce(fencing_token, 0) as fencing_token,
  coalesce(expires_at, 0) as expires_at, coalesce(exit_mode, '') as exit_mode,
  coalesce(prev_exit_mode, 'none') as prev_exit_mode,
  coalesce(prev_holder_id, '') as prev_holder_id,
  coalesce(request_id, 0) as request_id,
  coalesce(checkpoint_seq, 0) as checkpoint_seq,
  case when expires_at is null then 'expires_at'
    when holder_id is null then 'holder_id' else '' end as missing
from "leasehold_leases" where work_id = :work_id;

-- select_next
-- The previous run of the next grant, and the times that decide whether work is
-- due.
select
  coalesce(case
    when l.exit_reason = 'unused' and l.exit_token = l.fencing_token
    then l.prev_exit_mode else coalesce(l.exit_mode, 'expired') end, 'none') as next_exit,
  coalesce(case
    when l.exit_reason = 'unused' and l.exit_token = l.fencing_token
    then l.prev_holder_id else l.holder_id end, '') as next_holder,
  coalesce(case
    when l.exit_reason = 'unused' and l.exit_token = l.fencing_token
    then case when l.grant_token = l.fencing_token
      then l.prev_exit_reason end
    else case when l.exit_token = l.fencing_token
      then l.exit_reason end end, '') as next_reason,
  coalesce(case when l.exit_mode in ('finished', 'retired')
      and case when l.exit_token = l.fencing_token
        then l.exit_reason end is null
    then l.acquired_at else l.success_began_at end, 0) as success_began_at,
  coalesce(case when l.exit_mode in ('finished', 'retired')
      and case when l.exit_token = l.fencing_token
        then l.exit_reason end is null
    then l.updated_at else l.success_ended_at end, 0) as success_ended_at,
  coalesce(case
    when case when l.exit_token = l.fencing_token
      then l.exit_reason end = 'handover'
    then l.updated_at else l.acquired_at end, 0) as attempted_at,
  coalesce(l.grant_schedule, 0) as schedule
from "leasehold_leases" as l where work_id = :work_id;

-- next_token
-- Has no row at the maximum, beyond which SQLite would switch to floats. The
-- counter jumps if it is behind :issued or the lease's last token.
select case when last_number < known then max(known, :now) + 1000000
  else max(last_number + 1, :now) end as next_number,
  last_number < known as found
from "leasehold_leases_seq", (select max(:issued, coalesce((select fencing_token
  from "leasehold_leases" where work_id = :work_id
    and fencing_token < 4611686018427387904), 0)) as known)
where id = 1 and last_number < 9223372036854775807;

-- draw_token
update "leasehold_leases_seq" set last_number = :token where id = 1;

-- count_counters
-- Tells an exhausted counter from a missing one.
select count(*) as found from "leasehold_leases_seq";

-- claim
-- The reason is 'unused' for a grant that is no run, and otherwise empty.
insert into "leasehold_leases" as l (work_id, holder_id, fencing_token,
  expires_at, prev_exit_mode, acquired_at, updated_at, request_id,
  grant_token, grant_ttl, grant_contact, grant_schedule, exit_token,
  exit_reason)
values (:work_id, :holder_id, :token,
  :expires_at, 'none', :now, :now, nullif(:request_id, 0),
  :token, :expires_at - :now, nullif(:contact, ''), nullif(:schedule, 0),
  iif(:reason <> '', :token, null), nullif(:reason, ''))
on conflict (work_id) do update set holder_id = :holder_id,
  fencing_token = :token, expires_at = :expires_at, exit_mode = null,
  prev_exit_mode = :prev_exit_mode,
  prev_holder_id = nullif(:prev_holder_id, ''),
  acquired_at = :now, updated_at = :now, request_id = excluded.request_id,
  checkpoint_seq = null, grant_token = :token,
  grant_ttl = excluded.grant_ttl, grant_contact = excluded.grant_contact,
  grant_schedule = coalesce(excluded.grant_schedule, l.grant_schedule),
  exit_token = excluded.exit_token, exit_reason = excluded.exit_reason,
  prev_exit_reason = case
    when l.exit_reason = 'unused' and l.exit_token = l.fencing_token
    then case when l.grant_token = l.fencing_token
      then l.prev_exit_reason end
    else case when l.exit_token = l.fencing_token
      then l.exit_reason end end,
  success_began_at = case when l.exit_mode in ('finished', 'retired')
      and case when l.exit_token = l.fencing_token
        then l.exit_reason end is null
    then l.acquired_at else l.success_began_at end,
  success_ended_at = case when l.exit_mode in ('finished', 'retired')
      and case when l.exit_token = l.fencing_token
        then l.exit_reason end is null
    then l.updated_at else l.success_ended_at end,
  run_note_token = null, run_note = null,
  past_runs = case
    when (not coalesce(
        l.exit_reason = 'unused' and l.exit_token = l.fencing_token, false)
      and (l.request_id is not null or coalesce(l.run_note_token, 1) <> 0))
    then first_lines((char(10) || coalesce(l.fencing_token, '')
      || char(9) || coalesce(l.exit_mode, 'expired')
      || char(9) || coalesce(case when l.run_note_token = l.fencing_token
        then l.run_note end, '')
      || char(9) || coalesce(case when l.exit_token = l.fencing_token
        then l.exit_reason end, '')
      || char(9) || coalesce(l.acquired_at / 1000, '')
      || char(9) || coalesce(l.updated_at / 1000, '')
      || char(9) || coalesce(case when l.exit_mode is null
        then l.expires_at / 1000 end, '')
      || char(9) || coalesce(length(l.checkpoint), '')
      || char(9) || coalesce(replace(replace(replace(l.holder_id,
        char(2), char(2, 2)), char(1), char(2, 1)), char(10), char(1)), ''))
      || coalesce(l.past_runs, ''), 9)
    else l.past_runs end,
  last_failed_run = case
    when (not coalesce(
        l.exit_reason = 'unused' and l.exit_token = l.fencing_token, false)
      and (l.request_id is not null or coalesce(l.run_note_token, 1) <> 0))
      and (l.exit_mode is null or (l.exit_mode = 'abandoned'
        and case when l.exit_token = l.fencing_token
          then l.exit_reason end is null))
    then (char(10) || coalesce(l.fencing_token, '')
      || char(9) || coalesce(l.exit_mode, 'expired')
      || char(9) || coalesce(case when l.run_note_token = l.fencing_token
        then l.run_note end, '')
      || char(9) || coalesce(case when l.exit_token = l.fencing_token
        then l.exit_reason end, '')
      || char(9) || coalesce(l.acquired_at / 1000, '')
      || char(9) || coalesce(l.updated_at / 1000, '')
      || char(9) || coalesce(case when l.exit_mode is null
        then l.expires_at / 1000 end, '')
      || char(9) || coalesce(length(l.checkpoint), '')
      || char(9) || coalesce(replace(replace(replace(l.holder_id,
        char(2), char(2, 2)), char(1), char(2, 1)), char(10), char(1)), ''))
    else l.last_failed_run end;
