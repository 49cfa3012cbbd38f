-- SPDX-License-Identifier: Apache-2.0
-- Generated from ../templates/sqlite/clock.sql.in; see ../README.md.
--
-- SQLite: the time base of a lease table (ADR 31).
.parameter set :boot_id first
.parameter set :started_at 1800000000000000

-- has_time_bases
select count(*) as found from sqlite_master
where type = 'table' and name = 'leasehold_clock';

-- create_time_bases
create table if not exists leasehold_clock (
  lease_table text not null collate nocase primary key,
  run text not null, started_at bigint not null) without rowid;

-- select_time_base
select run as boot_id, started_at from leasehold_clock
where lease_table = 'leasehold_leases';

-- store_time_base
insert or replace into leasehold_clock
values ('leasehold_leases', :boot_id, :started_at);

-- move_with_clock
-- The wall clock was set while the machine ran: shifts the leases by the same
-- step. Rows outside the bounds predate the boot, or an older release wrote
-- them with the new time. Of the released records only retired ones move, and
-- only with large steps, for the sake of sweeps: due rules read the others.
update "leasehold_leases"
set expires_at = expires_at + :step, acquired_at = acquired_at + :step,
  updated_at = updated_at + :step
where updated_at > :since and updated_at <= :before
  and (exit_mode is null or (:is_large_step and exit_mode = 'retired'));

-- move_out_of_the_future
-- The machine has rebooted, perhaps with a clock that is behind. Moves leases
-- from the future to the present; a possible holder keeps its whole ttl.
update "leasehold_leases"
set expires_at = expires_at - updated_at + :now,
  acquired_at = acquired_at - updated_at + :now, updated_at = :now
where updated_at > :now and exit_mode is null;
