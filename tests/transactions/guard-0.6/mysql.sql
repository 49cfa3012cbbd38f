-- SPDX-License-Identifier: Apache-2.0
-- What `leasehold schema guard imported --work shard` of version 0.6 applies.
do (select t.`shard` from `imported` t limit 0);
set @leasehold = if(exists(select 1 from information_schema.columns
    where table_schema = database() and table_name = 'imported'
      and column_name = 'fencing_token'),
  'do 0', 'alter table `imported` add column `fencing_token` bigint');
prepare leasehold from @leasehold;
execute leasehold;
create table if not exists `imported_fence` (
  work_id varbinary(512) primary key, token bigint not null) engine = InnoDB;
/*!80000 lock tables `imported` write, `imported_fence` write */;
/*!80000 drop trigger if exists `imported_fence_check` */;
delimiter //
create /*M! or replace */ trigger
  `imported_fence_check` before update on `imported_fence` for each row
if new.token < old.token then
  signal sqlstate 'LH079' set message_text =
    'the lease token is superseded or released; roll back and stop this work';
end if//
delimiter ;
/*!80000 drop trigger if exists `imported_fence_insert` */;
delimiter //
create /*M! or replace */ trigger
  `imported_fence_insert` before insert on `imported` for each row
begin
  if new.`fencing_token` = 0 then
    set new.`fencing_token` = if(@leasehold_guard_at = utc_timestamp(6),
      @leasehold_guard_token, 0);
  end if;
  if new.`shard` is null or new.`fencing_token` is null or new.`fencing_token` = 0 then
    signal sqlstate '23000' set message_text = 'set the work ID, and `fencing_token` to the lease token';
  end if;
  insert into `imported_fence` values (
    if(charset(new.`shard`) = 'binary', cast(new.`shard` as binary),
      cast(convert(new.`shard` using utf8mb4) as binary)), new.`fencing_token`)
    on duplicate key update token = values(token);
  set @leasehold_guard_at = utc_timestamp(6),
    @leasehold_guard_token = new.`fencing_token`, new.`fencing_token` = 0;
end//
delimiter ;
/*!80000 drop trigger if exists `imported_fence_update` */;
delimiter //
create /*M! or replace */ trigger
  `imported_fence_update` before update on `imported` for each row
begin
  if new.`fencing_token` = 0 then
    set new.`fencing_token` = if(@leasehold_guard_at = utc_timestamp(6),
      @leasehold_guard_token, 0);
  end if;
  if new.`shard` is null or new.`fencing_token` is null or new.`fencing_token` = 0 then
    signal sqlstate '23000' set message_text = 'set the work ID, and `fencing_token` to the lease token';
  end if;
  insert into `imported_fence` values (
    if(charset(new.`shard`) = 'binary', cast(new.`shard` as binary),
      cast(convert(new.`shard` using utf8mb4) as binary)), new.`fencing_token`)
    on duplicate key update token = values(token);
  set @leasehold_guard_at = utc_timestamp(6),
    @leasehold_guard_token = new.`fencing_token`, new.`fencing_token` = 0;
end//
delimiter ;
/*!80000 unlock tables */;
