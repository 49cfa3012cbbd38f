-- SPDX-License-Identifier: Apache-2.0
-- Generated from ../templates/sqlite/routines.sql.in; see ../README.md.
--
-- SQLite: the views that users insert into in their transactions (ADR 38).

-- drop_routines
-- Triggers follow a table that is renamed, so they are created anew.
drop trigger if exists "leasehold_leases_checkpoint";
drop trigger if exists "leasehold_leases_verify";

-- create_routines
-- TABLE_checkpoint and TABLE_verify. Only a trigger can fail with a text of its
-- own. JavaScript binds every number as a real.
create view if not exists "leasehold_leases_checkpoint" as
  select null as work_id, null as token, null as state where 0;
create view if not exists "leasehold_leases_verify" as
  select null as work_id, null as token where 0;
create trigger if not exists "leasehold_leases_checkpoint"
instead of insert on "leasehold_leases_checkpoint"
begin
  select raise(rollback,
    'a lock, a place or a dry run has no checkpoint')
  from "leasehold_leases" l where work_id = new.work_id and fencing_token = new.token
    and exit_mode is null and l.exit_reason = 'unused' and l.exit_token = l.fencing_token;
  update "leasehold_leases"
  set expires_at = max(expires_at, cast((julianday('now') - 2440587.5) * 864e8 as integer)
      + case when grant_token = fencing_token then grant_ttl
        else expires_at - updated_at end),
    updated_at = max(updated_at, cast((julianday('now') - 2440587.5) * 864e8 as integer)),
    checkpoint = nullif(cast(case
      when typeof(new.state) = 'real' and new.state = round(new.state)
        and abs(new.state) < 1e18 then cast(new.state as integer)
      else new.state end as blob), x''),
    run_note_token = fencing_token,
    run_note = 'stored=' || cast((julianday('now') - 2440587.5) * 864e8 as integer)
  where work_id = new.work_id and fencing_token = new.token
    and exit_mode is null;
  select raise(rollback,
    'the lease token is superseded or released; roll back and stop this work')
  where changes() = 0;
end;
create trigger if not exists "leasehold_leases_verify"
instead of insert on "leasehold_leases_verify"
begin
  update "leasehold_leases"
  set expires_at = max(expires_at, cast((julianday('now') - 2440587.5) * 864e8 as integer)
      + case when grant_token = fencing_token then grant_ttl
        else expires_at - updated_at end),
    updated_at = max(updated_at, cast((julianday('now') - 2440587.5) * 864e8 as integer))
  where work_id = new.work_id and fencing_token = new.token
    and exit_mode is null;
  select raise(rollback,
    'the lease token is superseded or released; roll back and stop this work')
  where changes() = 0;
end;
