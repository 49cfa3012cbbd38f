-- SPDX-License-Identifier: Apache-2.0
-- Generated from ../templates/postgres/locks.sql.in; see ../README.md.
--
-- PostgreSQL: layout=locks. As for leases, the time is the server's at the
-- start of the statement, rows are locked in byte order and looked up with
-- `between`, and a refused claim only reads. Times are microseconds. The first
-- row of each result has only the time, in `expires_at`.

-- create_locks
create table if not exists "distributed_locks" (
  "lock_key" text not null primary key,
  "owner_token" text not null,
  "expires_at" bigint not null);

-- migrate_locks
-- Without the lock, concurrent creators would fail on the names in the catalog.
begin;
select pg_advisory_xact_lock(7310579246012);
create table if not exists "distributed_locks" (
  "lock_key" text not null primary key,
  "owner_token" text not null,
  "expires_at" bigint not null);
commit;

-- claim_locks
prepare lh_claim_locks as
with i as materialized (
  select u.name, u.owner, u.ttl
  from unnest($1::text[], $2::text[], $3::bigint[]) as u(name, owner, ttl)
), h as materialized (
  select l."lock_key" as name, l."owner_token" as owner, l."expires_at" as expires
  from i join "distributed_locks" l on l."lock_key" between i.name and i.name
  where l."expires_at"
      > (extract(epoch from statement_timestamp()) * 1000000)::bigint
    and l."owner_token" <> i.owner
), g as (
  insert into "distributed_locks" as l ("lock_key", "owner_token", "expires_at")
  select i.name, i.owner,
    (extract(epoch from statement_timestamp()) * 1000000)::bigint + i.ttl
  from i where not exists (select from h where h.name = i.name)
  order by i.name collate "C"
  on conflict ("lock_key") do update
  set "owner_token" = excluded."owner_token",
    "expires_at" = excluded."expires_at"
  where l."expires_at"
      <= (extract(epoch from statement_timestamp()) * 1000000)::bigint
    or l."owner_token" = excluded."owner_token"
  returning l."lock_key" as name, l."owner_token" as owner,
    l."expires_at" as expires
)
select null::text as name, null::text as owner,
  (extract(epoch from statement_timestamp()) * 1000000)::bigint as expires_at
union all select g.name, g.owner, g.expires from g
union all select h.name, h.owner, h.expires from h;

-- extend_locks
prepare lh_extend_locks as
with k as materialized (
  select l."lock_key" as name, l."owner_token" as owner,
    case when l."expires_at"
        > (extract(epoch from statement_timestamp()) * 1000000)::bigint
      then greatest(l."expires_at",
        (extract(epoch from statement_timestamp()) * 1000000)::bigint + i.ttl)
      else l."expires_at" end as expires
  from unnest($1::text[], $2::text[], $3::bigint[]) as i(name, owner, ttl)
  join "distributed_locks" l on l."lock_key" between i.name and i.name
  where l."owner_token" = i.owner
  order by l."lock_key" collate "C" for no key update of l
), x as (
  update "distributed_locks" l set "expires_at" = k.expires
  from k where l."lock_key" between k.name and k.name and k.expires
    > (extract(epoch from statement_timestamp()) * 1000000)::bigint
)
select null::text as name, null::text as owner,
  (extract(epoch from statement_timestamp()) * 1000000)::bigint as expires_at
union all select k.name, k.owner, k.expires from k;

-- remove_locks
-- `old` removes only locks that expired more than the ttl ago.
prepare lh_remove_locks as
with x as (
  delete from "distributed_locks" l
  using unnest($1::text[], $2::text[], $3::bigint[]) as i(name, owner, ttl)
  where l."lock_key" between i.name and i.name and l."owner_token" = i.owner
  returning l."lock_key" as name, l."owner_token" as owner,
    l."expires_at" as expires
)
select null::text as name, null::text as owner,
  (extract(epoch from statement_timestamp()) * 1000000)::bigint as expires_at
union all select x.name, x.owner, x.expires from x;

-- remove_locks old
prepare lh_remove_locks_old as
with x as (
  delete from "distributed_locks" l
  using unnest($1::text[], $2::text[], $3::bigint[]) as i(name, owner, ttl)
  where l."lock_key" between i.name and i.name and l."owner_token" = i.owner
    and l."expires_at"
      < (extract(epoch from statement_timestamp()) * 1000000)::bigint - i.ttl
  returning l."lock_key" as name, l."owner_token" as owner,
    l."expires_at" as expires
)
select null::text as name, null::text as owner,
  (extract(epoch from statement_timestamp()) * 1000000)::bigint as expires_at
union all select x.name, x.owner, x.expires from x;

-- identity_of_locks
-- Runs at the start of each session if the URL lists several hosts. An owner
-- begins with the 16 digits of its token.
select pg_is_in_recovery() as is_replica, (
  select substr("owner_token", 17) from "distributed_locks"
  where "lock_key" = 'leasehold:identity') as name;

-- read_locks
select null::text as name, null::text as owner,
  (extract(epoch from statement_timestamp()) * 1000000)::bigint as expires_at
union all
select l."lock_key", l."owner_token", l."expires_at" from "distributed_locks" l;

-- read_locks named
prepare lh_read_locks_named as
select null::text as name, null::text as owner,
  (extract(epoch from statement_timestamp()) * 1000000)::bigint as expires_at
union all
select l."lock_key", l."owner_token", l."expires_at" from "distributed_locks" l
where l."lock_key" = $1::text;
