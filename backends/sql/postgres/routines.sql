-- SPDX-License-Identifier: Apache-2.0
-- Generated from ../templates/postgres/routines.sql.in; see ../README.md.
--
-- PostgreSQL: the functions that users call in their transactions (ADR 38).

-- create_routines
-- TABLE_checkpoint for text and for bytes, and TABLE_verify. They live in the
-- table's schema, whatever the search path is. The advisory lock tells claims
-- why the row is locked. A grant of an older program has no grant_ttl, but its
-- last renewal shows it. A scan of the table would make serializable
-- transactions of all units conflict. Only the simple protocol, which has no
-- unnamed portal, shows whether a statement is the first.
do $do$ begin execute format($create$
create or replace function %1$s."leasehold_leases_checkpoint"(
  work_id text, token bigint, state text) returns void
language plpgsql set enable_seqscan = off as $$
declare
  time_left interval;
  is_no_run boolean;
  setting constant text := 'idle_in_transaction_session_timeout';
begin
  if txid_current_if_assigned() is null then
    if statement_timestamp() = transaction_timestamp()
        or exists (select from pg_cursors c where c.name = '') then
      raise warning 'the lease token protects no earlier write; turn autocommit off, and call this last in the transaction';
    end if;
  end if;
  perform pg_advisory_xact_lock(hashtextextended($1,
    $name$%1$s."leasehold_leases"$name$::regclass::oid::bigint));
  update %1$s."leasehold_leases" l
  set expires_at = greatest(l.expires_at, clock_timestamp() + case
      when l.grant_token = $2 then l.grant_ttl * interval '1 microsecond'
      else l.expires_at - l.updated_at end),
    updated_at = clock_timestamp(),
    checkpoint = convert_to(nullif($3, ''), 'UTF8'),
    run_note_token = $2, run_note = concat('stored=',
      (extract(epoch from clock_timestamp()) * 1e6)::bigint)
  where l.work_id = $1 and l.fencing_token = $2 and l.exit_mode is null
  returning l.expires_at - l.updated_at, l.exit_reason = 'unused' and l.exit_token = l.fencing_token
    into time_left, is_no_run;
  if not found then
    raise sqlstate 'LH079' using
      message = 'the lease token is superseded or released; roll back and stop this work',
      detail = concat('work ID ', quote_nullable($1), ', token ', $2);
  elsif is_no_run then
    raise invalid_parameter_value using
      message = 'a lock, a place or a dry run has no checkpoint';
  end if;
  perform set_config(setting, greatest(1, 1000 * extract(epoch from least(
    time_left, nullif(current_setting(setting)::interval, '0'), '24 days'
  )))::int::text, true);
end $$ $create$, (select relnamespace::regnamespace from pg_class
  where oid = '"leasehold_leases"'::regclass));
end $do$;
do $do$ begin execute format($create$
create or replace function %1$s."leasehold_leases_checkpoint"(
  work_id text, token bigint, state bytea) returns void
language plpgsql set enable_seqscan = off as $$
declare
  time_left interval;
  is_no_run boolean;
  setting constant text := 'idle_in_transaction_session_timeout';
begin
  if txid_current_if_assigned() is null then
    if statement_timestamp() = transaction_timestamp()
        or exists (select from pg_cursors c where c.name = '') then
      raise warning 'the lease token protects no earlier write; turn autocommit off, and call this last in the transaction';
    end if;
  end if;
  perform pg_advisory_xact_lock(hashtextextended($1,
    $name$%1$s."leasehold_leases"$name$::regclass::oid::bigint));
  update %1$s."leasehold_leases" l
  set expires_at = greatest(l.expires_at, clock_timestamp() + case
      when l.grant_token = $2 then l.grant_ttl * interval '1 microsecond'
      else l.expires_at - l.updated_at end),
    updated_at = clock_timestamp(),
    checkpoint = nullif($3, ''),
    run_note_token = $2, run_note = concat('stored=',
      (extract(epoch from clock_timestamp()) * 1e6)::bigint)
  where l.work_id = $1 and l.fencing_token = $2 and l.exit_mode is null
  returning l.expires_at - l.updated_at, l.exit_reason = 'unused' and l.exit_token = l.fencing_token
    into time_left, is_no_run;
  if not found then
    raise sqlstate 'LH079' using
      message = 'the lease token is superseded or released; roll back and stop this work',
      detail = concat('work ID ', quote_nullable($1), ', token ', $2);
  elsif is_no_run then
    raise invalid_parameter_value using
      message = 'a lock, a place or a dry run has no checkpoint';
  end if;
  perform set_config(setting, greatest(1, 1000 * extract(epoch from least(
    time_left, nullif(current_setting(setting)::interval, '0'), '24 days'
  )))::int::text, true);
end $$ $create$, (select relnamespace::regnamespace from pg_class
  where oid = '"leasehold_leases"'::regclass));
end $do$;
do $do$ begin execute format($create$
create or replace function %1$s."leasehold_leases_verify"(
  work_id text, token bigint) returns void
language plpgsql set enable_seqscan = off as $$
declare
  time_left interval;
  setting constant text := 'idle_in_transaction_session_timeout';
begin
  if txid_current_if_assigned() is null then
    if statement_timestamp() = transaction_timestamp()
        or exists (select from pg_cursors c where c.name = '') then
      raise warning 'the lease token protects no earlier write; turn autocommit off, and call this last in the transaction';
    end if;
  end if;
  perform pg_advisory_xact_lock(hashtextextended($1,
    $name$%1$s."leasehold_leases"$name$::regclass::oid::bigint));
  update %1$s."leasehold_leases" l
  set expires_at = greatest(l.expires_at, clock_timestamp() + case
      when l.grant_token = $2 then l.grant_ttl * interval '1 microsecond'
      else l.expires_at - l.updated_at end),
    updated_at = clock_timestamp()
  where l.work_id = $1 and l.fencing_token = $2 and l.exit_mode is null
  returning l.expires_at - l.updated_at
    into time_left;
  if not found then
    raise sqlstate 'LH079' using
      message = 'the lease token is superseded or released; roll back and stop this work',
      detail = concat('work ID ', quote_nullable($1), ', token ', $2);
  end if;
  perform set_config(setting, greatest(1, 1000 * extract(epoch from least(
    time_left, nullif(current_setting(setting)::interval, '0'), '24 days'
  )))::int::text, true);
end $$ $create$, (select relnamespace::regnamespace from pg_class
  where oid = '"leasehold_leases"'::regclass));
end $do$;
