-- SPDX-License-Identifier: Apache-2.0
-- Generated from ../templates/postgres/sequence.sql.in; see ../README.md.
--
-- PostgreSQL: finding and repairing the sequence of tokens (ADR 29).

-- find_sequence
-- The sequence, and whether it is behind $1 or a row. Of a large table this
-- reads 4 MiB at random; a row that it misses is noticed when it is claimed.
-- The error about a foreign table must name work_id. The lock waits for a jump.
prepare lh_find_sequence as
select quote_literal(s.oid::regclass::text) as name, (greatest($1::bigint, (
    select max(x.fencing_token) from (
      select o.work_id, o.fencing_token from "leasehold_leases" o
      tablesample system (100.0 * 4194304
        / greatest(4194304, pg_relation_size('"leasehold_leases"')))
    ) x where x.fencing_token < 4611686018427387904
  )) > coalesce(pg_sequence_last_value(s.oid), 0))::int::bigint as is_behind
from pg_attrdef e
join pg_attribute a on a.attrelid = e.adrelid and a.attnum = e.adnum
  and a.attname = 'fencing_token'
join pg_depend d on d.classid = 'pg_attrdef'::regclass and d.objid = e.oid
  and d.refclassid = 'pg_class'::regclass
join pg_class s on s.oid = d.refobjid and s.relkind = 'S'
join pg_sequence q on q.seqrelid = s.oid
join pg_class t on t.oid = e.adrelid
where e.adrelid = coalesce(to_regclass('"leasehold_leases"')::oid, (
  select c.oid from pg_class c join pg_namespace n on n.oid = c.relnamespace
  where c.relname = 'leasehold_leases' and n.nspname = any (
    regexp_split_to_array(replace(replace(current_setting('search_path'),
      '"$user"', current_user), '"', ''), ', *'))
  limit 1))
  and has_sequence_privilege(q.seqrelid, 'usage')
  and (select pg_advisory_xact_lock_shared(hashoid('"leasehold_leases"'::regclass), 65) is not null);

-- catch_up
-- Makes the sequence jump if it is behind $1 or a row. A user who may not set
-- it can only draw numbers, and leaves a wide gap as it is.
prepare lh_catch_up as
with k as materialized (
  select pg_advisory_xact_lock(hashoid('"leasehold_leases"'::regclass), 65)
    is not null as taken
), w as materialized (
  select greatest($1::bigint, (select max(o.fencing_token) from "leasehold_leases" o
      where o.fencing_token < 4611686018427387904)) as wanted
  from k where k.taken
), s as materialized (
  select coalesce(pg_sequence_last_value('leasehold_leases_seq'::regclass),
    nextval('leasehold_leases_seq'::regclass) - 1) as last, w.wanted
  from w
)
select case when s.last >= s.wanted then s.last
    when has_sequence_privilege('leasehold_leases_seq'::regclass::oid, 'update')
    then setval('leasehold_leases_seq'::regclass, greatest(s.wanted,
      (extract(epoch from clock_timestamp()) * 1000000)::bigint) + 1000000)
    when s.wanted - s.last <= 1000000
    then (select max(nextval('leasehold_leases_seq'::regclass)) from (
      select generate_series(s.last, s.wanted + 1000000)) draws)
    else s.last
  end as last_number, s.wanted as highest,
  (s.last < s.wanted)::int as is_behind
from s;

-- redraw
-- Replaces token $2 of lease $1, which was drawn before the jump.
prepare lh_redraw as
update "leasehold_leases" l
set
  (fencing_token, grant_token, exit_token) = (select n, n,
      case when l.exit_reason = 'unused' and l.exit_token = l.fencing_token then n end
    from (select greatest(
      nextval((select case when pg_sequence_last_value('leasehold_leases_seq'::regclass)
          >= (extract(epoch from clock_timestamp()) * 1000000)::bigint
        then 'leasehold_leases_seq'::regclass else "leasehold_leases_seq"() end)), l.fencing_token + 1) as n) drawn)
where l.work_id = $1::text and l.fencing_token = $2::bigint
returning l.fencing_token;
