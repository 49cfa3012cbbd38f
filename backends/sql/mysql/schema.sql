-- SPDX-License-Identifier: Apache-2.0
-- Generated from ../templates/mysql/schema.sql.in; see ../README.md.
--
-- MariaDB 10.6 and MySQL 8.0.21: `leasehold schema apply` and `schema check`.

-- lock_schema
select get_lock('leasehold schema', 21) as answer;

-- create_tables
-- The lease table and the counter of tokens. Idempotent. IDs are bytes: both
-- servers compare those alike, with no regard to case or trailing blanks. Times
-- are microseconds since the Unix epoch. No index may contain expires_at or
-- updated_at, which every renewal changes. checkpoint_bytes is there because
-- InnoDB reads a whole state to tell its length. A counter that is behind the
-- rows jumps.
create table if not exists `leasehold_leases` (
  work_id varbinary(512) not null primary key,
  holder_id varbinary(512) not null,
  fencing_token bigint not null,
  expires_at bigint not null,
  exit_mode varchar(16) character set ascii collate ascii_bin
    check (exit_mode in ('finished', 'abandoned', 'retired')),
  prev_exit_mode varchar(16) character set ascii collate ascii_bin
    not null default 'none' check (prev_exit_mode in
      ('none', 'finished', 'abandoned', 'retired', 'expired')),
  prev_holder_id varbinary(512),
  acquired_at bigint not null,
  updated_at bigint not null,
  request_id bigint,
  checkpoint_seq bigint,
  checkpoint_bytes bigint,
  checkpoint longblob,
  grant_token bigint,
  grant_ttl bigint,
  grant_contact varbinary(512),
  grant_schedule bigint,
  prev_exit_reason varchar(16),
  exit_token bigint,
  exit_reason varchar(16),
  success_began_at bigint,
  success_ended_at bigint,
  last_transaction varbinary(48),
  run_note_token bigint,
  run_note varbinary(768),
  past_runs mediumblob,
  last_failed_run varbinary(2560),
  standing varbinary(2048)
) engine = InnoDB row_format = dynamic;
create table if not exists `leasehold_leases_seq` (
  id tinyint not null primary key check (id = 1),
  last_number bigint not null
) engine = InnoDB;
insert into `leasehold_leases_seq` (id, last_number)
  select 1, if(most.number = 0, 0, most.jump) from (
    select coalesce(max(fencing_token), 0) as number,
      greatest(coalesce(max(fencing_token), 0),
        timestampdiff(microsecond, '1970-01-01', utc_timestamp(6))) + 1000000 as jump
    from `leasehold_leases` where fencing_token < 4611686018427387904
  ) most
  on duplicate key update
    last_number = if(last_number < most.number, most.jump, last_number);

-- unlock_schema
select release_lock('leasehold schema');

-- check_json_table
-- For a server with an unknown version. Some only warn here, but would fail in
-- an update.
select unhex(j.o) from json_table('[null]', '$[*]'
  columns (o varchar(9) path '$')) j;
show warnings;

-- check_columns
select c.column_name as name, lower(c.column_type) as type,
  c.column_key = 'PRI' and (select count(*) from information_schema.statistics s
    where s.table_schema = c.table_schema and s.table_name = c.table_name
      and s.index_name = 'PRIMARY') = 1 as is_key,
  t.engine as engine
from information_schema.columns c join information_schema.tables t
  on t.table_schema = c.table_schema and t.table_name = c.table_name
where c.table_schema = database() and c.table_name = 'leasehold_leases';

-- check_counter
-- Reads counter and tokens in one statement, and so from one snapshot.
select
  (select last_number from `leasehold_leases_seq` where id = 1) as last_number,
  (select coalesce(max(fencing_token), 0) from `leasehold_leases`
    where fencing_token < 4611686018427387904) as highest,
  (select coalesce(max(fencing_token), 0) from `leasehold_leases`
    where fencing_token >= 4611686018427387904) as implausible;

-- check_table_privileges
-- No query covers all sources of privileges, so these statements match no row.
insert into `leasehold_leases` (work_id, holder_id, fencing_token, expires_at,
  acquired_at, updated_at) select '', '', 0, 0, 0, 0 from dual where false;
update `leasehold_leases` set fencing_token = 0 where false;
delete from `leasehold_leases` where false;

-- check_counter_privileges
update `leasehold_leases_seq` set last_number = 0 where false;

-- check_routines
select instr(routine_definition, if(routine_name = 'leasehold_leases_verify',
  'the lease token protects no earlier write; turn autocommit off, and call this last in the transaction', 'a lock, a place or a dry run has no checkpoint')) = 0 as is_outdated
from information_schema.routines
where routine_schema = database()
  and routine_name in ('leasehold_leases_checkpoint', 'leasehold_leases_verify');
