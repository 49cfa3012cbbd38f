-- SPDX-License-Identifier: Apache-2.0
-- Generated from ../templates/sqlite/change.sql.in; see ../README.md.
--
-- SQLite: changing leases. Except for `renew`, sqlite_store.cpp has compared
-- the token in the same transaction. The store registers the function
-- first_lines(); in the sqlite3 shell, write coalesce() instead.

-- renew
update "leasehold_leases" set expires_at = :expires_at, updated_at = :now
where work_id = :work_id and holder_id = :holder_id and fencing_token = :token
  and exit_mode is null and expires_at > :now and expires_at <= :expires_at;

-- checkpoint
update "leasehold_leases"
set expires_at = :expires_at, updated_at = :now, checkpoint_seq = :sequence,
  checkpoint = nullif(cast(:state as blob), x'')
where work_id = :work_id;

-- extend
-- For a stale checkpoint, and for a renewal that would shorten its lease.
update "leasehold_leases" set expires_at = :expires_at, updated_at = :now
where work_id = :work_id;

-- release
update "leasehold_leases" as l
set expires_at = :expires_at, updated_at = :now, exit_mode = :exit_mode,
  exit_token = fencing_token, exit_reason = nullif(:reason, ''),
  success_began_at = iif(:exit_mode <> 'abandoned' and :reason = '',
    acquired_at, success_began_at),
  success_ended_at = iif(:exit_mode <> 'abandoned' and :reason = '',
    :now, success_ended_at),
  run_note_token = fencing_token, run_note = nullif(:note, ''),
  standing = coalesce(nullif(:standing, ''), standing)
where work_id = :work_id;

-- fence
update "leasehold_leases" as l
set fencing_token = :token, expires_at = :expires_at, updated_at = :now,
  request_id = null, checkpoint_seq = null,
  grant_token = case when l.grant_token = l.fencing_token then :token end,
  exit_token = case when l.exit_token = l.fencing_token then :token end,
  grant_contact = null,
  past_runs = case
    when (not coalesce(
        l.exit_reason = 'unused' and l.exit_token = l.fencing_token, false)
      and (l.request_id is not null or coalesce(l.run_note_token, 1) <> 0))
    then first_lines((char(10) || coalesce(l.fencing_token, '')
      || char(9) || case when l.expires_at < :now
        then 'expired' else 'broken' end
      || char(9) || (coalesce(:note, '') || '&'
        || coalesce(case when l.run_note_token = l.fencing_token
          then l.run_note end, ''))
      || char(9) || coalesce(case when l.exit_token = l.fencing_token
        then l.exit_reason end, '')
      || char(9) || coalesce(l.acquired_at / 1000, '')
      || char(9) || coalesce(l.updated_at / 1000, '')
      || char(9) || coalesce(case when l.exit_mode is null
        then min(l.expires_at, :now) / 1000 end, '')
      || char(9) || coalesce(length(l.checkpoint), '')
      || char(9) || coalesce(replace(replace(replace(l.holder_id,
        char(2), char(2, 2)), char(1), char(2, 1)), char(10), char(1)), ''))
      || coalesce(l.past_runs, ''), 9)
    else l.past_runs end,
  last_failed_run = case
    when (not coalesce(
        l.exit_reason = 'unused' and l.exit_token = l.fencing_token, false)
      and (l.request_id is not null or coalesce(l.run_note_token, 1) <> 0))
    then (char(10) || coalesce(l.fencing_token, '')
      || char(9) || case when l.expires_at < :now
        then 'expired' else 'broken' end
      || char(9) || (coalesce(:note, '') || '&'
        || coalesce(case when l.run_note_token = l.fencing_token
          then l.run_note end, ''))
      || char(9) || coalesce(case when l.exit_token = l.fencing_token
        then l.exit_reason end, '')
      || char(9) || coalesce(l.acquired_at / 1000, '')
      || char(9) || coalesce(l.updated_at / 1000, '')
      || char(9) || coalesce(case when l.exit_mode is null
        then min(l.expires_at, :now) / 1000 end, '')
      || char(9) || coalesce(length(l.checkpoint), '')
      || char(9) || coalesce(replace(replace(replace(l.holder_id,
        char(2), char(2, 2)), char(1), char(2, 1)), char(10), char(1)), ''))
    else l.last_failed_run end,
  run_note_token = 0
where work_id = :work_id;

-- forget
delete from "leasehold_leases" where work_id = :work_id;
.parameter set :limit 1000

-- last_to_sweep
select coalesce(max(work_id), '') as work_id from (
  select work_id from "leasehold_leases" l
    where work_id > :start and updated_at < :oldest
      and (exit_mode is not null or expires_at < :now)
      and (l.exit_mode = 'retired' or case
        case
          when l.exit_reason = 'unused' and l.exit_token = l.fencing_token
          then l.prev_exit_mode else coalesce(l.exit_mode, 'expired') end
        when 'retired' then true
        when 'expired' then :include_expired <> 0 and work_id not glob 'leasehold:wish/*'
          and work_id not glob 'leasehold.entity/*'
        when 'none' then l.exit_mode is null
          and :include_expired <> 0 and work_id not glob 'leasehold:wish/*'
            and work_id not glob 'leasehold.entity/*' end)
    order by work_id limit :limit);

-- sweep
delete from "leasehold_leases" where work_id in (
  select work_id from "leasehold_leases" l
    where work_id > :start and updated_at < :oldest
      and (exit_mode is not null or expires_at < :now)
      and (l.exit_mode = 'retired' or case
        case
          when l.exit_reason = 'unused' and l.exit_token = l.fencing_token
          then l.prev_exit_mode else coalesce(l.exit_mode, 'expired') end
        when 'retired' then true
        when 'expired' then :include_expired <> 0 and work_id not glob 'leasehold:wish/*'
          and work_id not glob 'leasehold.entity/*'
        when 'none' then l.exit_mode is null
          and :include_expired <> 0 and work_id not glob 'leasehold:wish/*'
            and work_id not glob 'leasehold.entity/*' end)
    order by work_id limit :limit);
