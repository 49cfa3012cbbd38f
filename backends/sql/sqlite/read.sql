-- SPDX-License-Identifier: Apache-2.0
-- Generated from ../templates/sqlite/read.sql.in; see ../README.md.
--
-- SQLite: reading leases. `select_row` in acquire.sql reads the other columns.

-- select_state
select checkpoint as state from "leasehold_leases"
where work_id = :work_id and length(checkpoint) > 0;

-- select_reason
select coalesce(case when l.grant_token = l.fencing_token
  then l.prev_exit_reason end, '') as prev_reason
from "leasehold_leases" as l where work_id = :work_id;

-- list
select work_id, coalesce(holder_id, '') as holder_id,
  coalesce(fencing_token, 0) as fencing_token,
  coalesce(expires_at, 0) as expires_at,
  coalesce(acquired_at, 0) as acquired_at,
  coalesce(updated_at, 0) as updated_at, coalesce(exit_mode, '') as exit_mode,
  coalesce(prev_exit_mode, 'none') as prev_exit_mode,
  coalesce(prev_holder_id, '') as prev_holder_id,
  coalesce(length(checkpoint), 0) as state_bytes,
  iif(length(checkpoint) <= :limit, checkpoint, x'') as state
from "leasehold_leases" l
where work_id >= :start and work_id < :end order by work_id;

-- list after
select work_id, coalesce(holder_id, '') as holder_id,
  coalesce(fencing_token, 0) as fencing_token,
  coalesce(expires_at, 0) as expires_at,
  coalesce(acquired_at, 0) as acquired_at,
  coalesce(updated_at, 0) as updated_at, coalesce(exit_mode, '') as exit_mode,
  coalesce(prev_exit_mode, 'none') as prev_exit_mode,
  coalesce(prev_holder_id, '') as prev_holder_id,
  coalesce(length(checkpoint), 0) as state_bytes,
  iif(length(checkpoint) <= :limit, checkpoint, x'') as state
from "leasehold_leases" l
where work_id > :start and work_id < :end order by work_id;

-- list with_details
select work_id, coalesce(holder_id, '') as holder_id,
  coalesce(fencing_token, 0) as fencing_token,
  coalesce(expires_at, 0) as expires_at,
  coalesce(acquired_at, 0) as acquired_at,
  coalesce(updated_at, 0) as updated_at, coalesce(exit_mode, '') as exit_mode,
  coalesce(prev_exit_mode, 'none') as prev_exit_mode,
  coalesce(prev_holder_id, '') as prev_holder_id,
  coalesce(length(checkpoint), 0) as state_bytes,
  iif(length(checkpoint) <= :limit, checkpoint, x'') as state,
  coalesce(case when l.grant_token = l.fencing_token
    then l.grant_contact end, '') as contact,
  coalesce(case when l.exit_token = l.fencing_token
    then l.exit_reason end, '') as reason,
  coalesce(case when l.exit_mode in ('finished', 'retired')
      and case when l.exit_token = l.fencing_token
        then l.exit_reason end is null
    then l.acquired_at else l.success_began_at end, 0) as success_began_at,
  coalesce(case when l.exit_mode in ('finished', 'retired')
      and case when l.exit_token = l.fencing_token
        then l.exit_reason end is null
    then l.updated_at else l.success_ended_at end, 0) as success_ended_at
from "leasehold_leases" l
where work_id >= :start and work_id < :end order by work_id;

-- list with_details with_history
select work_id, coalesce(holder_id, '') as holder_id,
  coalesce(fencing_token, 0) as fencing_token,
  coalesce(expires_at, 0) as expires_at,
  coalesce(acquired_at, 0) as acquired_at,
  coalesce(updated_at, 0) as updated_at, coalesce(exit_mode, '') as exit_mode,
  coalesce(prev_exit_mode, 'none') as prev_exit_mode,
  coalesce(prev_holder_id, '') as prev_holder_id,
  coalesce(length(checkpoint), 0) as state_bytes,
  iif(length(checkpoint) <= :limit, checkpoint, x'') as state,
  coalesce(case when l.grant_token = l.fencing_token
    then l.grant_contact end, '') as contact,
  coalesce(case when l.exit_token = l.fencing_token
    then l.exit_reason end, '') as reason,
  coalesce(case when l.exit_mode in ('finished', 'retired')
      and case when l.exit_token = l.fencing_token
        then l.exit_reason end is null
    then l.acquired_at else l.success_began_at end, 0) as success_began_at,
  coalesce(case when l.exit_mode in ('finished', 'retired')
      and case when l.exit_token = l.fencing_token
        then l.exit_reason end is null
    then l.updated_at else l.success_ended_at end, 0) as success_ended_at,
  coalesce(case
      when (not coalesce(
          l.exit_reason = 'unused' and l.exit_token = l.fencing_token, false)
        and (l.request_id is not null or coalesce(l.run_note_token, 1) <> 0))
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
          char(2), char(2, 2)), char(1), char(2, 1)), char(10), char(1)), '')) end, '')
    || coalesce(l.past_runs, '') || char(10) || '-'
    || coalesce(l.last_failed_run, '') as history,
  coalesce(l.standing, '') as standing
from "leasehold_leases" l
where work_id >= :start and work_id < :end order by work_id;
