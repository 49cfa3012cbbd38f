-- SPDX-License-Identifier: Apache-2.0
-- Generated from ../templates/sqlite/history.sql.in; see ../README.md.
--
-- SQLite: notes on runs. Claims and fences write the other parts of the
-- history.

-- annotate
-- A note goes to the row while that shows its run, and else to the run's line.
update "leasehold_leases" as l
set
  run_note = case
    when (l.fencing_token = :token and l.holder_id = :holder_id
      and l.exit_mode is null)
    then :note else l.run_note end,
  run_note_token = case
    when (l.fencing_token = :token and l.holder_id = :holder_id
      and l.exit_mode is null)
    then :token else l.run_note_token end,
  standing = case
    when (l.fencing_token = :token and l.holder_id = :holder_id
      and l.exit_mode is null)
      and :standing <> '' then :standing else l.standing end,
  past_runs = replace(l.past_runs,
    char(10) || :token || char(9) || 'expired' || char(9),
    char(10) || :token || char(9) || 'lost' || char(9) || :note || '&'),
  last_failed_run = replace(l.last_failed_run,
    char(10) || :token || char(9) || 'expired' || char(9),
    char(10) || :token || char(9) || 'lost' || char(9) || :note || '&')
where work_id = :work_id
  and ((l.fencing_token = :token and l.holder_id = :holder_id
    and l.exit_mode is null)
    or replace((coalesce(l.past_runs, '') || coalesce(l.last_failed_run, '')),
      char(10) || :token || char(9) || 'expired' || char(9),
      char(10) || :token || char(9) || 'lost' || char(9) || :note || '&')
    <> (coalesce(l.past_runs, '') || coalesce(l.last_failed_run, '')));
