-- SPDX-License-Identifier: Apache-2.0
-- Generated from ../templates/mysql/locks.sql.in; see ../README.md.
--
-- MariaDB and MySQL: layout=locks. Each block is one packet, in which only one
-- statement writes, so no transaction ever waits for the client. Names and
-- owners are hex literals that take the character set of their column, so that
-- its index is used. Times are microseconds since the Unix epoch.

-- create_locks
create table if not exists `distributed_locks` (
  `lock_key` varbinary(512) not null primary key,
  `owner_token` varbinary(64) not null,
  `expires_at` bigint not null) engine = InnoDB;

-- claim_locks
-- The owner is assigned first; the expiry follows if that is the caller.
set @lh_now = timestampdiff(microsecond, '1970-01-01', utc_timestamp(6));
insert into `distributed_locks` (`lock_key`, `owner_token`, `expires_at`)
values (_utf8mb4 x'6a6f62', _utf8mb4 x'616e6e', @lh_now + 30000000)
on duplicate key update
  `owner_token` = if(`expires_at` <= @lh_now,
    values(`owner_token`), `owner_token`),
  `expires_at` = if(`owner_token` = values(`owner_token`),
    values(`expires_at`), `expires_at`);
select `lock_key` as name, `owner_token` as owner, `expires_at` as expires_at
from `distributed_locks` where `lock_key` in (_utf8mb4 x'6a6f62');
select @lh_now as now;

-- extend_locks
-- The expiry always moves, or the update would wait for no replica.
set @lh_now = timestampdiff(microsecond, '1970-01-01', utc_timestamp(6));
update `distributed_locks`
set `expires_at` = greatest(`expires_at` + 1, @lh_now + 30000000)
where `lock_key` in (_utf8mb4 x'6a6f62')
  and (`lock_key`, `owner_token`) in ((_utf8mb4 x'6a6f62', _utf8mb4 x'616e6e'))
  and `expires_at` > @lh_now;
select `lock_key` as name, `owner_token` as owner, `expires_at` as expires_at
from `distributed_locks` where `lock_key` in (_utf8mb4 x'6a6f62');
select @lh_now as now;

-- remove_locks
-- `old` removes only locks that expired more than the ttl ago.
set @lh_now = timestampdiff(microsecond, '1970-01-01', utc_timestamp(6));
select `lock_key` as name, `owner_token` as owner, `expires_at` as expires_at
from `distributed_locks`
where `lock_key` in (_utf8mb4 x'6a6f62')
  and (`lock_key`, `owner_token`) in ((_utf8mb4 x'6a6f62', _utf8mb4 x'616e6e'));
delete from `distributed_locks`
where `lock_key` in (_utf8mb4 x'6a6f62')
  and (`lock_key`, `owner_token`) in ((_utf8mb4 x'6a6f62', _utf8mb4 x'616e6e'));
select @lh_now as now;

-- remove_locks old
set @lh_now = timestampdiff(microsecond, '1970-01-01', utc_timestamp(6));
select `lock_key` as name, `owner_token` as owner, `expires_at` as expires_at
from `distributed_locks`
where `lock_key` in (_utf8mb4 x'6a6f62')
  and (`lock_key`, `owner_token`) in ((_utf8mb4 x'6a6f62', _utf8mb4 x'616e6e'))
  and `expires_at` < @lh_now - 30000000;
delete from `distributed_locks`
where `lock_key` in (_utf8mb4 x'6a6f62')
  and (`lock_key`, `owner_token`) in ((_utf8mb4 x'6a6f62', _utf8mb4 x'616e6e'))
  and `expires_at` < @lh_now - 30000000;
select @lh_now as now;

-- read_locks
set @lh_now = timestampdiff(microsecond, '1970-01-01', utc_timestamp(6));
select `lock_key` as name, `owner_token` as owner, `expires_at` as expires_at
from `distributed_locks`;
select @lh_now as now;

-- read_locks named
set @lh_now = timestampdiff(microsecond, '1970-01-01', utc_timestamp(6));
select `lock_key` as name, `owner_token` as owner, `expires_at` as expires_at
from `distributed_locks` where `lock_key` = _utf8mb4 x'6a6f62';
select @lh_now as now;

-- await_replicas
-- Leaves nothing but its trace in the binary log. The name is random.
start transaction;
insert into `distributed_locks` (`lock_key`, `owner_token`, `expires_at`)
values (_utf8mb4 x'3031', '', 0);
delete from `distributed_locks` where `lock_key` = _utf8mb4 x'3031';
commit;
