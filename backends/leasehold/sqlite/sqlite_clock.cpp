// SPDX-License-Identifier: Apache-2.0
#include "leasehold/sqlite/sqlite_clock.hpp"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <utility>

namespace leasehold::internal {

namespace {

bool has_time_bases(soci::session& sql) {
  auto count = 0;
  sql << "select count(*) from sqlite_master where type = 'table'"
         " and name = 'leasehold_clock'",
    soci::into(count);
  return count != 0;
}

/// The wall clock was set while the machine ran: shifts the leases by the same
/// step. Rows outside the bounds predate the boot, or an older release wrote
/// them with the new time. Released records only matter to sweeps, so they
/// move only with large steps.
void move_with_clock(soci::session& sql, const table_name& table,
                     long long old_start, const machine_time& now) {
  constexpr long long hour_us = 3'600'000'000;
  long long step = now.started_us() - old_start;
  long long before = now.wall_us - step;
  auto since
    = step < 0 ? std::max<long long>(old_start, now.wall_us) : old_start;
  auto all = step > hour_us ? 1 : 0;
  using soci::use;
  sql << "update " + table.quoted()
           + " set expires_at = expires_at + :step,"
             " acquired_at = acquired_at + :step,"
             " updated_at = updated_at + :step"
             " where updated_at > :since and updated_at <= :before"
             " and (exit_mode is null or :all)",
    use(step, "step"), use(since, "since"), use(before, "before"),
    use(all, "all");
}

/// The machine has rebooted, perhaps with a clock that is behind. Moves leases
/// from the future to now; a possible holder keeps its whole ttl.
void move_out_of_the_future(soci::session& sql, const table_name& table,
                            const machine_time& now) {
  long long wall = now.wall_us;
  sql << "update " + table.quoted()
           + " set expires_at = expires_at - updated_at + :now,"
             " acquired_at = acquired_at - updated_at + :now,"
             " updated_at = :now where updated_at > :now and exit_mode is null",
    soci::use(wall, "now");
}

} // namespace

bool sqlite_clock::time_base::fits(const machine_time& now) const noexcept {
  constexpr long long tolerated_us = 100'000;
  return run == now.run
         && std::abs(started_us - now.started_us()) < tolerated_us;
}

sqlite_clock::select_time_base::select_time_base(soci::session& sql,
                                                 std::string name)
  : table(std::move(name)),
    query((sql.prepare << "select run, started_at from leasehold_clock"
                          " where lease_table = :name",
           soci::into(out.run), soci::into(out.started_us),
           soci::use(table, "name"))) {
  // nop
}

std::int64_t sqlite_clock::now() {
  if (!uses_uptime_)
    return options_.clock();
  auto time = options_.machine();
  // The base may belong to another machine, or to an earlier boot.
  if (time.run.empty() || !select_ || !select_->query.run()
      || select_->out.run != time.run)
    return time.wall_us;
  return select_->out.started_us + time.running_us;
}

void sqlite_clock::synchronize(sqlite_connection& connection,
                               limit_clock::time_point end) noexcept {
  if (!uses_uptime_)
    return;
  try {
    if (auto time = options_.machine();
        time.run.empty() || last_base_.fits(time))
      return;
    auto& sql = connection.sql();
    auto start = limit_clock::now();
    if (read_base(sql) || start < next_attempt_)
      return;
    next_attempt_ = start + std::chrono::minutes{1};
    // Leaves half of the time for the call itself.
    connection.limit(start + (end - start) / 2);
    sql << "begin immediate";
    rebase(sql);
    sql << "commit";
    read_base(sql);
    next_attempt_ = {};
  } catch (const std::exception&) {
    connection.roll_back();
  }
  connection.limit(end);
}

void sqlite_clock::rebase(soci::session& sql) const {
  if (!uses_uptime_)
    return;
  auto& table = options_.table;
  sql << "create table if not exists leasehold_clock ("
         " lease_table text not null collate nocase primary key,"
         " run text not null, started_at bigint not null) without rowid";
  select_time_base found{sql, table.base};
  auto old = found.query.run() ? found.out : time_base{};
  auto now = options_.machine();
  if (old.fits(now))
    return;
  if (old.run == now.run)
    move_with_clock(sql, table, old.started_us, now);
  else
    move_out_of_the_future(sql, table, now);
  std::string run{now.run};
  long long started = now.started_us();
  sql << "insert or replace into leasehold_clock values (:name, :run, :start)",
    soci::use(table.base, "name"), soci::use(run, "run"),
    soci::use(started, "start");
}

void sqlite_clock::reset() noexcept {
  select_.reset();
  last_base_ = {};
}

bool sqlite_clock::read_base(soci::session& sql) {
  if (!select_ && has_time_bases(sql))
    select_.emplace(sql, options_.table.base);
  if (!select_ || !select_->query.run())
    return false;
  last_base_ = select_->out;
  return last_base_.fits(options_.machine());
}

} // namespace leasehold::internal
