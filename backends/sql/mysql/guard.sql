-- SPDX-License-Identifier: Apache-2.0
-- Generated from ../templates/mysql/guard.sql.in; see ../README.md.
--
-- MariaDB and MySQL: `leasehold schema guard orders --work shard` (ADR 38, 51).
create table if not exists orders (shard text);

-- create_guard
-- Triggers are replaced, since their definer may be gone. MySQL has to drop
-- them first, and keeps writers out meanwhile; MariaDB reads comments there.
-- The update of an upsert gets the row that the insert's trigger has cleared,
-- so the token is remembered for the rest of the statement. So is the unit,
-- since REPLACE deletes the row that it writes. The column `shown` names the
-- last transaction that has shown the unit's token.
do (select t.`shard` from `orders` t limit 0);
set @leasehold = if(exists(select 1 from information_schema.columns
    where table_schema = database() and table_name = 'orders'
      and column_name = 'fencing_token'),
  'do 0', 'alter table `orders` add column `fencing_token` bigint');
prepare leasehold from @leasehold;
execute leasehold;
create table if not exists `orders_fence` (
  work_id varbinary(512) primary key, token bigint not null) engine = InnoDB;
set @leasehold = if(exists(select 1 from information_schema.columns
    where table_schema = database() and table_name = 'orders_fence'
      and column_name = 'shown'),
  'do 0', 'alter table `orders_fence` add column shown varbinary(100)
    /*M! invisible */ /*!80023 invisible */');
prepare leasehold from @leasehold;
execute leasehold;
/*!80000 lock tables `orders` write, `orders_fence` write */;
/*!80000 drop trigger if exists `orders_fence_check` */;
delimiter //
create /*M! or replace */ trigger
  `orders_fence_check` before update on `orders_fence` for each row
begin
  if new.token < old.token then
    set @leasehold_session = null;
    signal sqlstate 'LH079' set message_text =
      'the lease token is superseded or released; roll back and stop this work';
  end if;
  if not (@leasehold_guard_at <=> utc_timestamp(6)) then
    if not (@leasehold_named_at <=> utc_timestamp(6)) then
      set @leasehold_session = coalesce(@leasehold_session, uuid());
      set @leasehold_transaction = @leasehold_session;
      if /*!80000 @@performance_schema and */ true then begin
        /*!80000 declare continue handler for 1142 begin end; */
        set @leasehold_transaction = concat(@leasehold_session, ' ', (
          /*M! select sum(variable_value) from information_schema.session_status
            where variable_name in ('COM_BEGIN', 'COM_COMMIT', 'COM_XA_START')
              and @@in_transaction */
          /*!80000 select coalesce(max(event_id), 0)
            from performance_schema.events_transactions_current
            where thread_id = ps_current_thread_id() */));
      end; end if;
      set @leasehold_named_at = utc_timestamp(6);
    end if;
    set new.shown = concat(@leasehold_transaction, ' ', new.token);
  end if;
end//
delimiter ;
/*!80000 drop trigger if exists `orders_fence_show` */;
delimiter //
create /*M! or replace */ trigger
  `orders_fence_show` before insert on `orders_fence` for each row
if not (@leasehold_guard_at <=> utc_timestamp(6)) then
  if not (@leasehold_named_at <=> utc_timestamp(6)) then
    set @leasehold_session = coalesce(@leasehold_session, uuid());
    set @leasehold_transaction = @leasehold_session;
    if /*!80000 @@performance_schema and */ true then begin
      /*!80000 declare continue handler for 1142 begin end; */
      set @leasehold_transaction = concat(@leasehold_session, ' ', (
        /*M! select sum(variable_value) from information_schema.session_status
          where variable_name in ('COM_BEGIN', 'COM_COMMIT', 'COM_XA_START')
            and @@in_transaction */
        /*!80000 select coalesce(max(event_id), 0)
          from performance_schema.events_transactions_current
          where thread_id = ps_current_thread_id() */));
    end; end if;
    set @leasehold_named_at = utc_timestamp(6);
  end if;
  set new.shown = concat(@leasehold_transaction, ' ', new.token);
end if//
delimiter ;
/*!80000 drop trigger if exists `orders_fence_delete` */;
delimiter //
create /*M! or replace */ trigger
  `orders_fence_delete` before delete on `orders` for each row
if old.`shard` is not null and not (@leasehold_guard_at <=> utc_timestamp(6)
    and @leasehold_guard_work <=> concat('orders ', cast(old.`shard` as binary))) then
  if not (@leasehold_named_at <=> utc_timestamp(6)) then
    set @leasehold_session = coalesce(@leasehold_session, uuid());
    set @leasehold_transaction = @leasehold_session;
    if /*!80000 @@performance_schema and */ true then begin
      /*!80000 declare continue handler for 1142 begin end; */
      set @leasehold_transaction = concat(@leasehold_session, ' ', (
        /*M! select sum(variable_value) from information_schema.session_status
          where variable_name in ('COM_BEGIN', 'COM_COMMIT', 'COM_XA_START')
            and @@in_transaction */
        /*!80000 select coalesce(max(event_id), 0)
          from performance_schema.events_transactions_current
          where thread_id = ps_current_thread_id() */));
    end; end if;
    set @leasehold_named_at = utc_timestamp(6);
  end if;
  if not exists(select 1 from `orders_fence` f
      where f.work_id = if(charset(old.`shard`) = 'binary', cast(old.`shard` as binary),
        cast(convert(old.`shard` using utf8mb4) as binary))
        and f.shown = cast(concat(@leasehold_transaction, ' ', f.token) as binary)
      for update) then
    signal sqlstate '23000' set message_text =
      'to delete a row or change its work ID, first show its token in this transaction; leasehold schema guard prints how';
  end if;
end if//
delimiter ;
/*!80000 drop trigger if exists `orders_fence_insert` */;
delimiter //
create /*M! or replace */ trigger
  `orders_fence_insert` before insert on `orders` for each row
begin
  if new.`fencing_token` = 0 then
    set new.`fencing_token` = if(@leasehold_guard_at = utc_timestamp(6),
      @leasehold_guard_token, 0);
  end if;
  if new.`shard` is null or new.`fencing_token` is null or new.`fencing_token` = 0 then
    signal sqlstate '23000' set message_text = 'set the work ID, and `fencing_token` to the lease token';
  end if;
  set @leasehold_guard_at = utc_timestamp(6), @leasehold_guard_token = new.`fencing_token`,
    @leasehold_guard_work = concat('orders ', cast(new.`shard` as binary));
  insert into `orders_fence` (work_id, token) values (
    if(charset(new.`shard`) = 'binary', cast(new.`shard` as binary),
      cast(convert(new.`shard` using utf8mb4) as binary)), new.`fencing_token`)
    on duplicate key update token = values(token);
  set new.`fencing_token` = 0;
end//
delimiter ;
/*!80000 drop trigger if exists `orders_fence_update` */;
delimiter //
create /*M! or replace */ trigger
  `orders_fence_update` before update on `orders` for each row
begin
  if new.`fencing_token` = 0 then
    set new.`fencing_token` = if(@leasehold_guard_at = utc_timestamp(6),
      @leasehold_guard_token, 0);
  end if;
  if new.`shard` is null or new.`fencing_token` is null or new.`fencing_token` = 0 then
    signal sqlstate '23000' set message_text = 'set the work ID, and `fencing_token` to the lease token';
  end if;
  if cast(old.`shard` as binary) <> cast(new.`shard` as binary) then
    if not (@leasehold_named_at <=> utc_timestamp(6)) then
      set @leasehold_session = coalesce(@leasehold_session, uuid());
      set @leasehold_transaction = @leasehold_session;
      if /*!80000 @@performance_schema and */ true then begin
        /*!80000 declare continue handler for 1142 begin end; */
        set @leasehold_transaction = concat(@leasehold_session, ' ', (
          /*M! select sum(variable_value) from information_schema.session_status
            where variable_name in ('COM_BEGIN', 'COM_COMMIT', 'COM_XA_START')
              and @@in_transaction */
          /*!80000 select coalesce(max(event_id), 0)
            from performance_schema.events_transactions_current
            where thread_id = ps_current_thread_id() */));
      end; end if;
      set @leasehold_named_at = utc_timestamp(6);
    end if;
    if not exists(select 1 from `orders_fence` f
        where f.work_id = if(charset(old.`shard`) = 'binary', cast(old.`shard` as binary),
          cast(convert(old.`shard` using utf8mb4) as binary))
          and f.shown = cast(concat(@leasehold_transaction, ' ', f.token) as binary)
        for update) then
      signal sqlstate '23000' set message_text =
        'to delete a row or change its work ID, first show its token in this transaction; leasehold schema guard prints how';
    end if;
  end if;
  set @leasehold_guard_at = utc_timestamp(6), @leasehold_guard_token = new.`fencing_token`,
    @leasehold_guard_work = concat('orders ', cast(new.`shard` as binary));
  insert into `orders_fence` (work_id, token) values (
    if(charset(new.`shard`) = 'binary', cast(new.`shard` as binary),
      cast(convert(new.`shard` using utf8mb4) as binary)), new.`fencing_token`)
    on duplicate key update token = values(token);
  set new.`fencing_token` = 0;
end//
delimiter ;
/*!80000 unlock tables */;
