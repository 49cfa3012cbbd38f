-- SPDX-License-Identifier: Apache-2.0
-- Generated from ../templates/mysql/routines.sql.in; see ../README.md.
--
-- MariaDB and MySQL: the procedures that users call in their transactions
-- (ADR 38).

-- create_routines
-- TABLE_checkpoint and TABLE_verify. An error does not end a transaction here,
-- so the handler does. last_transaction tells claims which connection has
-- locked the row. Outside a transaction a savepoint does not last.
delimiter //
create procedure /*!80029 if not exists */ /*M! if not exists */
  `leasehold_leases_checkpoint`(work_id varbinary(4096), token bigint, state longblob)
modifies sql data sql security invoker
begin
  declare now_us bigint
    default timestampdiff(microsecond, '1970-01-01', utc_timestamp(6));
  declare is_alone bool default false;
  declare exit handler for sqlexception begin rollback; resignal; end;
  if @@autocommit then begin
    declare continue handler for 1305 set is_alone = true;
    savepoint leasehold_probe;
    release savepoint leasehold_probe;
  end; end if;
  update `leasehold_leases` l force index (primary)
  set l.expires_at = greatest(l.expires_at, now_us
      + if(l.grant_token = token, l.grant_ttl, l.expires_at - l.updated_at)),
    l.updated_at = greatest(l.updated_at, now_us),
    l.last_transaction = concat(connection_id(), ' ', now_us),
    l.checkpoint = if(octet_length(state) > 0, state, null),
    l.checkpoint_bytes = nullif(octet_length(state), 0),
    l.run_note_token = token, l.run_note = concat('stored=', now_us)
  where l.work_id = work_id and l.fencing_token = token and l.exit_mode is null
    and (l.exit_reason = 'unused' and l.exit_token = l.fencing_token) is not true;
  if row_count() = 0 then
    if exists (select 1 from `leasehold_leases` l where l.work_id = work_id
        and l.fencing_token = token and l.exit_mode is null for update) then
      signal sqlstate '22023' set message_text =
        'a lock, a place or a dry run has no checkpoint';
    end if;
    signal sqlstate 'LH079' set message_text =
      'the lease token is superseded or released; roll back and stop this work';
  elseif is_alone then
    signal sqlstate '01000' set message_text =
      'the lease token protects no earlier write; turn autocommit off, and call this last in the transaction';
  end if;
end//
delimiter ;
delimiter //
create procedure /*!80029 if not exists */ /*M! if not exists */
  `leasehold_leases_verify`(work_id varbinary(4096), token bigint)
modifies sql data sql security invoker
begin
  declare now_us bigint
    default timestampdiff(microsecond, '1970-01-01', utc_timestamp(6));
  declare is_alone bool default false;
  declare exit handler for sqlexception begin rollback; resignal; end;
  if @@autocommit then begin
    declare continue handler for 1305 set is_alone = true;
    savepoint leasehold_probe;
    release savepoint leasehold_probe;
  end; end if;
  update `leasehold_leases` l force index (primary)
  set l.expires_at = greatest(l.expires_at, now_us
      + if(l.grant_token = token, l.grant_ttl, l.expires_at - l.updated_at)),
    l.updated_at = greatest(l.updated_at, now_us),
    l.last_transaction = concat(connection_id(), ' ', now_us)
  where l.work_id = work_id and l.fencing_token = token and l.exit_mode is null;
  if row_count() = 0 then
    signal sqlstate 'LH079' set message_text =
      'the lease token is superseded or released; roll back and stop this work';
  elseif is_alone then
    signal sqlstate '01000' set message_text =
      'the lease token protects no earlier write; turn autocommit off, and call this last in the transaction';
  end if;
end//
delimiter ;
