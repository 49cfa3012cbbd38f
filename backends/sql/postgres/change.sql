-- SPDX-License-Identifier: Apache-2.0
-- Generated from ../templates/postgres/change.sql.in; see ../README.md.
--
-- PostgreSQL: changing leases by their tokens. Each statement changes a row or
-- skips it, which is twice as fast as reading it first. Rows arrive in lock
-- order, and the server rechecks one that changed during the wait. `ord` is the
-- position of a row in the arrays, from 1.

-- renew
prepare lh_renew as
update "leasehold_leases" l
set expires_at = greatest(l.expires_at, statement_timestamp() + i.ttl),
  updated_at = statement_timestamp()
from (select $1::text, $2::text, $3::bigint, $4::interval, 1::bigint)
  as i(work_id, holder_id, number, ttl, ord)
where l.work_id between i.work_id and i.work_id
  and l.holder_id = i.holder_id and l.fencing_token = i.number
  and l.exit_mode is null and l.expires_at > statement_timestamp()
returning i.ord, l.expires_at, l.updated_at as now;

-- renew many
prepare lh_renew_many as
update "leasehold_leases" l
set expires_at = greatest(l.expires_at, statement_timestamp() + i.ttl),
  updated_at = statement_timestamp()
from (select unnest($1::text[]), unnest($2::text[]), unnest($3::bigint[]),
    unnest($4::interval[]), generate_series(1, cardinality($1)))
  as i(work_id, holder_id, number, ttl, ord)
where l.work_id between i.work_id and i.work_id
  and l.holder_id = i.holder_id and l.fencing_token = i.number
  and l.exit_mode is null and l.expires_at > statement_timestamp()
returning i.ord, l.expires_at, l.updated_at as now;

-- renew_alike
-- The fast path of `renew`, for one holder and one ttl. Its only result row has
-- the number of renewed leases and their latest expiry.
prepare lh_renew_alike as
with u as (
  update "leasehold_leases" l
  set expires_at = greatest(l.expires_at, statement_timestamp() + i.ttl),
    updated_at = statement_timestamp()
  from (select unnest($1::text[]), unnest($2::bigint[]), $3::text, $4::interval)
    as i(work_id, number, holder_id, ttl)
  where l.work_id between i.work_id and i.work_id
    and l.holder_id = i.holder_id and l.fencing_token = i.number
    and l.exit_mode is null and l.expires_at > statement_timestamp()
  returning l.expires_at
)
select count(*) as found, max(u.expires_at) as expires_at,
  statement_timestamp() as now
from u;

-- checkpoint
-- A stale checkpoint extends the lease, but does not replace the state.
prepare lh_checkpoint as
update "leasehold_leases" l
set expires_at = greatest(l.expires_at, statement_timestamp() + i.ttl),
  updated_at = statement_timestamp(),
  checkpoint = case when i.sequence = 0
      or i.sequence > coalesce(l.checkpoint_seq, 0) then i.state
    else l.checkpoint end,
  checkpoint_seq = greatest(coalesce(l.checkpoint_seq, 0), i.sequence)
from (select $1::text, $2::text, $3::bigint, $4::interval, $5::bigint,
    $6::bytea, 1::bigint)
  as i(work_id, holder_id, number, ttl, sequence, state, ord)
where l.work_id between i.work_id and i.work_id
  and l.holder_id = i.holder_id and l.fencing_token = i.number
  and l.exit_mode is null
returning i.ord, l.expires_at, l.updated_at as now;

-- checkpoint many
prepare lh_checkpoint_many as
update "leasehold_leases" l
set expires_at = greatest(l.expires_at, statement_timestamp() + i.ttl),
  updated_at = statement_timestamp(),
  checkpoint = case when i.sequence = 0
      or i.sequence > coalesce(l.checkpoint_seq, 0) then i.state
    else l.checkpoint end,
  checkpoint_seq = greatest(coalesce(l.checkpoint_seq, 0), i.sequence)
from (select unnest($1::text[]), unnest($2::text[]), unnest($3::bigint[]),
    unnest($4::interval[]), unnest($5::bigint[]), unnest($6::bytea[]), generate_series(1, cardinality($1)))
  as i(work_id, holder_id, number, ttl, sequence, state, ord)
where l.work_id between i.work_id and i.work_id
  and l.holder_id = i.holder_id and l.fencing_token = i.number
  and l.exit_mode is null
returning i.ord, l.expires_at, l.updated_at as now;

