-- SPDX-License-Identifier: Apache-2.0
-- Generated from ../templates/postgres/wait.sql.in; see ../README.md.
--
-- PostgreSQL: the reads that spare an acquire its write.

-- held
-- When many wait, most leases are still held. This refuses those in one read,
-- with the columns of `acquire`.
prepare lh_held as
select 2 as answer, statement_timestamp() as now, l.work_id, l.fencing_token,
  l.expires_at, l.holder_id as prev_holder_id
from (select $1::text, $2::text, $3::bigint, 1::bigint)
  as i(work_id, holder_id, request, ord)
join "leasehold_leases" l on l.work_id between i.work_id and i.work_id
where l.exit_mode is null and l.expires_at >= statement_timestamp()
  and not (i.request <> 0 and l.request_id is not distinct from i.request
    and l.holder_id = i.holder_id and l.exit_mode is null
    and l.expires_at >= statement_timestamp());

-- held many
prepare lh_held_many as
select 2 as answer, statement_timestamp() as now, l.work_id, l.fencing_token,
  l.expires_at, l.holder_id as prev_holder_id
from unnest($1::text[], $2::text[], $3::bigint[]) with ordinality
  as i(work_id, holder_id, request, ord)
join "leasehold_leases" l on l.work_id between i.work_id and i.work_id
where l.exit_mode is null and l.expires_at >= statement_timestamp()
  and not (i.request <> 0 and l.request_id is not distinct from i.request
    and l.holder_id = i.holder_id and l.exit_mode is null
    and l.expires_at >= statement_timestamp());

-- past_runs
-- Reads the times that decide whether work is due.
prepare lh_past_runs as
select i.ord, statement_timestamp() as now,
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
from (select $1::text, 1::bigint) as i(work_id, ord)
left join "leasehold_leases" l on l.work_id between i.work_id and i.work_id;

-- past_runs many
prepare lh_past_runs_many as
select i.ord, statement_timestamp() as now,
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
from unnest($1::text[]) with ordinality as i(work_id, ord)
left join "leasehold_leases" l on l.work_id between i.work_id and i.work_id;

-- await_first
-- Waits until the first of several single claims of a work ID has committed.
prepare lh_await_first as
select pg_advisory_xact_lock_shared(
  hashtextextended($1, 1 + hashtext('leasehold_leases')::bigint));
