-- SPDX-License-Identifier: Apache-2.0
-- Generated from ../templates/postgres/transfer.sql.in; see ../README.md.
--
-- PostgreSQL: `leasehold export`, `import` and `unseal`. The seal is a check
-- constraint, whose name ends with its word.

-- seal_grants
do $do$ declare name text; begin
  perform set_config('lock_timeout', '1500ms', true);
  lock table "leasehold_leases";
  if coalesce((select substr(conname, 18) from pg_constraint
  where conrelid = '"leasehold_leases"'::regclass
    and starts_with(conname, 'leasehold_sealed_')), '') <> '' then
    raise sqlstate 'LH002';
  end if;
  for name in select conname from pg_constraint
  where conrelid = '"leasehold_leases"'::regclass
    and starts_with(conname, 'leasehold_sealed_')
  loop
    execute format('alter table "leasehold_leases" drop constraint %I', name);
  end loop;
  execute format('alter table "leasehold_leases"
    add constraint leasehold_sealed_moved check (acquired_at < %L) not valid',
    clock_timestamp());
end $do$;

-- seal_writes
-- Refuses all writes but those of an import.
do $do$ declare name text; begin
  perform set_config('lock_timeout', '1500ms', true);
  lock table "leasehold_leases";
  if coalesce((select substr(conname, 18) from pg_constraint
  where conrelid = '"leasehold_leases"'::regclass
    and starts_with(conname, 'leasehold_sealed_')), '') <> 'moved' then
    raise sqlstate 'LH002';
  end if;
  for name in select conname from pg_constraint
  where conrelid = '"leasehold_leases"'::regclass
    and starts_with(conname, 'leasehold_sealed_')
  loop
    execute format('alter table "leasehold_leases" drop constraint %I', name);
  end loop;
  alter table "leasehold_leases" add constraint leasehold_sealed_moved check (
    current_setting('leasehold.importing', true) is not distinct from 'on')
    not valid;
end $do$;

-- read_seal
select coalesce((select substr(conname, 18) from pg_constraint
where conrelid = '"leasehold_leases"'::regclass
  and starts_with(conname, 'leasehold_sealed_')), '') as name;

-- remove_seal
do $do$ declare name text; begin
  perform set_config('lock_timeout', '1500ms', true);
  lock table "leasehold_leases";
  if coalesce((select substr(conname, 18) from pg_constraint
  where conrelid = '"leasehold_leases"'::regclass
    and starts_with(conname, 'leasehold_sealed_')), '') <> 'moved' then
    raise sqlstate 'LH002';
  end if;
  for name in select conname from pg_constraint
  where conrelid = '"leasehold_leases"'::regclass
    and starts_with(conname, 'leasehold_sealed_')
  loop
    execute format('alter table "leasehold_leases" drop constraint %I', name);
  end loop;
end $do$;

-- last_token
select pg_sequence_last_value(s.oid) as last_number
from pg_attrdef e
join pg_attribute a on a.attrelid = e.adrelid and a.attnum = e.adnum
  and a.attname = 'fencing_token'
join pg_depend d on d.classid = 'pg_attrdef'::regclass and d.objid = e.oid
  and d.refclassid = 'pg_class'::regclass
join pg_class s on s.oid = d.refobjid and s.relkind = 'S'
join pg_sequence q on q.seqrelid = s.oid
join pg_class t on t.oid = e.adrelid
where e.adrelid = '"leasehold_leases"'::regclass;

-- raise_tokens
-- Draws the numbers of a narrow gap, in which setval could undo others' draws.
prepare lh_raise_tokens as
select case when $1::bigint - nextval(s.oid) > 1000000
  then setval(s.oid::regclass, $1::bigint)
  else (select max(drawn.n) from (select nextval(s.oid) as n
    from generate_series(1, $1::bigint - pg_sequence_last_value(s.oid))) drawn)
  end
from pg_attrdef e
join pg_attribute a on a.attrelid = e.adrelid and a.attnum = e.adnum
  and a.attname = 'fencing_token'
join pg_depend d on d.classid = 'pg_attrdef'::regclass and d.objid = e.oid
  and d.refclassid = 'pg_class'::regclass
join pg_class s on s.oid = d.refobjid and s.relkind = 'S'
join pg_sequence q on q.seqrelid = s.oid
join pg_class t on t.oid = e.adrelid
where e.adrelid = '"leasehold_leases"'::regclass;

-- export
-- Up to $2 records after work ID $1, with states of up to $3 bytes.
prepare lh_export as
select statement_timestamp() as now,
  l.work_id, l.holder_id, l.fencing_token, l.expires_at, l.acquired_at,
  l.updated_at, l.exit_mode, l.prev_exit_mode, l.prev_holder_id,
  case when l.grant_token = l.fencing_token
    then l.prev_exit_reason end as prev_reason,
  l.grant_schedule as schedule,
  array_to_string(l.past_runs, '') as history, l.last_failed_run, l.standing,
  case when l.run_note_token = l.fencing_token
    then l.run_note end as line_note,
  case when l.request_id is null and l.run_note_token = 0
    then 1 else 0 end as is_recorded,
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
  octet_length(l.checkpoint)::bigint as state_bytes,
  case when octet_length(l.checkpoint) <= $3::bigint
    then l.checkpoint end as state
