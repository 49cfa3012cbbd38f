-- SPDX-License-Identifier: Apache-2.0
-- Generated from ../templates/mysql/history.sql.in; see ../README.md.
--
-- MariaDB and MySQL: notes on runs. Claims and fences write the other parts of
-- the history.

-- annotate
-- A note goes to the row while that shows its run, and else to the run's line.
-- A row is [position, work, holder, token, note, standing].
start transaction;
update json_table('[[0,"6a6f62","616e6e",1,"657869743d30",""]]', '$[*]' columns (
    i varchar(1024) character set latin1 path '$[1]',
    h varchar(1024) character set latin1 path '$[2]', n bigint path '$[3]',
    w varchar(1536) character set latin1 path '$[4]',
    z varchar(4096) character set latin1 path '$[5]')) j
  straight_join `leasehold_leases` l force index (primary)
    on l.work_id = unhex(j.i)
  set
    run_note = case
      when (l.fencing_token = j.n and l.holder_id = unhex(j.h)
        and l.exit_mode is null)
      then unhex(j.w) else l.run_note end,
    run_note_token = case
      when (l.fencing_token = j.n and l.holder_id = unhex(j.h)
        and l.exit_mode is null)
      then j.n else l.run_note_token end,
    standing = case
      when (l.fencing_token = j.n and l.holder_id = unhex(j.h)
        and l.exit_mode is null)
        and j.z <> '' then unhex(j.z) else l.standing end,
    past_runs = replace(l.past_runs,
      concat('\n', coalesce(j.n, ''), '\texpired\t'),
      concat('\n', coalesce(j.n, ''), '\tlost\t',
        coalesce(unhex(j.w), ''), '&')),
    last_failed_run = replace(l.last_failed_run,
      concat('\n', coalesce(j.n, ''), '\texpired\t'),
      concat('\n', coalesce(j.n, ''), '\tlost\t',
        coalesce(unhex(j.w), ''), '&'))
  where ((l.fencing_token = j.n and l.holder_id = unhex(j.h)
    and l.exit_mode is null)
    or replace(
      concat(coalesce(l.past_runs, ''), coalesce(l.last_failed_run, '')),
      concat('\n', coalesce(j.n, ''), '\texpired\t'),
      concat('\n', coalesce(j.n, ''), '\tlost\t',
        coalesce(unhex(j.w), ''), '&'))
    <> concat(coalesce(l.past_runs, ''), coalesce(l.last_failed_run, '')));
commit;
select 1;
