-- SPDX-License-Identifier: Apache-2.0
-- Generated from ../templates/postgres/acquire.sql.in; see ../README.md.
--
-- PostgreSQL: acquiring leases. A ttl is in microseconds here.
-- `acquire` is the general statement, and `retake` is tried first where the rows
-- are likely to be released. `many` takes arrays, for a batch, and then the size
-- of the largest state to return. `extended` is for acquires with a contact or a
-- due rule, `unused` for grants that are no runs, and `skipping` for those that
-- leave retired work alone.

-- acquire
-- Grants each lease that is free. `answer` is 0 for a repeated grant, 1 for a
-- new one, 3 for a new one whose token the sequence has not reached, 2 for a
-- held lease and 4 for retired work. The `prev_holder_id` of those two is the
-- row's holder. `extended` also takes a contact, a schedule, and the version of
-- the row that was found due.
prepare lh_acquire as
with p as materialized (
  select i.work_id, i.holder_id, i.ttl, i.request, l.holder_id as owner,
    l.fencing_token, l.expires_at, l.prev_exit_mode, l.prev_holder_id,
    l.checkpoint,
    case when l.grant_token = l.fencing_token
      then l.prev_exit_reason end::text as reason,
    l.work_id is null or case
      when l.exit_mode is not null then true
      when l.expires_at < statement_timestamp() then case
        when pg_try_advisory_lock_shared(hashtextextended(l.work_id,
          '"leasehold_leases"'::regclass::oid::bigint))
        then pg_advisory_unlock_shared(hashtextextended(l.work_id,
          '"leasehold_leases"'::regclass::oid::bigint))
        else false end
      else false end as free,
    coalesce((i.request <> 0 and l.request_id is not distinct from i.request
      and l.holder_id = i.holder_id and l.exit_mode is null
      and l.expires_at >= statement_timestamp()), false) as repeated
  from (select $1::text, $2::text, $3::bigint, $4::bigint)
    as i(work_id, holder_id, ttl, request)
  left join "leasehold_leases" l on l.work_id between i.work_id and i.work_id
), g as (
  insert into "leasehold_leases" as l (work_id, holder_id, expires_at,
    acquired_at, updated_at, request_id, fencing_token, grant_token,
    grant_ttl, grant_contact, grant_schedule)
  select p.work_id, p.holder_id,
    statement_timestamp() + p.ttl * interval '1 microsecond',
    statement_timestamp(), statement_timestamp(), nullif(p.request, 0),
    p.number, p.number, p.ttl,
    null, null
  from (select p.*, nextval((select case when pg_sequence_last_value('leasehold_leases_seq'::regclass)
      >= (extract(epoch from clock_timestamp()) * 1000000)::bigint
    then 'leasehold_leases_seq'::regclass else "leasehold_leases_seq"() end)) as number from p
    where case when p.free then
      pg_try_advisory_xact_lock(
        hashtextextended($1, hashtext('leasehold_leases')::bigint))
      and pg_advisory_xact_lock(
        hashtextextended($1, 1 + hashtext('leasehold_leases')::bigint))
        is not null
      and pg_advisory_xact_lock_shared(hashoid('"leasehold_leases"'::regclass),
        63 & hashtext($1)) is not null
      end
    order by p.work_id collate "C") p
  on conflict (work_id) do update set
    holder_id = excluded.holder_id,
    (fencing_token, grant_token) = (select n, n
      from (select greatest(
        nextval((select case when pg_sequence_last_value('leasehold_leases_seq'::regclass)
            >= (extract(epoch from clock_timestamp()) * 1000000)::bigint
          then 'leasehold_leases_seq'::regclass else "leasehold_leases_seq"() end)), l.fencing_token + 1) as n) drawn),
    expires_at = excluded.expires_at,
    exit_mode = null,
    prev_exit_mode = case
      when l.exit_reason = 'unused' and l.exit_token = l.fencing_token
      then l.prev_exit_mode else coalesce(l.exit_mode, 'expired') end,
    prev_holder_id = case
      when l.exit_reason = 'unused' and l.exit_token = l.fencing_token
      then l.prev_holder_id else l.holder_id end,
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
      then array[concat(E'\n', l.fencing_token,
        E'\t', coalesce(l.exit_mode, 'expired'),
        E'\t', case when l.run_note_token = l.fencing_token
          then l.run_note end,
        E'\t', case when l.exit_token = l.fencing_token
          then l.exit_reason end,
        E'\t', floor(date_part('epoch', l.acquired_at) * 1000),
        E'\t', floor(date_part('epoch', l.updated_at) * 1000),
        E'\t', case when l.exit_mode is null then floor(date_part('epoch',
          l.expires_at) * 1000) end,
        E'\t', octet_length(l.checkpoint),
        E'\t', replace(replace(replace(l.holder_id,
          E'\x02', E'\x02\x02'), E'\x01', E'\x02\x01'), E'\n', E'\x01'))]
        || l.past_runs[1:8]
      else l.past_runs end,
    last_failed_run = case
      when (not coalesce(
          l.exit_reason = 'unused' and l.exit_token = l.fencing_token, false)
        and (l.request_id is not null or coalesce(l.run_note_token, 1) <> 0))
        and (l.exit_mode is null or (l.exit_mode = 'abandoned'
          and case when l.exit_token = l.fencing_token
            then l.exit_reason end is null))
      then concat(E'\n', l.fencing_token,
        E'\t', coalesce(l.exit_mode, 'expired'),
        E'\t', case when l.run_note_token = l.fencing_token
          then l.run_note end,
        E'\t', case when l.exit_token = l.fencing_token
          then l.exit_reason end,
        E'\t', floor(date_part('epoch', l.acquired_at) * 1000),
        E'\t', floor(date_part('epoch', l.updated_at) * 1000),
        E'\t', case when l.exit_mode is null then floor(date_part('epoch',
          l.expires_at) * 1000) end,
        E'\t', octet_length(l.checkpoint),
        E'\t', replace(replace(replace(l.holder_id,
          E'\x02', E'\x02\x02'), E'\x01', E'\x02\x01'), E'\n', E'\x01'))
      else l.last_failed_run end,
    grant_ttl = excluded.grant_ttl,
    grant_contact = excluded.grant_contact,
    grant_schedule = coalesce(excluded.grant_schedule, l.grant_schedule),
    acquired_at = excluded.acquired_at,
    updated_at = excluded.updated_at,
    request_id = excluded.request_id,
    checkpoint_seq = null,
    free_since = l.expires_at
  where (l.exit_mode is not null or l.expires_at < statement_timestamp())
  returning l.work_id, l.fencing_token, l.expires_at, l.prev_exit_mode,
    l.prev_holder_id, l.checkpoint, l.free_since as free_since,
    case when l.grant_token = l.fencing_token
      then l.prev_exit_reason end::text as reason,
    case when (l.fencing_token
        <= coalesce((pg_sequence_last_value('leasehold_leases_seq'::regclass)), 0)
      or l.fencing_token >= 4611686018427387904) then 1 else 3 end as answer
)
select g.answer, statement_timestamp() as now, g.work_id, g.fencing_token,
  g.expires_at, g.prev_exit_mode, g.prev_holder_id,
  octet_length(g.checkpoint)::bigint as state_bytes,
  case when octet_length(g.checkpoint) <= 65536 then g.checkpoint end as state,
  g.free_since, g.reason as prev_reason
