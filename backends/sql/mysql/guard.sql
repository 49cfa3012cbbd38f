-- SPDX-License-Identifier: Apache-2.0
-- Generated from ../templates/mysql/guard.sql.in; see ../README.md.
--
-- MariaDB and MySQL: `leasehold schema guard orders --work shard` (ADR 38, 51).
create table if not exists orders (shard text);

-- create_guard
-- Triggers are replaced, since their definer may be gone. MySQL has to drop
-- them first, and keeps writers out meanwhile; MariaDB reads comments there.
-- The update of an upsert gets the row that the insert's trigger has cleared,
-- so the token is remembered for the rest of the statement.
do (select t.`shard` from `orders` t limit 0);
set @leasehold = if(exists(select 1 from information_schema.columns
    where table_schema = database() and table_name = 'orders'
      and column_name = 'fencing_token'),
  'do 0', 'alter table `orders` add column `fencing_token` bigint');
prepare leasehold from @leasehold;
execute leasehold;
create table if not exists `orders_fence` (
  work_id varbinary(512) primary key, token bigint not null) engine = InnoDB;
/*!80000 lock tables `orders` write, `orders_fence` write */;
/*!80000 drop trigger if exists `orders_fence_check` */;
delimiter //
create /*M! or replace */ trigger
  `orders_fence_check` before update on `orders_fence` for each row
if new.token < old.token then
  signal sqlstate 'LH079' set message_text =
    'the lease token is superseded or released; roll back and stop this work';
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
  insert into `orders_fence` values (
    if(charset(new.`shard`) = 'binary', cast(new.`shard` as binary),
      cast(convert(new.`shard` using utf8mb4) as binary)), new.`fencing_token`)
    on duplicate key update token = values(token);
  set @leasehold_guard_at = utc_timestamp(6),
    @leasehold_guard_token = new.`fencing_token`, new.`fencing_token` = 0;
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
  insert into `orders_fence` values (
    if(charset(new.`shard`) = 'binary', cast(new.`shard` as binary),
      cast(convert(new.`shard` using utf8mb4) as binary)), new.`fencing_token`)
    on duplicate key update token = values(token);
  set @leasehold_guard_at = utc_timestamp(6),
    @leasehold_guard_token = new.`fencing_token`, new.`fencing_token` = 0;
end//
delimiter ;
/*!80000 unlock tables */;