-- release
-- In `flags`, 1 announces the release and 2 clears the state.
-- `unflushed` skips the wait for the disk.
prepare lh_release as
update "leasehold_leases" l
set exit_mode = i.mode,
  checkpoint = case when i.flags & 2 = 0 then l.checkpoint end,
  expires_at = statement_timestamp() - interval '1 millisecond',
  updated_at = statement_timestamp(),
  exit_token = i.number, exit_reason = i.reason,
  success_began_at = case when i.mode <> 'abandoned' and i.reason is null
    then l.acquired_at else l.success_began_at end,
  success_ended_at = case when i.mode <> 'abandoned' and i.reason is null
    then statement_timestamp() else l.success_ended_at end,
  run_note_token = i.number, run_note = nullif(i.note, '')
from (select $1::text, $2::text, $3::bigint, $4::text, $5::bigint,
    $6::text, $7::text, 1::bigint)
  as i(work_id, holder_id, number, mode, flags, reason, note, ord)
where l.work_id between i.work_id and i.work_id
  and l.holder_id = i.holder_id and l.fencing_token = i.number
  and l.exit_mode is null and l.expires_at > statement_timestamp()
returning i.ord, l.expires_at, l.updated_at as now,
  case when i.flags & 1 > 0 then pg_notify('leasehold_2c84ce7f5c3a4f4c', l.work_id)::text end;

-- release many
prepare lh_release_many as
update "leasehold_leases" l
set exit_mode = i.mode,
  checkpoint = case when i.flags & 2 = 0 then l.checkpoint end,
  expires_at = statement_timestamp() - interval '1 millisecond',
  updated_at = statement_timestamp(),
  exit_token = i.number, exit_reason = i.reason,
  success_began_at = case when i.mode <> 'abandoned' and i.reason is null
    then l.acquired_at else l.success_began_at end,
  success_ended_at = case when i.mode <> 'abandoned' and i.reason is null
    then statement_timestamp() else l.success_ended_at end,
  run_note_token = i.number, run_note = nullif(i.note, '')
from (select unnest($1::text[]), unnest($2::text[]), unnest($3::bigint[]),
    unnest($4::text[]), unnest($5::bigint[]), unnest($6::text[]),
    unnest($7::text[]), generate_series(1, cardinality($1)))
  as i(work_id, holder_id, number, mode, flags, reason, note, ord)
where l.work_id between i.work_id and i.work_id
  and l.holder_id = i.holder_id and l.fencing_token = i.number
  and l.exit_mode is null and l.expires_at > statement_timestamp()
returning i.ord, l.expires_at, l.updated_at as now,
  case when i.flags & 1 > 0 then pg_notify('leasehold_2c84ce7f5c3a4f4c', l.work_id)::text end;

-- release unflushed
prepare lh_release_unflushed as
update "leasehold_leases" l
set exit_mode = i.mode,
  checkpoint = case when i.flags & 2 = 0 then l.checkpoint end,
  expires_at = statement_timestamp() - interval '1 millisecond',
  updated_at = statement_timestamp(),
  exit_token = i.number, exit_reason = i.reason,
  success_began_at = case when i.mode <> 'abandoned' and i.reason is null
    then l.acquired_at else l.success_began_at end,
  success_ended_at = case when i.mode <> 'abandoned' and i.reason is null
    then statement_timestamp() else l.success_ended_at end,
  run_note_token = i.number, run_note = nullif(i.note, '')
from (select $1::text, $2::text, $3::bigint, $4::text, $5::bigint,
    $6::text, $7::text, 1::bigint)
  as i(work_id, holder_id, number, mode, flags, reason, note, ord)
where l.work_id between i.work_id and i.work_id
  and l.holder_id = i.holder_id and l.fencing_token = i.number
  and l.exit_mode is null and l.expires_at > statement_timestamp()
returning i.ord, l.expires_at, l.updated_at as now,
  case when i.flags & 1 > 0 then pg_notify('leasehold_2c84ce7f5c3a4f4c', l.work_id)::text end,
  (select set_config('synchronous_commit', 'off', true));

-- release standing
prepare lh_release_standing as
update "leasehold_leases" l
set exit_mode = i.mode,
  checkpoint = case when i.flags & 2 = 0 then l.checkpoint end,
  expires_at = statement_timestamp() - interval '1 millisecond',
  updated_at = statement_timestamp(),
  exit_token = i.number, exit_reason = i.reason,
  success_began_at = case when i.mode <> 'abandoned' and i.reason is null
    then l.acquired_at else l.success_began_at end,
  success_ended_at = case when i.mode <> 'abandoned' and i.reason is null
    then statement_timestamp() else l.success_ended_at end,
  run_note_token = i.number, run_note = nullif(i.note, ''),
  standing = coalesce(nullif(i.standing, ''), l.standing)
