-- SPDX-License-Identifier: Apache-2.0
-- Generated from ../templates/sqlite/locks.sql.in; see ../README.md.
--
-- SQLite: layout=locks. Times are microseconds since the Unix epoch.
.parameter set :name job
.parameter set :owner ann
.parameter set :now 1800000000000000
.parameter set :expires_at 1800000030000000

-- create_locks
create table if not exists "distributed_locks" (
  "lock_key" text not null primary key,
  "owner_token" text not null,
  "expires_at" bigint not null);

-- claim_locks
insert into "distributed_locks" ("lock_key", "owner_token", "expires_at")
values (:name, :owner, :expires_at)
on conflict ("lock_key") do update
set "owner_token" = excluded."owner_token", "expires_at" = excluded."expires_at"
where "distributed_locks"."expires_at" <= :now
  or "distributed_locks"."owner_token" = excluded."owner_token";

-- extend_locks
update "distributed_locks" set "expires_at" = max("expires_at", :expires_at)
where "lock_key" = :name and "owner_token" = :owner and "expires_at" > :now;

-- remove_locks
-- `old` removes only a lock that expired before :expires_at.
delete from "distributed_locks"
where "lock_key" = :name and "owner_token" = :owner;

-- remove_locks old
delete from "distributed_locks"
where "lock_key" = :name and "owner_token" = :owner
  and "expires_at" < :expires_at;

-- read_locks
-- Without its table, SQLite would take an unknown column for a string.
select "distributed_locks"."lock_key" as name,
  "distributed_locks"."owner_token" as owner,
  "distributed_locks"."expires_at" as expires_at
from "distributed_locks";

-- read_locks named
select "distributed_locks"."lock_key" as name,
  "distributed_locks"."owner_token" as owner,
  "distributed_locks"."expires_at" as expires_at
from "distributed_locks"
where "lock_key" = :name;
