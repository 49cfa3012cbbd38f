-- SPDX-License-Identifier: Apache-2.0
-- Generated from ../templates/sqlite/transfer.sql.in; see ../README.md.
--
-- SQLite: `leasehold export`, `import` and `unseal`. The seal first exhausts the
-- counter, because a trigger would also fail the rest of a grant's transaction.

-- has_seal
select count(*) as found from sqlite_master where name = 'leasehold_sealed_fdc4935ca45ad757';

-- put_seal
create table if not exists leasehold_sealed_fdc4935ca45ad757 as
select '' as word, last_number from "leasehold_leases_seq";
update leasehold_sealed_fdc4935ca45ad757 set word = 'moved';
update "leasehold_leases_seq" set last_number = 9223372036854775807;

-- read_seal
select word from leasehold_sealed_fdc4935ca45ad757;

-- last_token
select last_number from "leasehold_leases_seq";

-- last_token sealed
select last_number from leasehold_sealed_fdc4935ca45ad757;

-- raise_tokens
update "leasehold_leases_seq" set last_number = max(last_number, 1);

-- raise_tokens sealed
update leasehold_sealed_fdc4935ca45ad757 set last_number = max(last_number, 1);

-- freeze
drop trigger if exists leasehold_sealed_fdc4935ca45ad757_grant;
drop trigger if exists leasehold_sealed_fdc4935ca45ad757_change;
update "leasehold_leases_seq"
set last_number = (select last_number from leasehold_sealed_fdc4935ca45ad757);
create trigger leasehold_sealed_fdc4935ca45ad757_grant before update on "leasehold_leases_seq"
begin select raise(abort, 'the store is sealed for a move, so it grants no leases; `leasehold schema check` names the next step'); end;
create trigger leasehold_sealed_fdc4935ca45ad757_change before update on "leasehold_leases"
begin select raise(abort, 'the store is sealed for a move, so it grants no leases; `leasehold schema check` names the next step'); end;

-- remove_seal
drop trigger if exists leasehold_sealed_fdc4935ca45ad757_grant;
drop trigger if exists leasehold_sealed_fdc4935ca45ad757_change;
update "leasehold_leases_seq"
set last_number = (select last_number from leasehold_sealed_fdc4935ca45ad757);
drop table leasehold_sealed_fdc4935ca45ad757;

-- export
select l.work_id, l.holder_id, l.fencing_token, l.expires_at, l.acquired_at,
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
  length(l.checkpoint) as state_bytes,
  iif(length(l.checkpoint) <= 8192, l.checkpoint, null) as state
from "leasehold_leases" l where l.work_id > :start order by l.work_id limit 1000;

-- import
insert or replace into "leasehold_leases" (
  work_id, holder_id, fencing_token, expires_at, acquired_at, updated_at,
  exit_mode, prev_exit_mode, prev_holder_id, grant_token, grant_ttl,
  grant_schedule, prev_exit_reason, exit_token, exit_reason, success_began_at,
  success_ended_at, run_note_token, run_note, past_runs, last_failed_run,
  standing, checkpoint)
values ('job', 'ann', 1, 0, 0, 0, null, 'none', null, 1, 0, null, null, null, null, null, null, 1, null, null, null, null, cast(? as blob));

-- clear
delete from "leasehold_leases";