from (select $1::text, $2::text, $3::bigint, $4::text, $5::bigint,
    $6::text, $7::text, 1::bigint, $8::text)
  as i(work_id, holder_id, number, mode, flags, reason, note, ord, standing)
where l.work_id between i.work_id and i.work_id
  and l.holder_id = i.holder_id and l.fencing_token = i.number
  and l.exit_mode is null and l.expires_at > statement_timestamp()
returning i.ord, l.expires_at, l.updated_at as now,
  case when i.flags & 1 > 0 then pg_notify('leasehold_2c84ce7f5c3a4f4c', l.work_id)::text end;

-- flush
-- Returns once all earlier commits are on disk, and on synchronous standbys.
select pg_logical_emit_message(true, 'leasehold', '');

-- rewrite
-- Writes rows unchanged, so that a repeated request waits for standbys too.
prepare lh_rewrite as
update "leasehold_leases" l set updated_at = l.updated_at
from (select $1::text, $2::text, $3::bigint, $4::bigint, 1::bigint)
  as i(work_id, holder_id, number, released, ord)
where l.work_id between i.work_id and i.work_id
  and l.holder_id = i.holder_id and l.fencing_token = i.number
  and (l.exit_mode is null) = (i.released = 0)
returning i.ord;

-- rewrite many
prepare lh_rewrite_many as
update "leasehold_leases" l set updated_at = l.updated_at
from (select unnest($1::text[]), unnest($2::text[]), unnest($3::bigint[]),
    unnest($4::bigint[]), generate_series(1, cardinality($1)))
  as i(work_id, holder_id, number, released, ord)
where l.work_id between i.work_id and i.work_id
  and l.holder_id = i.holder_id and l.fencing_token = i.number
  and (l.exit_mode is null) = (i.released = 0)
returning i.ord;

-- fence
-- The token is drawn after the row is read, and again if the row has changed.
prepare lh_fence as
update "leasehold_leases" l
set
  (fencing_token, grant_token, exit_token) = (select n, n,
      case when l.exit_reason = 'unused' and l.exit_token = l.fencing_token then n end
    from (select greatest(
      nextval((select case when pg_sequence_last_value('leasehold_leases_seq'::regclass)
          >= (extract(epoch from clock_timestamp()) * 1000000)::bigint
        then 'leasehold_leases_seq'::regclass else "leasehold_leases_seq"() end)), l.fencing_token + 1) as n) drawn),
  expires_at = least(l.expires_at, statement_timestamp() + i.ttl),
  updated_at = statement_timestamp(),
  request_id = null, checkpoint_seq = null,
  grant_contact = null,
  prev_exit_reason = case when l.grant_token = l.fencing_token
    then l.prev_exit_reason end,
  past_runs = case
    when (not coalesce(
        l.exit_reason = 'unused' and l.exit_token = l.fencing_token, false)
      and (l.request_id is not null or coalesce(l.run_note_token, 1) <> 0))
    then array[concat(E'\n', l.fencing_token,
      E'\t', case when l.expires_at < statement_timestamp()
        then 'expired' else 'broken' end,
      E'\t', concat(i.note, '&', case when l.run_note_token = l.fencing_token
        then l.run_note end),
      E'\t', case when l.exit_token = l.fencing_token
        then l.exit_reason end,
      E'\t', floor(date_part('epoch', l.acquired_at) * 1000),
      E'\t', floor(date_part('epoch', l.updated_at) * 1000),
      E'\t', case when l.exit_mode is null then floor(date_part('epoch',
        least(l.expires_at, statement_timestamp())) * 1000) end,
      E'\t', octet_length(l.checkpoint),
      E'\t', replace(replace(replace(l.holder_id,
        E'\x02', E'\x02\x02'), E'\x01', E'\x02\x01'), E'\n', E'\x01'))]
      || l.past_runs[1:8]
    else l.past_runs end,
  last_failed_run = case
    when (not coalesce(
        l.exit_reason = 'unused' and l.exit_token = l.fencing_token, false)
      and (l.request_id is not null or coalesce(l.run_note_token, 1) <> 0))
    then concat(E'\n', l.fencing_token,
      E'\t', case when l.expires_at < statement_timestamp()
        then 'expired' else 'broken' end,
      E'\t', concat(i.note, '&', case when l.run_note_token = l.fencing_token
        then l.run_note end),
      E'\t', case when l.exit_token = l.fencing_token
        then l.exit_reason end,
      E'\t', floor(date_part('epoch', l.acquired_at) * 1000),
      E'\t', floor(date_part('epoch', l.updated_at) * 1000),
      E'\t', case when l.exit_mode is null then floor(date_part('epoch',
        least(l.expires_at, statement_timestamp())) * 1000) end,
      E'\t', octet_length(l.checkpoint),
      E'\t', replace(replace(replace(l.holder_id,
        E'\x02', E'\x02\x02'), E'\x01', E'\x02\x01'), E'\n', E'\x01'))
    else l.last_failed_run end,
  run_note_token = 0
