-- SPDX-License-Identifier: Apache-2.0
-- Generated from ../templates/sqlite/guard.sql.in; see ../README.md.
--
-- SQLite: `leasehold schema guard orders --work shard` (ADR 38, 51).
create table if not exists orders (shard text);

-- create_guard
-- The sqlite3 shell continues after an error, so the last insert rolls all of
-- this back if the work column is wrong. A trigger cannot change the new row,
-- so another update clears its token. That finds the row by the index, since a
-- table may have no rowid. No trigger can tell one transaction from the next, so
-- a delete must carry its token: it is an update to the negative token.
begin immediate;
select t."shard" from "orders" t limit 0;
alter table "orders" add column "fencing_token" bigint;
create table if not exists "orders_fence" (
  work_id text not null primary key,
  token bigint not null check (typeof(token) = 'integer'));
drop index if exists "orders_fence_index";
create index "orders_fence_index" on "orders" ("fencing_token") where "fencing_token" <> 0;
drop trigger if exists "orders_fence_check";
create trigger "orders_fence_check" before update on "orders_fence"
when new.token < old.token
begin
  select raise(rollback,
    'the lease token is superseded or released; roll back and stop this work');
end;
drop trigger if exists "orders_fence_insert";
create trigger "orders_fence_insert" before insert on "orders"
begin
  select raise(rollback, 'set the work ID, and "fencing_token" to the lease token')
  where new."shard" is null or typeof(new."fencing_token") <> 'integer'
    or new."fencing_token" = 0;
  insert into "orders_fence" values (new."shard", new."fencing_token")
    on conflict (work_id) do update set token = excluded.token
    where token <> excluded.token;
end;
drop trigger if exists "orders_fence_update";
create trigger "orders_fence_update" before update on "orders"
when (new."fencing_token" = 0 and old."fencing_token" > 0) is not 1
begin
  select raise(rollback, 'set the work ID, and "fencing_token" to the lease token')
  where new."shard" is null or typeof(new."fencing_token") <> 'integer'
    or new."fencing_token" = 0;
  insert into "orders_fence" values (new."shard", abs(new."fencing_token"))
    on conflict (work_id) do update set token = excluded.token
    where token <> excluded.token;
end;
drop trigger if exists "orders_fence_delete";
create trigger "orders_fence_delete" before delete on "orders"
when old."shard" is not null and not exists (select 1 from "orders_fence"
  where work_id = +old."shard" and token = -old."fencing_token" and token > 0)
begin
  select raise(rollback,
    'to delete a row, update its "fencing_token" to minus the lease token');
end;
drop trigger if exists "orders_fence_move";
create trigger "orders_fence_move" before update of "shard" on "orders"
when old."shard" is not null and old."shard" is not new."shard" collate binary
begin
  select raise(rollback,
    'to change the work ID of a row, delete the row and insert it again');
end;
drop trigger if exists "orders_fence_clear_insert";
create trigger "orders_fence_clear_insert" after insert on "orders" when new."fencing_token" > 0
begin
  update "orders" set "fencing_token" = 0 where "fencing_token" <> 0 and "fencing_token" = new."fencing_token";
end;
drop trigger if exists "orders_fence_clear_update";
create trigger "orders_fence_clear_update" after update on "orders" when new."fencing_token" <> 0
begin
  delete from "orders" where new."fencing_token" < 0
    and "fencing_token" <> 0 and "fencing_token" = new."fencing_token";
  update "orders" set "fencing_token" = 0 where "fencing_token" <> 0 and "fencing_token" = new."fencing_token" and new."fencing_token" > 0;
end;
insert or rollback into "orders_fence" select null, null where not exists (
  select 1 from pragma_table_xinfo('orders')
  where name = 'shard' collate nocase);
commit;
