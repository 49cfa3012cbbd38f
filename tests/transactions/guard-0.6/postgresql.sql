-- SPDX-License-Identifier: Apache-2.0
-- What `leasehold schema guard imported --work shard` of version 0.6 applies.
do $guard$ begin
perform from "imported" t where t."shard" is null limit 0;
alter table "imported" add column if not exists "fencing_token" bigint;
create table if not exists "imported_fence" (
  work_id text primary key, token bigint not null);
create or replace function "imported_fence_check"() returns trigger
language plpgsql as $$ begin
  raise sqlstate 'LH079' using
    message = 'the lease token is superseded or released; roll back and stop this work';
end $$;
drop trigger if exists "imported_fence_check" on "imported_fence";
create trigger "imported_fence_check" before update on "imported_fence"
for each row when (new.token < old.token) execute function "imported_fence_check"();
create or replace function "imported_fence_write"() returns trigger
language plpgsql as $$ begin
  if new."fencing_token" = 0 then
    new."fencing_token" := case when current_setting('leasehold.guard_at', true)
      = extract(epoch from statement_timestamp())::text
      then current_setting('leasehold.guard_token') end;
  end if;
  if new."shard" is null or new."fencing_token" is null then
    raise not_null_violation using message = 'set the work ID, and "fencing_token" to the lease token';
  end if;
  insert into "imported_fence" as f values (new."shard", new."fencing_token")
    on conflict (work_id) do update set token = excluded.token
    where f.token <> excluded.token;
  perform set_config('leasehold.guard_token', new."fencing_token"::text, true),
    set_config('leasehold.guard_at',
      extract(epoch from statement_timestamp())::text, true);
  new."fencing_token" := 0;
  return new;
end $$;
drop trigger if exists "imported_fence_write" on "imported";
create trigger "imported_fence_write" before insert or update on "imported"
for each row execute function "imported_fence_write"();
execute format(
  'alter function "imported_fence_write"() set search_path = %s, pg_temp',
  (select relnamespace::regnamespace from pg_class
    where oid = '"imported_fence"'::regclass));
end $guard$;