from g
union all
select 0, statement_timestamp(), p.work_id, p.fencing_token, p.expires_at,
  p.prev_exit_mode, p.prev_holder_id, octet_length(p.checkpoint)::bigint,
  case when octet_length(p.checkpoint) <= 65536 then p.checkpoint end,
  null, p.reason
from p where p.repeated
union all
select 2, statement_timestamp(), p.work_id, p.fencing_token, p.expires_at, null,
  p.owner, null, null, null, null
from p where not p.free and not p.repeated;

-- acquire many
prepare lh_acquire_many as
with p as materialized (
  select i.work_id, i.holder_id, i.ttl, i.request, l.holder_id as owner,
    l.fencing_token, l.expires_at, l.prev_exit_mode, l.prev_holder_id,
    l.checkpoint,
    case when l.grant_token = l.fencing_token
      then l.prev_exit_reason end::text as reason,
    l.work_id is null or case
      when l.exit_mode is not null then true
      when l.expires_at < statement_timestamp() then case
        when pg_try_advisory_lock_shared(hashtextextended(l.work_id,
          '"leasehold_leases"'::regclass::oid::bigint))
        then pg_advisory_unlock_shared(hashtextextended(l.work_id,
          '"leasehold_leases"'::regclass::oid::bigint))
        else false end
      else false end as free,
    coalesce((i.request <> 0 and l.request_id is not distinct from i.request
      and l.holder_id = i.holder_id and l.exit_mode is null
      and l.expires_at >= statement_timestamp()), false) as repeated
  from (select unnest($1::text[]), unnest($2::text[]), unnest($3::bigint[]),
      unnest($4::bigint[]))
    as i(work_id, holder_id, ttl, request)
  left join "leasehold_leases" l on l.work_id between i.work_id and i.work_id
), g as (
  insert into "leasehold_leases" as l (work_id, holder_id, expires_at,
    acquired_at, updated_at, request_id, fencing_token, grant_token,
    grant_ttl, grant_contact, grant_schedule)
  select p.work_id, p.holder_id,
    statement_timestamp() + p.ttl * interval '1 microsecond',
    statement_timestamp(), statement_timestamp(), nullif(p.request, 0),
    p.number, p.number, p.ttl,
    null, null
  from (select p.*, nextval((select case when pg_sequence_last_value('leasehold_leases_seq'::regclass)
      >= (extract(epoch from clock_timestamp()) * 1000000)::bigint
    then 'leasehold_leases_seq'::regclass else "leasehold_leases_seq"() end)) as number from p
    where case when p.free then
      (select count(pg_advisory_xact_lock_shared(
          hashoid('"leasehold_leases"'::regclass), x.bucket)) > 0
        from (select distinct 63 & hashtext(q.work_id) as bucket from p q
          where q.free order by 1) x)
      end
    order by p.work_id collate "C") p
  on conflict (work_id) do update set
    holder_id = excluded.holder_id,
    (fencing_token, grant_token) = (select n, n
      from (select greatest(
        nextval((select case when pg_sequence_last_value('leasehold_leases_seq'::regclass)
            >= (extract(epoch from clock_timestamp()) * 1000000)::bigint
          then 'leasehold_leases_seq'::regclass else "leasehold_leases_seq"() end)), l.fencing_token + 1) as n) drawn),
    expires_at = excluded.expires_at,
    exit_mode = null,
    prev_exit_mode = case
      when l.exit_reason = 'unused' and l.exit_token = l.fencing_token
      then l.prev_exit_mode else coalesce(l.exit_mode, 'expired') end,
    prev_holder_id = case
      when l.exit_reason = 'unused' and l.exit_token = l.fencing_token
      then l.prev_holder_id else l.holder_id end,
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
      then array[concat(E'\n', l.fencing_token,
        E'\t', coalesce(l.exit_mode, 'expired'),
        E'\t', case when l.run_note_token = l.fencing_token
          then l.run_note end,
        E'\t', case when l.exit_token = l.fencing_token
          then l.exit_reason end,
        E'\t', floor(date_part('epoch', l.acquired_at) * 1000),
        E'\t', floor(date_part('epoch', l.updated_at) * 1000),
        E'\t', case when l.exit_mode is null then floor(date_part('epoch',
          l.expires_at) * 1000) end,
        E'\t', octet_length(l.checkpoint),
        E'\t', replace(replace(replace(l.holder_id,
          E'\x02', E'\x02\x02'), E'\x01', E'\x02\x01'), E'\n', E'\x01'))]
        || l.past_runs[1:8]
      else l.past_runs end,
    last_failed_run = case
      when (not coalesce(
          l.exit_reason = 'unused' and l.exit_token = l.fencing_token, false)
        and (l.request_id is not null or coalesce(l.run_note_token, 1) <> 0))
        and (l.exit_mode is null or (l.exit_mode = 'abandoned'
          and case when l.exit_token = l.fencing_token
            then l.exit_reason end is null))
      then concat(E'\n', l.fencing_token,
        E'\t', coalesce(l.exit_mode, 'expired'),
        E'\t', case when l.run_note_token = l.fencing_token
          then l.run_note end,
        E'\t', case when l.exit_token = l.fencing_token
          then l.exit_reason end,
        E'\t', floor(date_part('epoch', l.acquired_at) * 1000),
        E'\t', floor(date_part('epoch', l.updated_at) * 1000),
        E'\t', case when l.exit_mode is null then floor(date_part('epoch',
          l.expires_at) * 1000) end,
        E'\t', octet_length(l.checkpoint),
        E'\t', replace(replace(replace(l.holder_id,
          E'\x02', E'\x02\x02'), E'\x01', E'\x02\x01'), E'\n', E'\x01'))
      else l.last_failed_run end,
    grant_ttl = excluded.grant_ttl,
    grant_contact = excluded.grant_contact,
    grant_schedule = coalesce(excluded.grant_schedule, l.grant_schedule),
    acquired_at = excluded.acquired_at,
    updated_at = excluded.updated_at,
    request_id = excluded.request_id,
    checkpoint_seq = null,
    free_since = l.expires_at
  where (l.exit_mode is not null or l.expires_at < statement_timestamp())
  returning l.work_id, l.fencing_token, l.expires_at, l.prev_exit_mode,
    l.prev_holder_id, l.checkpoint, l.free_since as free_since,
    case when l.grant_token = l.fencing_token
      then l.prev_exit_reason end::text as reason,
    case when (l.fencing_token
        <= coalesce((pg_sequence_last_value('leasehold_leases_seq'::regclass)), 0)
      or l.fencing_token >= 4611686018427387904) then 1 else 3 end as answer
)
select g.answer, statement_timestamp() as now, g.work_id, g.fencing_token,
  g.expires_at, g.prev_exit_mode, g.prev_holder_id,
  octet_length(g.checkpoint)::bigint as state_bytes,
  case when octet_length(g.checkpoint) <= $5::bigint then g.checkpoint end as state,
  g.free_since, g.reason as prev_reason
