-- SPDX-License-Identifier: Apache-2.0
-- What `leasehold schema guard imported --work shard` of version 0.6 applies.
begin immediate;
select t."shard" from "imported" t limit 0;
alter table "imported" add column "fencing_token" bigint;
create table if not exists "imported_fence" (
  work_id text not null primary key,
  token bigint not null check (typeof(token) = 'integer'));
drop index if exists "imported_fence_index";
create index "imported_fence_index" on "imported" ("fencing_token") where "fencing_token" > 0;
drop trigger if exists "imported_fence_check";
create trigger "imported_fence_check" before update on "imported_fence"
when new.token < old.token
begin
  select raise(rollback,
    'the lease token is superseded or released; roll back and stop this work');
end;
drop trigger if exists "imported_fence_insert";
create trigger "imported_fence_insert" before insert on "imported"
begin
  select raise(rollback, 'set the work ID, and "fencing_token" to the lease token')
  where new."shard" is null or typeof(new."fencing_token") <> 'integer'
    or new."fencing_token" = 0;
  insert into "imported_fence" values (new."shard", new."fencing_token")
    on conflict (work_id) do update set token = excluded.token
    where token <> excluded.token;
end;
drop trigger if exists "imported_fence_clear_insert";
create trigger "imported_fence_clear_insert" after insert on "imported" when new."fencing_token" > 0
begin
  update "imported" set "fencing_token" = 0 where "fencing_token" > 0 and "fencing_token" = new."fencing_token";
end;
drop trigger if exists "imported_fence_update";
create trigger "imported_fence_update" before update on "imported"
when (new."fencing_token" = 0 and old."fencing_token" > 0) is not 1
begin
  select raise(rollback, 'set the work ID, and "fencing_token" to the lease token')
  where new."shard" is null or typeof(new."fencing_token") <> 'integer'
    or new."fencing_token" = 0;
  insert into "imported_fence" values (new."shard", new."fencing_token")
    on conflict (work_id) do update set token = excluded.token
    where token <> excluded.token;
end;
drop trigger if exists "imported_fence_clear_update";
create trigger "imported_fence_clear_update" after update on "imported" when new."fencing_token" > 0
begin
  update "imported" set "fencing_token" = 0 where "fencing_token" > 0 and "fencing_token" = new."fencing_token";
end;
insert or rollback into "imported_fence" select null, null where not exists (
  select 1 from pragma_table_xinfo('imported')
  where name = 'shard' collate nocase);
commit;
