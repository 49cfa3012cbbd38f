-- SPDX-License-Identifier: Apache-2.0
-- Generated from ../templates/postgres/schema.sql.in; see ../README.md.
--
-- PostgreSQL: `leasehold schema apply` and `schema check`.

-- create_tables
-- The lease table. Idempotent. No index may contain expires_at or updated_at:
-- every renewal changes them, and an index would cost their HOT updates. Each
-- statement reads the checks anew: one constant is read faster than a list.
create sequence if not exists "leasehold_leases_seq";
create table if not exists "leasehold_leases" (
  work_id text collate "C" primary key,
  holder_id text not null,
  fencing_token bigint not null default nextval('"leasehold_leases_seq"'),
  expires_at timestamptz not null,
  checkpoint bytea,
  exit_mode text
    check (exit_mode = any ('{finished,abandoned,retired}')),
  prev_exit_mode text not null default 'none'
    check (prev_exit_mode = any
      ('{none,finished,abandoned,retired,expired}')),
  prev_holder_id text,
  acquired_at timestamptz not null default now(),
  updated_at timestamptz not null default now(),
  request_id bigint,
  checkpoint_seq bigint,
  free_since timestamptz
) with (fillfactor = 70);
alter table "leasehold_leases" add column if not exists request_id bigint;
alter table "leasehold_leases" add column if not exists checkpoint_seq bigint;
alter table "leasehold_leases" add column if not exists free_since timestamptz;
alter table "leasehold_leases" alter column checkpoint set storage external;
alter table "leasehold_leases"
  add column if not exists grant_token bigint,
  add column if not exists grant_ttl bigint,
  add column if not exists grant_contact text,
  add column if not exists grant_schedule bigint,
  add column if not exists prev_exit_reason text,
  add column if not exists exit_token bigint,
  add column if not exists exit_reason text,
  add column if not exists success_began_at timestamptz,
  add column if not exists success_ended_at timestamptz,
  add column if not exists run_note_token bigint,
  add column if not exists run_note text,
  add column if not exists past_runs text[],
  add column if not exists last_failed_run text,
  add column if not exists standing text;

-- compress_states
-- lz4 gives up on incompressible bytes quickly, which the server's own method
-- does not. A server before version 14, or without lz4, keeps states as they
-- are. No line ends with a semicolon, where a script may split `schema print`.
do $do$ begin execute $alter$
  alter table "leasehold_leases" alter column checkpoint set compression lz4,
    alter column checkpoint set storage extended
$alter$; exception when feature_not_supported or syntax_error
  then null; end $do$;

-- create_clock_function
-- A function that keeps the sequence ahead of the clock, and
-- returns it. The exception releases the advisory lock at once; setval is not
-- rolled back.
do $do$ begin execute format($create$
create or replace function "leasehold_leases_seq"() returns regclass
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
declare
  seq regclass := %L;
  now_us bigint := extract(epoch from clock_timestamp()) * 1000000;
begin
  if coalesce(pg_sequence_last_value(seq), 0) < now_us then
    begin
      perform pg_advisory_xact_lock(hashoid(%L::regclass), 65);
      if nextval(seq) < now_us then
        perform setval(seq, now_us + 1000000);
      end if;
      raise sqlstate 'LH001';
    exception when sqlstate 'LH001' then null;
    end;
  end if;
  return seq;
end $$ $create$, variadic (select array[
  format('%s.%I', s.relnamespace::regnamespace, s.relname),
  format('%s.%I', t.relnamespace::regnamespace, t.relname)]
  from pg_attrdef e
  join pg_attribute a on a.attrelid = e.adrelid and a.attnum = e.adnum
    and a.attname = 'fencing_token'
  join pg_depend d on d.classid = 'pg_attrdef'::regclass and d.objid = e.oid
    and d.refclassid = 'pg_class'::regclass
  join pg_class s on s.oid = d.refobjid and s.relkind = 'S'
  join pg_sequence q on q.seqrelid = s.oid
  join pg_class t on t.oid = e.adrelid
  where e.adrelid = coalesce(to_regclass('"leasehold_leases"')::oid, (
    select c.oid from pg_class c join pg_namespace n on n.oid = c.relnamespace
    where c.relname = 'leasehold_leases' and n.nspname = any (
      regexp_split_to_array(replace(replace(current_setting('search_path'),
        '"$user"', current_user), '"', ''), ', *'))
    limit 1))));