from "leasehold_leases" l where l.work_id collate "C" > $1::text
order by l.work_id collate "C" limit $2::bigint;

-- import
-- Each element of past_runs keeps the newline that it begins with.
prepare lh_import as
insert into "leasehold_leases" (
  work_id, holder_id, fencing_token, expires_at, acquired_at, updated_at,
  exit_mode, prev_exit_mode, prev_holder_id, grant_token, grant_ttl,
  grant_schedule, prev_exit_reason, exit_token, exit_reason, success_began_at,
  success_ended_at, run_note_token, run_note, past_runs, last_failed_run,
  standing, checkpoint)
select unnest($1::text[]), unnest($2::text[]), unnest($3::bigint[]),
  unnest($4::bigint[]) * interval '1 microsecond' + timestamptz 'epoch',
  unnest($5::bigint[]) * interval '1 microsecond' + timestamptz 'epoch',
  unnest($6::bigint[]) * interval '1 microsecond' + timestamptz 'epoch',
  unnest($7::text[]), unnest($8::text[]), unnest($9::text[]),
  unnest($10::bigint[]), unnest($11::bigint[]), unnest($12::bigint[]),
  unnest($13::text[]), unnest($14::bigint[]), unnest($15::text[]),
  unnest($16::bigint[]) * interval '1 microsecond' + timestamptz 'epoch',
  unnest($17::bigint[]) * interval '1 microsecond' + timestamptz 'epoch',
  unnest($18::bigint[]), unnest($19::text[]),
  string_to_array(substr(replace(unnest($20::text[]), E'\n', E'\n\n\n'), 3),
    E'\n\n'),
  unnest($21::text[]), unnest($22::text[]), unnest($23::bytea[])
where (select set_config('leasehold.importing', 'on', true)) = 'on'
  and coalesce((select substr(conname, 18) from pg_constraint
  where conrelid = '"leasehold_leases"'::regclass
    and starts_with(conname, 'leasehold_sealed_')), '') = any ($24::text[]);

-- import replacing
prepare lh_import_replacing as
insert into "leasehold_leases" (
  work_id, holder_id, fencing_token, expires_at, acquired_at, updated_at,
  exit_mode, prev_exit_mode, prev_holder_id, grant_token, grant_ttl,
  grant_schedule, prev_exit_reason, exit_token, exit_reason, success_began_at,
  success_ended_at, run_note_token, run_note, past_runs, last_failed_run,
  standing, checkpoint)
select unnest($1::text[]), unnest($2::text[]), unnest($3::bigint[]),
  unnest($4::bigint[]) * interval '1 microsecond' + timestamptz 'epoch',
  unnest($5::bigint[]) * interval '1 microsecond' + timestamptz 'epoch',
  unnest($6::bigint[]) * interval '1 microsecond' + timestamptz 'epoch',
  unnest($7::text[]), unnest($8::text[]), unnest($9::text[]),
  unnest($10::bigint[]), unnest($11::bigint[]), unnest($12::bigint[]),
  unnest($13::text[]), unnest($14::bigint[]), unnest($15::text[]),
  unnest($16::bigint[]) * interval '1 microsecond' + timestamptz 'epoch',
  unnest($17::bigint[]) * interval '1 microsecond' + timestamptz 'epoch',
  unnest($18::bigint[]), unnest($19::text[]),
  string_to_array(substr(replace(unnest($20::text[]), E'\n', E'\n\n\n'), 3),
    E'\n\n'),
  unnest($21::text[]), unnest($22::text[]), unnest($23::bytea[])
where (select set_config('leasehold.importing', 'on', true)) = 'on'
  and coalesce((select substr(conname, 18) from pg_constraint
  where conrelid = '"leasehold_leases"'::regclass
    and starts_with(conname, 'leasehold_sealed_')), '') = any ($24::text[])
on conflict (work_id) do update set request_id = null, checkpoint_seq = null,
  grant_contact = null, (
    work_id, holder_id, fencing_token, expires_at, acquired_at, updated_at,
    exit_mode, prev_exit_mode, prev_holder_id, grant_token, grant_ttl,
    grant_schedule, prev_exit_reason, exit_token, exit_reason, success_began_at,
    success_ended_at, run_note_token, run_note, past_runs, last_failed_run,
    standing, checkpoint) = (select
    work_id, holder_id, fencing_token, expires_at, acquired_at, updated_at,
    exit_mode, prev_exit_mode, prev_holder_id, grant_token, grant_ttl,
    grant_schedule, prev_exit_reason, exit_token, exit_reason, success_began_at,
    success_ended_at, run_note_token, run_note, past_runs, last_failed_run,
    standing, checkpoint from (select excluded.*) x);

-- clear
do $do$ begin
  perform set_config('lock_timeout', '1500ms', true);
  lock table "leasehold_leases";
  if coalesce((select substr(conname, 18) from pg_constraint
  where conrelid = '"leasehold_leases"'::regclass
    and starts_with(conname, 'leasehold_sealed_')), '') <> '' then
    raise sqlstate 'LH002';
  end if;
  truncate "leasehold_leases";
end $do$;
