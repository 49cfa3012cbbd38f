-- SPDX-License-Identifier: Apache-2.0
-- Generated from ../templates/mysql/transfer.sql.in; see ../README.md.
--
-- MariaDB and MySQL: `leasehold export`, `import` and `unseal`. The seal is a
-- check constraint that stops the counter. A trigger would need a superuser.

-- prepare_seal
alter table `leasehold_leases_seq` add column seal varchar(32),
  add column sealed_at bigint,
  add constraint leasehold_sealed_fdc4935ca45ad757_seq check (last_number <= sealed_at);

-- put_seal
start transaction;
update `leasehold_leases_seq`
set last_number = if(coalesce(seal, '') = '', last_number, null);
update `leasehold_leases_seq` set seal = 'moved', sealed_at = last_number;
commit;

-- read_seal
select seal as name from `leasehold_leases_seq`;

-- last_token
select last_number from `leasehold_leases_seq`;

-- raise_tokens
update `leasehold_leases_seq` set last_number = greatest(last_number, 1);

-- raise_tokens sealed
update `leasehold_leases_seq` set sealed_at = greatest(last_number, 1),
  last_number = greatest(last_number, 1)
where seal is not null;

-- find_constraints
-- The name of a constraint stays when its table is renamed.
select constraint_name as name from information_schema.table_constraints
where table_schema = database() and table_name = 'leasehold_leases_seq'
  and constraint_name regexp '^leasehold_sealed_[0-9a-f]+(_seq)?$';

-- last_change
select coalesce(max(updated_at), 0) as updated_at from `leasehold_leases`;

-- freeze
update `leasehold_leases_seq`
set last_number = if(coalesce(seal, '') = 'moved', last_number, null);
alter table `leasehold_leases`
  add constraint leasehold_sealed_fdc4935ca45ad757 check (updated_at <= 9000000000000000);

-- export
select timestampdiff(microsecond, '1970-01-01', utc_timestamp(6)) as now,
  l.work_id, l.holder_id, l.fencing_token, l.expires_at, l.acquired_at,
  l.updated_at, l.exit_mode, l.prev_exit_mode, l.prev_holder_id,
  case when l.grant_token = l.fencing_token
    then l.prev_exit_reason end as prev_reason,
  l.grant_schedule as schedule,
  l.past_runs as history, l.last_failed_run, l.standing,
  case when l.run_note_token = l.fencing_token
    then l.run_note end as line_note,
  case when l.request_id is null and l.run_note_token = 0
    then 1 else 0 end as is_recorded,
  case when l.grant_token = l.fencing_token
    then l.grant_contact end as contact,
  case when l.exit_token = l.fencing_token
    then l.exit_reason end as reason,
  case when l.exit_mode in ('finished', 'retired')
      and case when l.exit_token = l.fencing_token
        then l.exit_reason end is null
    then l.acquired_at else l.success_began_at end as success_began_at,
  case when l.exit_mode in ('finished', 'retired')
      and case when l.exit_token = l.fencing_token
        then l.exit_reason end is null
    then l.updated_at else l.success_ended_at end as success_ended_at,
  l.checkpoint_bytes as state_bytes,
  if(l.checkpoint_bytes <= 8192, l.checkpoint, null) as state
from `leasehold_leases` l force index (primary)
where l.work_id > unhex('6a') order by l.work_id limit 1000;

-- import
start transaction;
replace into `leasehold_leases` (
  work_id, holder_id, fencing_token, expires_at, acquired_at, updated_at,
  exit_mode, prev_exit_mode, prev_holder_id, grant_token, grant_ttl,
  grant_schedule, prev_exit_reason, exit_token, exit_reason, success_began_at,
  success_ended_at, run_note_token, run_note, past_runs, last_failed_run,
  standing, checkpoint, checkpoint_bytes)
values (x'6a6f62',x'616e6e',1,0,0,0,null,x'6e6f6e65',null,1,0,null,null,null,null,null,null,1,null,null,null,null,x'31',1);
update `leasehold_leases_seq`
set last_number = if(coalesce(seal, '') = 'moved', last_number, null);
commit;

-- clear
update `leasehold_leases_seq`
set last_number = if(coalesce(seal, '') = 'moved', last_number, null);
start transaction;
delete from `leasehold_leases`;
update `leasehold_leases_seq`
set last_number = if(coalesce(seal, '') = 'moved', last_number, null);
commit;

-- thaw
update `leasehold_leases_seq`
set last_number = if(coalesce(seal, '') = 'moved', last_number, null);
alter table `leasehold_leases` drop constraint leasehold_sealed_fdc4935ca45ad757;

-- remove_seal
update `leasehold_leases_seq`
set last_number = if(coalesce(seal, '') = 'moved', last_number, null);
alter table `leasehold_leases_seq` drop constraint leasehold_sealed_fdc4935ca45ad757_seq,
  drop column seal, drop column sealed_at;