from (select $1::text, $2::text, $3::bigint, $4::interval, $5::text, 1::bigint)
  as i(work_id, holder_id, number, ttl, note, ord)
where l.work_id between i.work_id and i.work_id
  and l.holder_id = i.holder_id and l.fencing_token = i.number
  and l.exit_mode is null
returning i.ord, l.expires_at, l.updated_at as now,
  pg_notify('leasehold_2c84ce7f5c3a4f4c', l.work_id)::text;

-- fence many
prepare lh_fence_many as
update "leasehold_leases" l
set
  (fencing_token, grant_token, exit_token) = (select n, n,
      case when l.exit_reason = 'unused' and l.exit_token = l.fencing_token then n end
    from (select greatest(
      nextval((select case when pg_sequence_last_value('leasehold_leases_seq'::regclass)
          >= (extract(epoch from clock_timestamp()) * 1000000)::bigint
        then 'leasehold_leases_seq'::regclass else "leasehold_leases_seq"() end)), l.fencing_token + 1) as n) drawn),
  expires_at = least(l.expires_at, statement_timestamp() + i.ttl),
  updated_at = statement_timestamp(),
  request_id = null, checkpoint_seq = null,
  grant_contact = null,
  prev_exit_reason = case when l.grant_token = l.fencing_token
    then l.prev_exit_reason end,
  past_runs = case
    when (not coalesce(
        l.exit_reason = 'unused' and l.exit_token = l.fencing_token, false)
      and (l.request_id is not null or coalesce(l.run_note_token, 1) <> 0))
    then array[concat(E'\n', l.fencing_token,
      E'\t', case when l.expires_at < statement_timestamp()
        then 'expired' else 'broken' end,
      E'\t', concat(i.note, '&', case when l.run_note_token = l.fencing_token
        then l.run_note end),
      E'\t', case when l.exit_token = l.fencing_token
        then l.exit_reason end,
      E'\t', floor(date_part('epoch', l.acquired_at) * 1000),
      E'\t', floor(date_part('epoch', l.updated_at) * 1000),
      E'\t', case when l.exit_mode is null then floor(date_part('epoch',
        least(l.expires_at, statement_timestamp())) * 1000) end,
      E'\t', octet_length(l.checkpoint),
      E'\t', replace(replace(replace(l.holder_id,
        E'\x02', E'\x02\x02'), E'\x01', E'\x02\x01'), E'\n', E'\x01'))]
      || l.past_runs[1:8]
    else l.past_runs end,
  last_failed_run = case
    when (not coalesce(
        l.exit_reason = 'unused' and l.exit_token = l.fencing_token, false)
      and (l.request_id is not null or coalesce(l.run_note_token, 1) <> 0))
    then concat(E'\n', l.fencing_token,
      E'\t', case when l.expires_at < statement_timestamp()
        then 'expired' else 'broken' end,
      E'\t', concat(i.note, '&', case when l.run_note_token = l.fencing_token
        then l.run_note end),
      E'\t', case when l.exit_token = l.fencing_token
        then l.exit_reason end,
      E'\t', floor(date_part('epoch', l.acquired_at) * 1000),
      E'\t', floor(date_part('epoch', l.updated_at) * 1000),
      E'\t', case when l.exit_mode is null then floor(date_part('epoch',
        least(l.expires_at, statement_timestamp())) * 1000) end,
      E'\t', octet_length(l.checkpoint),
      E'\t', replace(replace(replace(l.holder_id,
        E'\x02', E'\x02\x02'), E'\x01', E'\x02\x01'), E'\n', E'\x01'))
    else l.last_failed_run end,
  run_note_token = 0
from (select unnest($1::text[]), unnest($2::text[]), unnest($3::bigint[]),
    unnest($4::interval[]), unnest($5::text[]), generate_series(1, cardinality($1)))
  as i(work_id, holder_id, number, ttl, note, ord)
