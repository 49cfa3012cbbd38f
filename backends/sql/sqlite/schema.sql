-- SPDX-License-Identifier: Apache-2.0
-- Generated from ../templates/sqlite/schema.sql.in; see ../README.md.
--
-- SQLite: `leasehold schema apply` and `schema check`.

-- create_tables
-- The lease table and the counter of tokens. Idempotent. Times are microseconds
-- since the Unix epoch. 64-bit columns are declared bigint: some drivers cut a
-- column that is declared integer to 32 bits. The lease table has a rowid:
-- without one, a search reads the whole checkpoint of each row that it passes.
create table if not exists "leasehold_leases" (
  work_id text not null primary key,
  holder_id text not null,
  fencing_token bigint not null,
  expires_at bigint not null,
  exit_mode text
    check (exit_mode in ('finished', 'abandoned', 'retired')),
  prev_exit_mode text not null default 'none'
    check (prev_exit_mode in
      ('none', 'finished', 'abandoned', 'retired', 'expired')),
  prev_holder_id text,
  acquired_at bigint not null,
  updated_at bigint not null,
  request_id bigint,
  checkpoint_seq bigint,
  grant_token bigint,
  grant_ttl bigint,
  grant_contact text,
  grant_schedule bigint,
  prev_exit_reason text,
  exit_token bigint,
  exit_reason text,
  success_began_at bigint,
  success_ended_at bigint,
  run_note_token bigint,
  run_note text,
  past_runs text,
  last_failed_run text,
  standing text,
  checkpoint blob
);
create table if not exists "leasehold_leases_seq" (
  id bigint not null primary key check (id = 1),
  last_number bigint not null
) without rowid;
insert or ignore into "leasehold_leases_seq" values (1, 0);

-- repair_counter
-- Makes a counter jump that is behind the rows.
update "leasehold_leases_seq" set last_number = (select iif(highest >= 4611686018427387904,
    highest, max(highest, 1000000 * strftime('%s', 'now', '+1 second')) + 1000000)
  from (select (select coalesce(max(fencing_token), 0) from "leasehold_leases") as highest))
where last_number < (select coalesce(max(fencing_token), 0) from "leasehold_leases");

-- check_columns
select name, lower(type) as type from pragma_table_info(:table);

-- check_counter
select
  coalesce((select last_number from "leasehold_leases_seq" where id = 1), -1)
    as last_number,
  (select coalesce(max(fencing_token), 0) from "leasehold_leases") as highest;

-- check_routines
-- Counts the current routines. An outdated one stores the checkpoint of a lock.
select count(*) as found from sqlite_master
where type = 'trigger'
  and (name collate nocase = 'leasehold_leases_checkpoint'
      and instr(sql, 'a lock, a place or a dry run has no checkpoint')
    or name collate nocase = 'leasehold_leases_verify');