from g
union all
select 0, statement_timestamp(), p.work_id, p.fencing_token, p.expires_at,
  p.prev_exit_mode, p.prev_holder_id, octet_length(p.checkpoint)::bigint,
  case when octet_length(p.checkpoint) <= $5::bigint then p.checkpoint end,
  null, p.reason
from p where p.repeated
union all
select 2, statement_timestamp(), p.work_id, p.fencing_token, p.expires_at, null,
  p.owner, null, null, null, null
from p where not p.free and not p.repeated;

-- acquire extended
prepare lh_acquire_extended as
with p as materialized (
  select i.work_id, i.holder_id, i.ttl, i.request, l.holder_id as owner,
    l.fencing_token, l.expires_at, l.prev_exit_mode, l.prev_holder_id,
    l.checkpoint,
    case when l.grant_token = l.fencing_token
      then l.prev_exit_reason end::text as reason,
    i.contact, i.schedule, i.seen,
    l.work_id is null or case
      when l.exit_mode is not null then true
      when l.expires_at < statement_timestamp() then case
        when pg_try_advisory_lock_shared(hashtextextended(l.work_id,
          '"leasehold_leases"'::regclass::oid::bigint))
        then pg_advisory_unlock_shared(hashtextextended(l.work_id,
          '"leasehold_leases"'::regclass::oid::bigint))
        else false end
      else false end as free,
    coalesce((i.request <> 0 and l.request_id is not distinct from i.request
      and l.holder_id = i.holder_id and l.exit_mode is null
      and l.expires_at >= statement_timestamp()), false) as repeated
  from (select $1::text, $2::text, $3::bigint, $4::bigint,
      $5::text, $6::bigint, $7::bigint)
    as i(work_id, holder_id, ttl, request, contact, schedule, seen)
  left join "leasehold_leases" l on l.work_id between i.work_id and i.work_id
), g as (
  insert into "leasehold_leases" as l (work_id, holder_id, expires_at,
    acquired_at, updated_at, request_id, fencing_token, grant_token,
    grant_ttl, grant_contact, grant_schedule)
  select p.work_id, p.holder_id,
    statement_timestamp() + p.ttl * interval '1 microsecond',
    statement_timestamp(), statement_timestamp(), nullif(p.request, 0),
    p.number, p.number, p.ttl,
    nullif(p.contact, ''), nullif(p.schedule, 0)
  from (select p.*, nextval((select case when pg_sequence_last_value('leasehold_leases_seq'::regclass)
      >= (extract(epoch from clock_timestamp()) * 1000000)::bigint
    then 'leasehold_leases_seq'::regclass else "leasehold_leases_seq"() end)) as number from p
    where case when p.free then
      pg_try_advisory_xact_lock(
        hashtextextended($1, hashtext('leasehold_leases')::bigint))
      and pg_advisory_xact_lock(
        hashtextextended($1, 1 + hashtext('leasehold_leases')::bigint))
        is not null
      and pg_advisory_xact_lock_shared(hashoid('"leasehold_leases"'::regclass),
        63 & hashtext($1)) is not null
      end
    order by p.work_id collate "C") p
  on conflict (work_id) do update set
    holder_id = excluded.holder_id,
    (fencing_token, grant_token) = (select n, n
      from (select greatest(
        nextval((select case when pg_sequence_last_value('leasehold_leases_seq'::regclass)
            >= (extract(epoch from clock_timestamp()) * 1000000)::bigint
          then 'leasehold_leases_seq'::regclass else "leasehold_leases_seq"() end)), l.fencing_token + 1) as n) drawn),
    expires_at = excluded.expires_at,
    exit_mode = null,
    prev_exit_mode = case
      when l.exit_reason = 'unused' and l.exit_token = l.fencing_token
      then l.prev_exit_mode else coalesce(l.exit_mode, 'expired') end,
    prev_holder_id = case
      when l.exit_reason = 'unused' and l.exit_token = l.fencing_token
      then l.prev_holder_id else l.holder_id end,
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
      then array[concat(E'\n', l.fencing_token,
        E'\t', coalesce(l.exit_mode, 'expired'),
        E'\t', case when l.run_note_token = l.fencing_token
          then l.run_note end,
        E'\t', case when l.exit_token = l.fencing_token
          then l.exit_reason end,
        E'\t', floor(date_part('epoch', l.acquired_at) * 1000),
        E'\t', floor(date_part('epoch', l.updated_at) * 1000),
        E'\t', case when l.exit_mode is null then floor(date_part('epoch',
          l.expires_at) * 1000) end,
        E'\t', octet_length(l.checkpoint),
        E'\t', replace(replace(replace(l.holder_id,
          E'\x02', E'\x02\x02'), E'\x01', E'\x02\x01'), E'\n', E'\x01'))]
        || l.past_runs[1:8]
      else l.past_runs end,
    last_failed_run = case
      when (not coalesce(
          l.exit_reason = 'unused' and l.exit_token = l.fencing_token, false)
        and (l.request_id is not null or coalesce(l.run_note_token, 1) <> 0))
        and (l.exit_mode is null or (l.exit_mode = 'abandoned'
          and case when l.exit_token = l.fencing_token
            then l.exit_reason end is null))
      then concat(E'\n', l.fencing_token,
        E'\t', coalesce(l.exit_mode, 'expired'),
        E'\t', case when l.run_note_token = l.fencing_token
          then l.run_note end,
        E'\t', case when l.exit_token = l.fencing_token
          then l.exit_reason end,
        E'\t', floor(date_part('epoch', l.acquired_at) * 1000),
        E'\t', floor(date_part('epoch', l.updated_at) * 1000),
        E'\t', case when l.exit_mode is null then floor(date_part('epoch',
          l.expires_at) * 1000) end,
        E'\t', octet_length(l.checkpoint),
        E'\t', replace(replace(replace(l.holder_id,
          E'\x02', E'\x02\x02'), E'\x01', E'\x02\x01'), E'\n', E'\x01'))
      else l.last_failed_run end,
    grant_ttl = excluded.grant_ttl,
    grant_contact = excluded.grant_contact,
    grant_schedule = coalesce(excluded.grant_schedule, l.grant_schedule),
    acquired_at = excluded.acquired_at,
    updated_at = excluded.updated_at,
    request_id = excluded.request_id,
    checkpoint_seq = null,
    free_since = l.expires_at
  where (l.exit_mode is not null or l.expires_at < statement_timestamp())
    and ((l.work_id, case when l.exit_mode is null then l.fencing_token
      else -l.fencing_token end)
        in (select p.work_id, p.seen from p where p.seen is not null)
      or l.work_id in (select p.work_id from p where p.seen is null))
  returning l.work_id, l.fencing_token, l.expires_at, l.prev_exit_mode,
    l.prev_holder_id, l.checkpoint, l.free_since as free_since,
    case when l.grant_token = l.fencing_token
      then l.prev_exit_reason end::text as reason,
    case when (l.fencing_token
        <= coalesce((pg_sequence_last_value('leasehold_leases_seq'::regclass)), 0)
      or l.fencing_token >= 4611686018427387904) then 1 else 3 end as answer
)
select g.answer, statement_timestamp() as now, g.work_id, g.fencing_token,
  g.expires_at, g.prev_exit_mode, g.prev_holder_id,
  octet_length(g.checkpoint)::bigint as state_bytes,
  case when octet_length(g.checkpoint) <= 65536 then g.checkpoint end as state,
  g.free_since, g.reason as prev_reason
