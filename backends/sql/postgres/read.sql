-- SPDX-License-Identifier: Apache-2.0
-- Generated from ../templates/postgres/read.sql.in; see ../README.md.
--
-- PostgreSQL: reading leases.

-- read
-- The rows that match tokens, with states of up to $4 bytes. The first result
-- row has only `now` and `is_replica`.
prepare lh_read as
select statement_timestamp() as now,
  pg_is_in_recovery()::int::bigint as is_replica, null::bigint as ord,
  null::timestamptz as expires_at, null::text as prev_exit_mode,
  null::text as prev_holder_id, null::bigint as state_bytes,
  null::bytea as state, null::text as exit_mode, null::text as prev_reason
union all
select null, null, i.ord, l.expires_at, l.prev_exit_mode, l.prev_holder_id,
  octet_length(l.checkpoint)::bigint,
  case when octet_length(l.checkpoint) <= $4::bigint then l.checkpoint end,
  l.exit_mode,
  case when l.grant_token = l.fencing_token
    then l.prev_exit_reason end
from (select $1::text, $2::text, $3::bigint, 1::bigint)
  as i(work_id, holder_id, number, ord)
join "leasehold_leases" l on l.work_id between i.work_id and i.work_id
where l.holder_id = i.holder_id and l.fencing_token = i.number;

-- read many
prepare lh_read_many as
select statement_timestamp() as now,
  pg_is_in_recovery()::int::bigint as is_replica, null::bigint as ord,
  null::timestamptz as expires_at, null::text as prev_exit_mode,
  null::text as prev_holder_id, null::bigint as state_bytes,
  null::bytea as state, null::text as exit_mode, null::text as prev_reason
union all
select null, null, i.ord, l.expires_at, l.prev_exit_mode, l.prev_holder_id,
  octet_length(l.checkpoint)::bigint,
  case when octet_length(l.checkpoint) <= $4::bigint then l.checkpoint end,
  l.exit_mode,
  case when l.grant_token = l.fencing_token
    then l.prev_exit_reason end
from (select unnest($1::text[]), unnest($2::text[]), unnest($3::bigint[]), generate_series(1, cardinality($1)))
  as i(work_id, holder_id, number, ord)
join "leasehold_leases" l on l.work_id between i.work_id and i.work_id
where l.holder_id = i.holder_id and l.fencing_token = i.number;

-- locked
-- After a lock timeout: the rows of the batch that are locked.
prepare lh_locked as
with f as materialized (
  select l.work_id from unnest($1::text[]) with ordinality as i(work_id, ord)
  join "leasehold_leases" l on l.work_id between i.work_id and i.work_id
  for no key update of l skip locked
)
select i.ord from unnest($1::text[]) with ordinality as i(work_id, ord)
join "leasehold_leases" l on l.work_id between i.work_id and i.work_id
where not exists (select 1 from f where f.work_id = l.work_id);

-- list
-- Up to $2 rows from work ID $1 on, with states of up to $3 bytes. $4 is 1 to
-- include the row of $1. `history` lacks the line of the run that the row
-- shows, which would cost the server a third of its time: if that run needs
-- one, `line_note` is not null.
prepare lh_list as
select statement_timestamp() as now,
  pg_is_in_recovery()::int::bigint as is_replica, page.*
from (select 1) as one left join lateral (
  select l.work_id, l.holder_id, l.fencing_token, l.expires_at, l.acquired_at,
    l.updated_at, l.exit_mode, l.prev_exit_mode, l.prev_holder_id,
    octet_length(l.checkpoint)::bigint as state_bytes,
    case when octet_length(l.checkpoint) <= $3::bigint
      then l.checkpoint end as state
  from "leasehold_leases" l
  where l.work_id collate "C" >= $1::text
    and ($4::bigint = 1 or l.work_id <> $1::text)
  order by l.work_id collate "C" limit $2::bigint
) page on true;

-- list bounded
prepare lh_list_bounded as
select statement_timestamp() as now,
  pg_is_in_recovery()::int::bigint as is_replica, page.*