where l.work_id between i.work_id and i.work_id
  and l.holder_id = i.holder_id and l.fencing_token = i.number
  and l.exit_mode is null
returning i.ord, l.expires_at, l.updated_at as now,
  pg_notify('leasehold_2c84ce7f5c3a4f4c', l.work_id)::text;

-- forget
-- Skips a row whose token the sequence has not reached.
prepare lh_forget as
with s as materialized (
  select count(pg_advisory_xact_lock(hashoid('"leasehold_leases"'::regclass),
    x.bucket)) as taken
  from (select distinct 63 & hashtext(i.work_id) as bucket
    from (select $1::text, $2::text, $3::bigint, 1::bigint)
      as i(work_id, holder_id, number, ord) order by 1) x
)
delete from "leasehold_leases" l
using (select $1::text, $2::text, $3::bigint, 1::bigint)
  as i(work_id, holder_id, number, ord)
where l.work_id between i.work_id and i.work_id
  and l.holder_id = i.holder_id and l.fencing_token = i.number
  and (select s.taken from s) > 0
  and (l.fencing_token
      <= coalesce((pg_sequence_last_value('leasehold_leases_seq'::regclass)), 0)
    or l.fencing_token >= 4611686018427387904)
returning i.ord, l.expires_at, statement_timestamp() as now,
  pg_notify('leasehold_2c84ce7f5c3a4f4c', l.work_id)::text;

-- forget many
prepare lh_forget_many as
with s as materialized (
  select count(pg_advisory_xact_lock(hashoid('"leasehold_leases"'::regclass),
    x.bucket)) as taken
  from (select distinct 63 & hashtext(i.work_id) as bucket
    from (select unnest($1::text[]), unnest($2::text[]), unnest($3::bigint[]), generate_series(1, cardinality($1)))
      as i(work_id, holder_id, number, ord) order by 1) x
)
delete from "leasehold_leases" l
using (select unnest($1::text[]), unnest($2::text[]), unnest($3::bigint[]), generate_series(1, cardinality($1)))
  as i(work_id, holder_id, number, ord)
where l.work_id between i.work_id and i.work_id
  and l.holder_id = i.holder_id and l.fencing_token = i.number
  and (select s.taken from s) > 0
  and (l.fencing_token
      <= coalesce((pg_sequence_last_value('leasehold_leases_seq'::regclass)), 0)
    or l.fencing_token >= 4611686018427387904)
returning i.ord, l.expires_at, statement_timestamp() as now,
  pg_notify('leasehold_2c84ce7f5c3a4f4c', l.work_id)::text;

-- sweep
-- Deletes up to $4 rows after work ID $1 that are older than $2 microseconds:
-- retired ones, and unless $3 is 0 also lapsed ones but wishes and entities.
prepare lh_sweep as
with c as materialized (
  select l.work_id from "leasehold_leases" l
  where l.work_id collate "C" > $1::text
    and case when l.updated_at
        < statement_timestamp() - $2::bigint * interval '1 microsecond'
      and (l.exit_mode is not null or l.expires_at < statement_timestamp())
      and (l.exit_mode = 'retired' or case
        case
          when l.exit_reason = 'unused' and l.exit_token = l.fencing_token
          then l.prev_exit_mode else coalesce(l.exit_mode, 'expired') end
        when 'retired' then true
        when 'expired' then $3::bigint <> 0 and l.work_id collate "C" not like 'leasehold:wish/%'
          and l.work_id collate "C" not like 'leasehold.entity/%'
        when 'none' then l.exit_mode is null
          and $3::bigint <> 0 and l.work_id collate "C" not like 'leasehold:wish/%'
            and l.work_id collate "C" not like 'leasehold.entity/%' end)
      then (select pg_advisory_xact_lock(
          hashoid('"leasehold_leases"'::regclass), 64) is not null)
        and pg_try_advisory_xact_lock(
          hashoid('"leasehold_leases"'::regclass), 63 & hashtext(l.work_id)) end
  order by l.work_id collate "C" limit $4::bigint
  for update skip locked
), d as (
  delete from "leasehold_leases" l using c
  where l.work_id between c.work_id and c.work_id
    and (l.fencing_token
        <= coalesce((pg_sequence_last_value('leasehold_leases_seq'::regclass)), 0)
      or l.fencing_token >= 4611686018427387904)
  returning l.work_id
)
select (select count(*) from c) as found, (select count(*) from d) as deleted,
  (select max(c.work_id collate "C") from c) as work_id;