from g
union all
select 0, statement_timestamp(), p.work_id, p.fencing_token, p.expires_at,
  p.prev_exit_mode, p.prev_holder_id, octet_length(p.checkpoint)::bigint,
  case when octet_length(p.checkpoint) <= 65536 then p.checkpoint end,
  null, p.reason
from p where p.repeated
union all
select 2, statement_timestamp(), p.work_id, p.fencing_token, p.expires_at, null,
  p.owner, null, null, null, null
from p where not p.free and not p.repeated;

-- acquire extended many
prepare lh_acquire_extended_many as
with p as materialized (
  select i.work_id, i.holder_id, i.ttl, i.request, l.holder_id as owner,
    l.fencing_token, l.expires_at, l.prev_exit_mode, l.prev_holder_id,
    l.checkpoint,
    case when l.grant_token = l.fencing_token
      then l.prev_exit_reason end::text as reason,
    i.contact, i.schedule, i.seen,
    l.work_id is null or case
      when l.exit_mode is not null then true
      when l.expires_at < statement_timestamp() then case
        when pg_try_advisory_lock_shared(hashtextextended(l.work_id,
          '"leasehold_leases"'::regclass::oid::bigint))
        then pg_advisory_unlock_shared(hashtextextended(l.work_id,
          '"leasehold_leases"'::regclass::oid::bigint))
        else false end
      else false end as free,
    coalesce((i.request <> 0 and l.request_id is not distinct from i.request
      and l.holder_id = i.holder_id and l.exit_mode is null
      and l.expires_at >= statement_timestamp()), false) as repeated
  from (select unnest($1::text[]), unnest($2::text[]), unnest($3::bigint[]),
      unnest($4::bigint[]), unnest($5::text[]), unnest($6::bigint[]),
      unnest($7::bigint[]))
    as i(work_id, holder_id, ttl, request, contact, schedule, seen)
  left join "leasehold_leases" l on l.work_id between i.work_id and i.work_id
), g as (
  insert into "leasehold_leases" as l (work_id, holder_id, expires_at,
    acquired_at, updated_at, request_id, fencing_token, grant_token,
    grant_ttl, grant_contact, grant_schedule)
  select p.work_id, p.holder_id,
    statement_timestamp() + p.ttl * interval '1 microsecond',
    statement_timestamp(), statement_timestamp(), nullif(p.request, 0),
    p.number, p.number, p.ttl,
    nullif(p.contact, ''), nullif(p.schedule, 0)
  from (select p.*, nextval((select case when pg_sequence_last_value('leasehold_leases_seq'::regclass)
      >= (extract(epoch from clock_timestamp()) * 1000000)::bigint
    then 'leasehold_leases_seq'::regclass else "leasehold_leases_seq"() end)) as number from p
    where case when p.free then
      (select count(pg_advisory_xact_lock_shared(
          hashoid('"leasehold_leases"'::regclass), x.bucket)) > 0
        from (select distinct 63 & hashtext(q.work_id) as bucket from p q
          where q.free order by 1) x)
      end
    order by p.work_id collate "C") p
  on conflict (work_id) do update set
    holder_id = excluded.holder_id,
    (fencing_token, grant_token) = (select n, n
      from (select greatest(
        nextval((select case when pg_sequence_last_value('leasehold_leases_seq'::regclass)
            >= (extract(epoch from clock_timestamp()) * 1000000)::bigint
          then 'leasehold_leases_seq'::regclass else "leasehold_leases_seq"() end)), l.fencing_token + 1) as n) drawn),
    expires_at = excluded.expires_at,
    exit_mode = null,
    prev_exit_mode = case
      when l.exit_reason = 'unused' and l.exit_token = l.fencing_token
      then l.prev_exit_mode else coalesce(l.exit_mode, 'expired') end,
    prev_holder_id = case
      when l.exit_reason = 'unused' and l.exit_token = l.fencing_token
      then l.prev_holder_id else l.holder_id end,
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
      then array[concat(E'\n', l.fencing_token,
        E'\t', coalesce(l.exit_mode, 'expired'),
        E'\t', case when l.run_note_token = l.fencing_token
          then l.run_note end,
        E'\t', case when l.exit_token = l.fencing_token
          then l.exit_reason end,
        E'\t', floor(date_part('epoch', l.acquired_at) * 1000),
        E'\t', floor(date_part('epoch', l.updated_at) * 1000),
        E'\t', case when l.exit_mode is null then floor(date_part('epoch',
          l.expires_at) * 1000) end,
        E'\t', octet_length(l.checkpoint),
        E'\t', replace(replace(replace(l.holder_id,
          E'\x02', E'\x02\x02'), E'\x01', E'\x02\x01'), E'\n', E'\x01'))]
        || l.past_runs[1:8]
      else l.past_runs end,
    last_failed_run = case
      when (not coalesce(
          l.exit_reason = 'unused' and l.exit_token = l.fencing_token, false)
        and (l.request_id is not null or coalesce(l.run_note_token, 1) <> 0))
        and (l.exit_mode is null or (l.exit_mode = 'abandoned'
          and case when l.exit_token = l.fencing_token
            then l.exit_reason end is null))
      then concat(E'\n', l.fencing_token,
        E'\t', coalesce(l.exit_mode, 'expired'),
        E'\t', case when l.run_note_token = l.fencing_token
          then l.run_note end,
        E'\t', case when l.exit_token = l.fencing_token
          then l.exit_reason end,
        E'\t', floor(date_part('epoch', l.acquired_at) * 1000),
        E'\t', floor(date_part('epoch', l.updated_at) * 1000),
        E'\t', case when l.exit_mode is null then floor(date_part('epoch',
          l.expires_at) * 1000) end,
        E'\t', octet_length(l.checkpoint),
        E'\t', replace(replace(replace(l.holder_id,
          E'\x02', E'\x02\x02'), E'\x01', E'\x02\x01'), E'\n', E'\x01'))
      else l.last_failed_run end,
    grant_ttl = excluded.grant_ttl,
    grant_contact = excluded.grant_contact,
    grant_schedule = coalesce(excluded.grant_schedule, l.grant_schedule),
    acquired_at = excluded.acquired_at,
    updated_at = excluded.updated_at,
    request_id = excluded.request_id,
    checkpoint_seq = null,
    free_since = l.expires_at
  where (l.exit_mode is not null or l.expires_at < statement_timestamp())
    and ((l.work_id, case when l.exit_mode is null then l.fencing_token
      else -l.fencing_token end)
        in (select p.work_id, p.seen from p where p.seen is not null)
      or l.work_id in (select p.work_id from p where p.seen is null))
  returning l.work_id, l.fencing_token, l.expires_at, l.prev_exit_mode,
    l.prev_holder_id, l.checkpoint, l.free_since as free_since,
    case when l.grant_token = l.fencing_token
      then l.prev_exit_reason end::text as reason,
    case when (l.fencing_token
        <= coalesce((pg_sequence_last_value('leasehold_leases_seq'::regclass)), 0)
      or l.fencing_token >= 4611686018427387904) then 1 else 3 end as answer
)
select g.answer, statement_timestamp() as now, g.work_id, g.fencing_token,
  g.expires_at, g.prev_exit_mode, g.prev_holder_id,
  octet_length(g.checkpoint)::bigint as state_bytes,
  case when octet_length(g.checkpoint) <= $8::bigint then g.checkpoint end as state,
  g.free_since, g.reason as prev_reason