from (select 1) as one left join lateral (
  select l.work_id, l.holder_id, l.fencing_token, l.expires_at, l.acquired_at,
    l.updated_at, l.exit_mode, l.prev_exit_mode, l.prev_holder_id,
    octet_length(l.checkpoint)::bigint as state_bytes,
    case when octet_length(l.checkpoint) <= $3::bigint
      then l.checkpoint end as state
  from "leasehold_leases" l
  where l.work_id collate "C" >= $1::text
    and l.work_id collate "C" < $5::text
    and ($4::bigint = 1 or l.work_id <> $1::text)
  order by l.work_id collate "C" limit $2::bigint
) page on true;

-- list with_details
prepare lh_list_with_details as
select statement_timestamp() as now,
  pg_is_in_recovery()::int::bigint as is_replica, page.*
from (select 1) as one left join lateral (
  select l.work_id, l.holder_id, l.fencing_token, l.expires_at, l.acquired_at,
    l.updated_at, l.exit_mode, l.prev_exit_mode, l.prev_holder_id,
    octet_length(l.checkpoint)::bigint as state_bytes,
    case when octet_length(l.checkpoint) <= $3::bigint
      then l.checkpoint end as state,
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
  from "leasehold_leases" l
  where l.work_id collate "C" >= $1::text
    and ($4::bigint = 1 or l.work_id <> $1::text)
  order by l.work_id collate "C" limit $2::bigint
) page on true;

-- list bounded with_details
prepare lh_list_bounded_with_details as
select statement_timestamp() as now,
  pg_is_in_recovery()::int::bigint as is_replica, page.*
from (select 1) as one left join lateral (
  select l.work_id, l.holder_id, l.fencing_token, l.expires_at, l.acquired_at,
    l.updated_at, l.exit_mode, l.prev_exit_mode, l.prev_holder_id,
    octet_length(l.checkpoint)::bigint as state_bytes,
    case when octet_length(l.checkpoint) <= $3::bigint
      then l.checkpoint end as state,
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
  from "leasehold_leases" l
  where l.work_id collate "C" >= $1::text
    and l.work_id collate "C" < $5::text
    and ($4::bigint = 1 or l.work_id <> $1::text)
  order by l.work_id collate "C" limit $2::bigint
) page on true;

-- list with_details with_history
prepare lh_list_with_details_with_history as
select statement_timestamp() as now,
  pg_is_in_recovery()::int::bigint as is_replica, page.*
from (select 1) as one left join lateral (
  select l.work_id, l.holder_id, l.fencing_token, l.expires_at, l.acquired_at,
    l.updated_at, l.exit_mode, l.prev_exit_mode, l.prev_holder_id,
    octet_length(l.checkpoint)::bigint as state_bytes,
    case when octet_length(l.checkpoint) <= $3::bigint
      then l.checkpoint end as state,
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
    concat(array_to_string(l.past_runs, ''), E'\n-', l.last_failed_run)
      as history, l.standing,
    case when (not coalesce(
        l.exit_reason = 'unused' and l.exit_token = l.fencing_token, false)
      and (l.request_id is not null or coalesce(l.run_note_token, 1) <> 0))
      then coalesce(case when l.run_note_token = l.fencing_token
        then l.run_note end, '') end as line_note
  from "leasehold_leases" l
  where l.work_id collate "C" >= $1::text
    and ($4::bigint = 1 or l.work_id <> $1::text)
  order by l.work_id collate "C" limit $2::bigint
) page on true;

-- list bounded with_details with_history
prepare lh_list_bounded_with_details_with_history as
select statement_timestamp() as now,
  pg_is_in_recovery()::int::bigint as is_replica, page.*