end $do$;

-- change_schema
-- The transaction around each change. All processes use the same lock number.
begin;
select pg_advisory_xact_lock(7310579246011);
set local lock_timeout = '300ms';
alter table "leasehold_leases" add column if not exists run_note text;
commit;
begin;

-- repair_sequence
-- Makes a sequence jump that is behind the table, while a lock keeps others
-- from drawing tokens. Only in the select list is `s` sure to be a sequence.
lock table "leasehold_leases" in share row exclusive mode;
select case when coalesce(pg_sequence_last_value(s.oid), 0) < x.highest
  then case when nextval(s.oid) <= x.highest
    then setval(s.oid::regclass, greatest(x.highest,
      (extract(epoch from clock_timestamp()) * 1000000)::bigint) + 1000000) end end
from pg_attrdef e
join pg_attribute a on a.attrelid = e.adrelid and a.attnum = e.adnum
  and a.attname = 'fencing_token'
join pg_depend d on d.classid = 'pg_attrdef'::regclass and d.objid = e.oid
  and d.refclassid = 'pg_class'::regclass
join pg_class s on s.oid = d.refobjid and s.relkind = 'S'
join pg_sequence q on q.seqrelid = s.oid
join pg_class t on t.oid = e.adrelid
cross join (select max(l.fencing_token) as highest from "leasehold_leases" l
  where l.fencing_token < 4611686018427387904) x
where e.adrelid = coalesce(to_regclass('"leasehold_leases"')::oid, (
  select c.oid from pg_class c join pg_namespace n on n.oid = c.relnamespace
  where c.relname = 'leasehold_leases' and n.nspname = any (
    regexp_split_to_array(replace(replace(current_setting('search_path'),
      '"$user"', current_user), '"', ''), ', *'))
  limit 1));
commit;

-- check_columns
select a.attname as name, format_type(a.atttypid, null) as type,
  coalesce(pg_get_expr(d.adbin, d.adrelid), '') like 'nextval(%'
    as has_sequence,
  exists (select from pg_index x where x.indrelid = a.attrelid
    and x.indisunique and x.indpred is null and x.indnkeyatts = 1
    and x.indkey[0] = a.attnum) as is_key
from pg_attribute a
left join pg_attrdef d on d.adrelid = a.attrelid and d.adnum = a.attnum
where a.attrelid = coalesce(to_regclass('"leasehold_leases"')::oid, (
  select c.oid from pg_class c join pg_namespace n on n.oid = c.relnamespace
  where c.relname = 'leasehold_leases' and n.nspname = any (
    regexp_split_to_array(replace(replace(current_setting('search_path'),
      '"$user"', current_user), '"', ''), ', *'))
  limit 1))
  and a.attnum > 0 and not a.attisdropped;

-- check_privileges
-- The missing privileges. Those on one object are adjacent.
select 'schema ' || quote_ident(n.nspname) as name, 'use it' as action,
  'usage' as privilege, quote_ident(current_user) as denied_user
from pg_class t join pg_namespace n on n.oid = t.relnamespace
where t.oid = coalesce(to_regclass('"leasehold_leases"')::oid, (
  select c.oid from pg_class c join pg_namespace n on n.oid = c.relnamespace
  where c.relname = 'leasehold_leases' and n.nspname = any (
    regexp_split_to_array(replace(replace(current_setting('search_path'),
      '"$user"', current_user), '"', ''), ', *'))
  limit 1))
  and not has_schema_privilege(n.oid, 'usage')
union all
select 'table ' || t.oid::regclass, x, x, quote_ident(current_user)
from pg_class t, unnest('{select,insert,update,delete}'::text[]) x
where t.oid = coalesce(to_regclass('"leasehold_leases"')::oid, (
  select c.oid from pg_class c join pg_namespace n on n.oid = c.relnamespace
  where c.relname = 'leasehold_leases' and n.nspname = any (
    regexp_split_to_array(replace(replace(current_setting('search_path'),
      '"$user"', current_user), '"', ''), ', *'))
  limit 1))
  and not has_table_privilege(t.oid, x)
union all
select 'sequence ' || s.oid::regclass, 'use it', 'usage',
  quote_ident(current_user)
from pg_attrdef e
join pg_attribute a on a.attrelid = e.adrelid and a.attnum = e.adnum
  and a.attname = 'fencing_token'