from g
union all
select 0, statement_timestamp(), p.work_id, p.fencing_token, p.expires_at,
  p.prev_exit_mode, p.prev_holder_id, octet_length(p.checkpoint)::bigint,
  case when octet_length(p.checkpoint) <= $8::bigint then p.checkpoint end,
  null, p.reason
from p where p.repeated
union all
select 2, statement_timestamp(), p.work_id, p.fencing_token, p.expires_at, null,
  p.owner, null, null, null, null
from p where not p.free and not p.repeated;

-- acquire unused skipping
prepare lh_acquire_unused_skipping as
with p as materialized (
  select i.work_id, i.holder_id, i.ttl, i.request, l.holder_id as owner,
    l.fencing_token, l.expires_at, l.prev_exit_mode, l.prev_holder_id,
    l.checkpoint,
    case when l.grant_token = l.fencing_token
      then l.prev_exit_reason end::text as reason,
    case
      when l.exit_reason = 'unused' and l.exit_token = l.fencing_token
      then l.prev_exit_mode else coalesce(l.exit_mode, 'expired') end = 'retired' as retired,
    l.work_id is null or case
      when l.exit_mode is not null then true
      when l.expires_at < statement_timestamp() then case
        when pg_try_advisory_lock_shared(hashtextextended(l.work_id,
          '"leasehold_leases"'::regclass::oid::bigint))
        then pg_advisory_unlock_shared(hashtextextended(l.work_id,
          '"leasehold_leases"'::regclass::oid::bigint))
        else false end
      else false end as free,
    coalesce((i.request <> 0 and l.request_id is not distinct from i.request
      and l.holder_id = i.holder_id and l.exit_mode is null
      and l.expires_at >= statement_timestamp()), false) as repeated
  from (select $1::text, $2::text, $3::bigint, $4::bigint)
    as i(work_id, holder_id, ttl, request)
  left join "leasehold_leases" l on l.work_id between i.work_id and i.work_id
), g as (
  insert into "leasehold_leases" as l (work_id, holder_id, expires_at,
    acquired_at, updated_at, request_id, fencing_token, grant_token,
    exit_token, exit_reason,
    grant_ttl, grant_contact, grant_schedule)
  select p.work_id, p.holder_id,
    statement_timestamp() + p.ttl * interval '1 microsecond',
    statement_timestamp(), statement_timestamp(), nullif(p.request, 0),
    p.number, p.number, p.number, 'unused', p.ttl,
    null, null
  from (select p.*, nextval((select case when pg_sequence_last_value('leasehold_leases_seq'::regclass)
      >= (extract(epoch from clock_timestamp()) * 1000000)::bigint
    then 'leasehold_leases_seq'::regclass else "leasehold_leases_seq"() end)) as number from p
    where case when p.free and not p.retired then
      pg_try_advisory_xact_lock(
        hashtextextended($1, hashtext('leasehold_leases')::bigint))
      and pg_advisory_xact_lock(
        hashtextextended($1, 1 + hashtext('leasehold_leases')::bigint))
        is not null
      and pg_advisory_xact_lock_shared(hashoid('"leasehold_leases"'::regclass),
        63 & hashtext($1)) is not null
      end
    order by p.work_id collate "C") p
  on conflict (work_id) do update set
    holder_id = excluded.holder_id,
    exit_reason = 'unused',
    (fencing_token, grant_token, exit_token) = (select n, n, n
      from (select greatest(
        nextval((select case when pg_sequence_last_value('leasehold_leases_seq'::regclass)
            >= (extract(epoch from clock_timestamp()) * 1000000)::bigint
          then 'leasehold_leases_seq'::regclass else "leasehold_leases_seq"() end)), l.fencing_token + 1) as n) drawn),
    expires_at = excluded.expires_at,
    exit_mode = null,
    prev_exit_mode = case
      when l.exit_reason = 'unused' and l.exit_token = l.fencing_token
      then l.prev_exit_mode else coalesce(l.exit_mode, 'expired') end,
    prev_holder_id = case
      when l.exit_reason = 'unused' and l.exit_token = l.fencing_token
      then l.prev_holder_id else l.holder_id end,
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
      then array[concat(E'\n', l.fencing_token,
        E'\t', coalesce(l.exit_mode, 'expired'),
        E'\t', case when l.run_note_token = l.fencing_token
          then l.run_note end,
        E'\t', case when l.exit_token = l.fencing_token
          then l.exit_reason end,
        E'\t', floor(date_part('epoch', l.acquired_at) * 1000),
        E'\t', floor(date_part('epoch', l.updated_at) * 1000),
        E'\t', case when l.exit_mode is null then floor(date_part('epoch',
          l.expires_at) * 1000) end,
        E'\t', octet_length(l.checkpoint),
        E'\t', replace(replace(replace(l.holder_id,
          E'\x02', E'\x02\x02'), E'\x01', E'\x02\x01'), E'\n', E'\x01'))]
        || l.past_runs[1:8]
      else l.past_runs end,
    last_failed_run = case
      when (not coalesce(
          l.exit_reason = 'unused' and l.exit_token = l.fencing_token, false)
        and (l.request_id is not null or coalesce(l.run_note_token, 1) <> 0))
        and (l.exit_mode is null or (l.exit_mode = 'abandoned'
          and case when l.exit_token = l.fencing_token
            then l.exit_reason end is null))
      then concat(E'\n', l.fencing_token,
        E'\t', coalesce(l.exit_mode, 'expired'),
        E'\t', case when l.run_note_token = l.fencing_token
          then l.run_note end,
        E'\t', case when l.exit_token = l.fencing_token
          then l.exit_reason end,
        E'\t', floor(date_part('epoch', l.acquired_at) * 1000),
        E'\t', floor(date_part('epoch', l.updated_at) * 1000),
        E'\t', case when l.exit_mode is null then floor(date_part('epoch',
          l.expires_at) * 1000) end,
        E'\t', octet_length(l.checkpoint),
        E'\t', replace(replace(replace(l.holder_id,
          E'\x02', E'\x02\x02'), E'\x01', E'\x02\x01'), E'\n', E'\x01'))
      else l.last_failed_run end,
    grant_ttl = excluded.grant_ttl,
    grant_contact = excluded.grant_contact,
    grant_schedule = coalesce(excluded.grant_schedule, l.grant_schedule),
    acquired_at = excluded.acquired_at,
    updated_at = excluded.updated_at,
    request_id = excluded.request_id,
    checkpoint_seq = null,
    free_since = l.expires_at
  where (l.exit_mode is not null or l.expires_at < statement_timestamp())
    and case
      when l.exit_reason = 'unused' and l.exit_token = l.fencing_token
      then l.prev_exit_mode else coalesce(l.exit_mode, 'expired') end <> 'retired'
  returning l.work_id, l.fencing_token, l.expires_at, l.prev_exit_mode,
    l.prev_holder_id, l.checkpoint, l.free_since as free_since,
    case when l.grant_token = l.fencing_token
      then l.prev_exit_reason end::text as reason,
    case when (l.fencing_token
        <= coalesce((pg_sequence_last_value('leasehold_leases_seq'::regclass)), 0)
      or l.fencing_token >= 4611686018427387904) then 1 else 3 end as answer
)
select g.answer, statement_timestamp() as now, g.work_id, g.fencing_token,
  g.expires_at, g.prev_exit_mode, g.prev_holder_id,
  octet_length(g.checkpoint)::bigint as state_bytes,
  case when octet_length(g.checkpoint) <= 65536 then g.checkpoint end as state,
  g.free_since, g.reason as prev_reason
