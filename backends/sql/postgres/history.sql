-- SPDX-License-Identifier: Apache-2.0
-- Generated from ../templates/postgres/history.sql.in; see ../README.md.
--
-- PostgreSQL: notes on runs. Acquires and fences write the other parts of the
-- history.

-- annotate
-- A note goes to the row while that shows its run, and else to the run's line.
-- Locks only the rows that it changes.
prepare lh_annotate as
update "leasehold_leases" l
set
  run_note = case
    when (l.fencing_token = i.number and l.holder_id = i.holder_id
      and l.exit_mode is null)
    then i.note else l.run_note end,
  run_note_token = case
    when (l.fencing_token = i.number and l.holder_id = i.holder_id
      and l.exit_mode is null)
    then i.number else l.run_note_token end,
  standing = case
    when (l.fencing_token = i.number and l.holder_id = i.holder_id
      and l.exit_mode is null)
      and i.standing <> '' then i.standing else l.standing end,
  past_runs = array(select replace(x,
    concat(E'\n', i.number, E'\texpired\t'),
    concat(E'\n', i.number, E'\tlost\t', i.note, '&'))
    from unnest(l.past_runs) x),
  last_failed_run = replace(l.last_failed_run,
    concat(E'\n', i.number, E'\texpired\t'),
    concat(E'\n', i.number, E'\tlost\t', i.note, '&'))
from (select $1::text, $2::text, $3::bigint, $4::text, $5::text, 1::bigint)
  as i(work_id, holder_id, number, note, standing, ord)
where l.work_id between i.work_id and i.work_id
  and ((l.fencing_token = i.number and l.holder_id = i.holder_id
    and l.exit_mode is null)
    or replace(concat(array_to_string(l.past_runs, ''), l.last_failed_run),
      concat(E'\n', i.number, E'\texpired\t'),
      concat(E'\n', i.number, E'\tlost\t', i.note, '&'))
      <> concat(array_to_string(l.past_runs, ''), l.last_failed_run));

-- annotate many
prepare lh_annotate_many as
update "leasehold_leases" l
set
  run_note = case
    when (l.fencing_token = i.number and l.holder_id = i.holder_id
      and l.exit_mode is null)
    then i.note else l.run_note end,
  run_note_token = case
    when (l.fencing_token = i.number and l.holder_id = i.holder_id
      and l.exit_mode is null)
    then i.number else l.run_note_token end,
  standing = case
    when (l.fencing_token = i.number and l.holder_id = i.holder_id
      and l.exit_mode is null)
      and i.standing <> '' then i.standing else l.standing end,
  past_runs = array(select replace(x,
    concat(E'\n', i.number, E'\texpired\t'),
    concat(E'\n', i.number, E'\tlost\t', i.note, '&'))
    from unnest(l.past_runs) x),
  last_failed_run = replace(l.last_failed_run,
    concat(E'\n', i.number, E'\texpired\t'),
    concat(E'\n', i.number, E'\tlost\t', i.note, '&'))
from (select unnest($1::text[]), unnest($2::text[]), unnest($3::bigint[]),
    unnest($4::text[]), unnest($5::text[]), generate_series(1, cardinality($1)))
  as i(work_id, holder_id, number, note, standing, ord)
where l.work_id between i.work_id and i.work_id
  and ((l.fencing_token = i.number and l.holder_id = i.holder_id
    and l.exit_mode is null)
    or replace(concat(array_to_string(l.past_runs, ''), l.last_failed_run),
      concat(E'\n', i.number, E'\texpired\t'),
      concat(E'\n', i.number, E'\tlost\t', i.note, '&'))
      <> concat(array_to_string(l.past_runs, ''), l.last_failed_run));