from (select 1) as one left join lateral (
  select l.work_id, l.holder_id, l.fencing_token, l.expires_at, l.acquired_at,
    l.updated_at, l.exit_mode, l.prev_exit_mode, l.prev_holder_id,
    octet_length(l.checkpoint)::bigint as state_bytes,
    case when octet_length(l.checkpoint) <= $3::bigint
      then l.checkpoint end as state,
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
    concat(array_to_string(l.past_runs, ''), E'\n-', l.last_failed_run)
      as history, l.standing,
    case when (not coalesce(
        l.exit_reason = 'unused' and l.exit_token = l.fencing_token, false)
      and (l.request_id is not null or coalesce(l.run_note_token, 1) <> 0))
      then coalesce(case when l.run_note_token = l.fencing_token
        then l.run_note end, '') end as line_note
  from "leasehold_leases" l
  where l.work_id collate "C" >= $1::text
    and l.work_id collate "C" < $5::text
    and ($4::bigint = 1 or l.work_id <> $1::text)
  order by l.work_id collate "C" limit $2::bigint
) page on true;

-- changes
-- The sums of the rows from $1 up to $2, and those updated since $3, with their
-- states unless the digest is $4. See fleet_mirror.hpp.
prepare lh_changes as
select statement_timestamp() as now,
  pg_is_in_recovery()::int::bigint as is_replica, s.sum, s.digest,
  l.work_id, l.holder_id, l.fencing_token, l.expires_at, l.acquired_at,
  l.updated_at, l.exit_mode, l.prev_exit_mode, l.prev_holder_id,
  octet_length(l.checkpoint)::bigint as state_bytes,
  case when s.digest <> $4::bigint then l.checkpoint end as state
from (
  select sum((date_part('epoch', updated_at) * 1e6)::bigint % 1000000007
      + (date_part('epoch', expires_at) * 1e6)::bigint % 1000000007
      + coalesce(octet_length(checkpoint), 0) + 1)::bigint as sum,
    sum(abs(hash_array_extended(
      array[int8send(fencing_token) || coalesce(checkpoint, '')], 0) >> 23)
      )::bigint as digest
  from "leasehold_leases"
  where work_id collate "C" >= $1::text and work_id collate "C" < $2::text
) s left join "leasehold_leases" l
  on l.work_id collate "C" >= $1::text and l.work_id collate "C" < $2::text
  and l.updated_at >= to_timestamp($3::bigint::float8 / 1e6);

-- digests
-- One digest for each range of work IDs, as digest::add computes it.
prepare lh_digests as
select i.ord, d.count, d.sum
from unnest($1::text[], $2::text[]) with ordinality as i(low, high, ord),
lateral (
  select count(*), sum(
    x.seed * x.seed % 1000000007 * x.seed % 1000000007 * x.state)::bigint
  from (
    select (l.fencing_token % 1000000007 + 1000000007 / 3) % 1000000007 as seed,
      case when l.exit_mode = 'retired' then 4
        when l.exit_mode is not null then 3
        when l.expires_at >= statement_timestamp() then 1 else 2 end as state
    from "leasehold_leases" l
    where l.work_id collate "C" > i.low and l.work_id collate "C" <= i.high
    offset 0
  ) x
) d;

-- columns
-- Tells worklease's table from one of an older format.
select attname::text as name from pg_attribute
where attrelid = '"leasehold_leases"'::regclass and attnum > 0;

-- identity
-- Runs at the start of each session if the URL lists several hosts. It agrees
-- with `identity_search`.
select pg_is_in_recovery() as is_replica, (
  select coalesce(encode(checkpoint, 'escape'), prev_holder_id, holder_id)
  from "leasehold_leases" where work_id = 'leasehold:identity') as name;

-- server
-- Runs at the start of each session. `denied_user` is not null if row level
-- security hides the table's rows from this user.
select pg_backend_pid() as pid, current_setting('fsync', true) as fsync,
  current_setting('leasehold.durability', true) as durability,
  (select quote_ident(current_user)
    from (select to_regclass('"leasehold_leases"')::oid as oid) t
    where row_security_active(t.oid) and exists (
      select from unnest('{r,a,w,d}'::"char"[]) as x(command)
      where not exists (select from pg_policy p where p.polrelid = t.oid
        and p.polpermissive and p.polcmd in ('*', x.command)
        and exists (select from unnest(p.polroles) r
          where r = 0 or pg_has_role(r, 'usage'))))) as denied_user;
