-- SPDX-License-Identifier: Apache-2.0
-- Generated from ../templates/postgres/guard.sql.in; see ../README.md.
--
-- PostgreSQL: `leasehold schema guard orders --work shard` (ADR 38, 51).
create table if not exists orders (shard text);

-- create_guard
-- One statement, so that a wrong column changes nothing. The update of an
-- upsert gets the row that the insert's trigger has cleared, so the token is
-- remembered for the rest of the statement. An update that moves a row to
-- another partition also deletes it, so that row is remembered too. A shown
-- token stays the highest, because its row is locked for as long as it counts.
-- Locking that row is faster than the upsert, but reading it would make
-- serializable transactions of different units conflict.
do $guard$ declare part regclass; begin
perform from "orders" t where t."shard" is null limit 0;
alter table "orders" add column if not exists "fencing_token" bigint;
create table if not exists "orders_fence" (
  work_id text primary key, token bigint not null);
create or replace function "orders_fence_check"() returns trigger
language plpgsql as $$ begin
  raise sqlstate 'LH079' using
    message = 'the lease token is superseded or released; roll back and stop this work';
end $$;
drop trigger if exists "orders_fence_check" on "orders_fence";
create trigger "orders_fence_check" before update on "orders_fence"
for each row when (new.token < old.token) execute function "orders_fence_check"();
create or replace function "orders_fence_write"() returns trigger
language plpgsql set enable_seqscan = off
as $$ declare unit text; list text; shown text; ignored text; begin
  if tg_op <> 'INSERT' then
    if tg_op = 'TRUNCATE' then
      raise integrity_constraint_violation using
        message = 'a guard refuses TRUNCATE; show the tokens, and use DELETE';
    elsif old."shard"::text collate "C" is distinct from new."shard"::text
        and old."shard" is not null and format('%s %s', tg_relid, old.ctid)
          is distinct from current_setting('leasehold.guard_row', true) then
      unit := encode(sha256(convert_to(format('%s %s', '"orders_fence"'::regclass::oid,
        old."shard"::text), 'UTF8')), 'hex') || ' ';
      list := 'leasehold.shown_' || left(unit, 2);
      shown := coalesce(current_setting(list, true), '');
      if strpos(shown, unit) = 0 then
        raise integrity_constraint_violation using message =
          'to delete a row or change its work ID, first show its token in this transaction; leasehold schema guard prints how';
      end if;
    end if;
    if tg_op = 'DELETE' then
      return old;
    end if;
    ignored := set_config('leasehold.guard_row',
      format('%s %s', tg_relid, old.ctid), true);
  end if;
  if new."fencing_token" = 0 then
    new."fencing_token" := case when current_setting('leasehold.guard_at', true)
      = extract(epoch from statement_timestamp())::text
      then current_setting('leasehold.guard_token') end;
  end if;
  if new."shard" is null or new."fencing_token" is null then
    raise not_null_violation using message = 'set the work ID, and "fencing_token" to the lease token';
  end if;
  if current_setting('transaction_isolation') <> 'serializable' then
    perform from "orders_fence" f where f.token = new."fencing_token"
      and f.work_id = new."shard"::text collate "default" for no key update;
  end if;
  if not found then
    insert into "orders_fence" as f values (new."shard", new."fencing_token")
      on conflict (work_id) do update set token = excluded.token
      where f.token <> excluded.token;
  end if;
  ignored := set_config('leasehold.guard_token', new."fencing_token"::text, true);
  ignored := set_config('leasehold.guard_at',
    extract(epoch from statement_timestamp())::text, true);
  new."fencing_token" := 0;
  return new;
end $$;
drop trigger if exists "orders_fence_write" on "orders";
create trigger "orders_fence_write" before insert or update or delete on "orders"
for each row execute function "orders_fence_write"();
for part in select '"orders"'::regclass
    union select relid from pg_partition_tree('"orders"')
      join pg_class on oid = relid where relkind <> 'f' loop
  execute format('drop trigger if exists "orders_fence_truncate" on %s;
    create trigger "orders_fence_truncate" before truncate on %1$s
    execute function "orders_fence_write"()', part);
end loop;
create or replace function "orders_fence_show"() returns trigger
language plpgsql as $$ declare unit text; list text; shown text; begin
  unit := encode(sha256(convert_to(format('%s %s', '"orders_fence"'::regclass::oid,
    new.work_id), 'UTF8')), 'hex') || ' ';
  list := 'leasehold.shown_' || left(unit, 2);
  shown := coalesce(current_setting(list, true), '');
  if strpos(shown, unit) = 0 then
    perform set_config(list, shown || unit, true);
  end if;
  return new;
end $$;
drop trigger if exists "orders_fence_show" on "orders_fence";
create trigger "orders_fence_show" before insert on "orders_fence"
for each row when (pg_trigger_depth() = 0) execute function "orders_fence_show"();
execute format(
  'alter function "orders_fence_write"() set search_path = %s, pg_temp;
  alter function "orders_fence_show"() set search_path = %1$s, pg_temp',
  (select relnamespace::regnamespace from pg_class
    where oid = '"orders_fence"'::regclass));
end $guard$;