from g
union all
select 0, statement_timestamp(), p.work_id, p.fencing_token, p.expires_at,
  p.prev_exit_mode, p.prev_holder_id, octet_length(p.checkpoint)::bigint,
  case when octet_length(p.checkpoint) <= 65536 then p.checkpoint end,
  null, p.reason
from p where p.repeated
union all
select case when p.free then 4 else 2 end, statement_timestamp(), p.work_id, p.fencing_token, p.expires_at, null,
  p.owner, null, null, null, null
from p where (p.retired or not p.free) and not p.repeated;

-- retake
-- The fast path of `acquire`, for rows that were released in order. It writes
-- what `take_over` would, in half the time. Returns no row for the other leases.
prepare lh_retake as
update "leasehold_leases" l
set holder_id = i.holder_id,
  (fencing_token, grant_token) = (select n, n
    from (select greatest(
      nextval((select case when pg_sequence_last_value('leasehold_leases_seq'::regclass)
          >= (extract(epoch from clock_timestamp()) * 1000000)::bigint
        then 'leasehold_leases_seq'::regclass else "leasehold_leases_seq"() end)), l.fencing_token + 1) as n) drawn),
  expires_at = statement_timestamp() + i.ttl * interval '1 microsecond',
  exit_mode = null, prev_exit_mode = l.exit_mode, prev_holder_id = l.holder_id,
  prev_exit_reason = l.exit_reason,
  grant_ttl = i.ttl, grant_contact = nullif(i.contact, ''),
  run_note_token = null, run_note = null,
  past_runs = array[concat(E'\n', l.fencing_token,
    E'\t', coalesce(l.exit_mode, 'expired'),
    E'\t', case when l.run_note_token = l.fencing_token
      then l.run_note end,
    E'\t', case when l.exit_token = l.fencing_token
      then l.exit_reason end,
    E'\t', floor(date_part('epoch', l.acquired_at) * 1000),
    E'\t', floor(date_part('epoch', l.updated_at) * 1000),
    E'\t',
    E'\t', octet_length(l.checkpoint),
    E'\t', replace(replace(replace(l.holder_id,
      E'\x02', E'\x02\x02'), E'\x01', E'\x02\x01'), E'\n', E'\x01'))]
    || l.past_runs[1:8],
  acquired_at = statement_timestamp(),
  updated_at = statement_timestamp(),
  request_id = nullif(i.request, 0),
  checkpoint_seq = null,
  free_since = l.expires_at