join pg_depend d on d.classid = 'pg_attrdef'::regclass and d.objid = e.oid
  and d.refclassid = 'pg_class'::regclass
join pg_class s on s.oid = d.refobjid and s.relkind = 'S'
join pg_sequence q on q.seqrelid = s.oid
join pg_class t on t.oid = e.adrelid
where e.adrelid = coalesce(to_regclass('"leasehold_leases"')::oid, (
  select c.oid from pg_class c join pg_namespace n on n.oid = c.relnamespace
  where c.relname = 'leasehold_leases' and n.nspname = any (
    regexp_split_to_array(replace(replace(current_setting('search_path'),
      '"$user"', current_user), '"', ''), ', *'))
  limit 1))
  and not has_sequence_privilege(q.seqrelid, 'usage');

-- check_sequence
-- `is_behind` is null for a sequence that is new or restarted. This draws no
-- number, which could hide that the sequence was behind.
select s.oid::regclass::text as name,
  q.seqincrement >= 0 and not q.seqcycle as always_grows,
  q.seqcache as cache_size,
  s.relpersistence = 'p' and t.relpersistence = 'p' as is_logged, x.highest,
  x.highest > 0 and pg_sequence_last_value(s.oid) < x.highest as is_behind,
  case when x.wrong > pg_sequence_last_value(s.oid) then x.wrong end
    as implausible
from pg_attrdef e
join pg_attribute a on a.attrelid = e.adrelid and a.attnum = e.adnum
  and a.attname = 'fencing_token'
join pg_depend d on d.classid = 'pg_attrdef'::regclass and d.objid = e.oid
  and d.refclassid = 'pg_class'::regclass
join pg_class s on s.oid = d.refobjid and s.relkind = 'S'
join pg_sequence q on q.seqrelid = s.oid
join pg_class t on t.oid = e.adrelid
cross join (select
    coalesce(max(l.fencing_token)
      filter (where l.fencing_token < 4611686018427387904), 0) as highest,
    max(l.fencing_token)
      filter (where l.fencing_token >= 4611686018427387904) as wrong
  from "leasehold_leases" l) x
where e.adrelid = coalesce(to_regclass('"leasehold_leases"')::oid, (
  select c.oid from pg_class c join pg_namespace n on n.oid = c.relnamespace
  where c.relname = 'leasehold_leases' and n.nspname = any (
    regexp_split_to_array(replace(replace(current_setting('search_path'),
      '"$user"', current_user), '"', ''), ', *'))
  limit 1));

-- peek_sequence
-- For a restarted sequence. Unlike drawing, this needs the select privilege.
select last_value <= 1 as is_behind from leasehold_leases_seq;

-- check_clock_function
select has_function_privilege(f, 'execute') as privilege
from to_regprocedure('"leasehold_leases_seq"()') f where f is not null;

-- check_compression
-- Has a row if states could be compressed, and nobody has chosen a method.
select from pg_attribute a
where a.attrelid = to_regclass('"leasehold_leases"')::oid
  and a.attname = 'checkpoint' and a.attstorage = 'e'
  and to_jsonb(a) ->> 'attcompression' = '' and exists (
    select from pg_settings where name = 'default_toast_compression'
      and 'lz4' = any (enumvals));

-- check_routines
-- One row for each current routine. They name the schema, which may be renamed.
select 1 from pg_proc p join pg_class t on t.relnamespace = p.pronamespace
where t.oid = to_regclass('"leasehold_leases"')::oid
  and p.proname in ('leasehold_leases_checkpoint', 'leasehold_leases_verify')
  and strpos(p.prosrc, 'update ' || t.relnamespace::regnamespace || '.') > 0
  and strpos(p.prosrc, case when p.proname = 'leasehold_leases_verify'
    then 'the lease token protects no earlier write; turn autocommit off, and call this last in the transaction' else 'a lock, a place or a dry run has no checkpoint' end) > 0;

-- check_namespace
-- Has a row if the user cannot create tables in the schema.
select quote_ident(x.name) as name, n.oid is not null as found,
  quote_ident(current_user) as denied_user
from (select coalesce(current_schema(), 'public') as name) x
left join pg_namespace n on n.nspname = x.name
where n.oid is null or not has_schema_privilege(n.oid, 'usage')
  or not has_schema_privilege(n.oid, 'create');
