-- SPDX-License-Identifier: Apache-2.0
-- Generated from ../templates/postgres/guard.sql.in; see ../README.md.
--
-- PostgreSQL: `leasehold schema guard orders --work shard` (ADR 38, 51).
create table if not exists orders (shard text);

-- create_guard
-- One statement, so that a wrong column changes nothing. The update of an
-- upsert gets the row that the insert's trigger has cleared, so the token is
-- remembered for the rest of the statement.
do $guard$ begin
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
language plpgsql as $$ begin
  if new."fencing_token" = 0 then
    new."fencing_token" := case when current_setting('leasehold.guard_at', true)
      = extract(epoch from statement_timestamp())::text
      then current_setting('leasehold.guard_token') end;
  end if;
  if new."shard" is null or new."fencing_token" is null then
    raise not_null_violation using message = 'set the work ID, and "fencing_token" to the lease token';
  end if;
  insert into "orders_fence" as f values (new."shard", new."fencing_token")
    on conflict (work_id) do update set token = excluded.token
    where f.token <> excluded.token;
  perform set_config('leasehold.guard_token', new."fencing_token"::text, true),
    set_config('leasehold.guard_at',
      extract(epoch from statement_timestamp())::text, true);
  new."fencing_token" := 0;
  return new;
end $$;
drop trigger if exists "orders_fence_write" on "orders";
create trigger "orders_fence_write" before insert or update on "orders"
for each row execute function "orders_fence_write"();
execute format(
  'alter function "orders_fence_write"() set search_path = %s, pg_temp',
  (select relnamespace::regnamespace from pg_class
    where oid = '"orders_fence"'::regclass));
end $guard$;