from (select $1::text, $2::text, $3::bigint, $4::bigint, $5::text, 1::bigint)
  as i(work_id, holder_id, ttl, request, contact, ord)
where l.work_id between i.work_id and i.work_id
  and case when l.exit_mode is not null
    and l.exit_token = l.fencing_token
    and coalesce(l.exit_reason <> 'unused', l.exit_mode <> 'abandoned')
    and l.run_note_token = l.fencing_token
    and (l.fencing_token
        <= coalesce((pg_sequence_last_value('leasehold_leases_seq'::regclass)), 0)
      or l.fencing_token >= 4611686018427387904)
    then pg_try_advisory_xact_lock(
      hashtextextended($1, hashtext('leasehold_leases')::bigint))
    and pg_advisory_xact_lock(
      hashtextextended($1, 1 + hashtext('leasehold_leases')::bigint))
      is not null end
returning i.ord, l.fencing_token, l.updated_at as now,
  l.prev_exit_mode, l.prev_holder_id,
  octet_length(l.checkpoint)::bigint as state_bytes,
  case when octet_length(l.checkpoint) <= 65536 then l.checkpoint end as state,
  l.free_since as free_since,
  case when l.grant_token = l.fencing_token
    then l.prev_exit_reason end::text as prev_reason;

-- retake many
prepare lh_retake_many as
update "leasehold_leases" l
set holder_id = i.holder_id,
  (fencing_token, grant_token) = (select n, n
    from (select greatest(
      nextval((select case when pg_sequence_last_value('leasehold_leases_seq'::regclass)
          >= (extract(epoch from clock_timestamp()) * 1000000)::bigint
        then 'leasehold_leases_seq'::regclass else "leasehold_leases_seq"() end)), l.fencing_token + 1) as n) drawn),
  expires_at = statement_timestamp() + i.ttl * interval '1 microsecond',
  exit_mode = null, prev_exit_mode = l.exit_mode, prev_holder_id = l.holder_id,
  prev_exit_reason = l.exit_reason,
  grant_ttl = i.ttl, grant_contact = nullif(i.contact, ''),
  run_note_token = null, run_note = null,
  past_runs = array[concat(E'\n', l.fencing_token,
    E'\t', coalesce(l.exit_mode, 'expired'),
    E'\t', case when l.run_note_token = l.fencing_token
      then l.run_note end,
    E'\t', case when l.exit_token = l.fencing_token
      then l.exit_reason end,
    E'\t', floor(date_part('epoch', l.acquired_at) * 1000),
    E'\t', floor(date_part('epoch', l.updated_at) * 1000),
    E'\t',
    E'\t', octet_length(l.checkpoint),
    E'\t', replace(replace(replace(l.holder_id,
      E'\x02', E'\x02\x02'), E'\x01', E'\x02\x01'), E'\n', E'\x01'))]
    || l.past_runs[1:8],
  acquired_at = statement_timestamp(),
  updated_at = statement_timestamp(),
  request_id = nullif(i.request, 0),
  checkpoint_seq = null,
  free_since = l.expires_at
from (select unnest($1::text[]), unnest($2::text[]), unnest($3::bigint[]),
    unnest($4::bigint[]), unnest($5::text[]), generate_series(1, cardinality($1)))
  as i(work_id, holder_id, ttl, request, contact, ord)
where l.work_id between i.work_id and i.work_id
  and case when l.exit_mode is not null
    and l.exit_token = l.fencing_token
    and coalesce(l.exit_reason <> 'unused', l.exit_mode <> 'abandoned')
    and l.run_note_token = l.fencing_token
    and (l.fencing_token
        <= coalesce((select pg_sequence_last_value('leasehold_leases_seq'::regclass)), 0)
      or l.fencing_token >= 4611686018427387904)
    then true end
returning i.ord, l.fencing_token, l.updated_at as now,
  l.prev_exit_mode, l.prev_holder_id,
  octet_length(l.checkpoint)::bigint as state_bytes,
  case when octet_length(l.checkpoint) <= $6::bigint then l.checkpoint end as state,
  l.free_since as free_since,
  case when l.grant_token = l.fencing_token
    then l.prev_exit_reason end::text as prev_reason;
