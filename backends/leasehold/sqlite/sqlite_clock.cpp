// SPDX-License-Identifier: Apache-2.0
#include "leasehold/sqlite/sqlite_clock.hpp"

#include <algorithm>
#include <chrono>
#include <cstdlib>

namespace leasehold::internal {

namespace {

/// Shifts the stored times after the wall clock was set while the machine ran.
void move_with_clock(soci::session& session, const sql_text& sql,
                     long long old_start, const machine_time& now) {
  constexpr long long hour_us = 3'600'000'000;
  long long step = now.started_us() - old_start;
  long long before = now.wall_us - step;
  auto since
    = step < 0 ? std::max<long long>(old_start, now.wall_us) : old_start;
  long long is_large = step > hour_us ? 1 : 0;
  sqlite_statement{session,
                   sql.render("move_with_clock"),
                   {{":step", &step},
                    {":since", &since},
                    {":before", &before},
                    {":is_large_step", &is_large}}}
    .run();
}

} // namespace

bool sqlite_clock::time_base::fits(const machine_time& now) const noexcept {
  constexpr long long tolerated_us = 100'000;
  return run == now.run
         && std::abs(started_us - now.started_us()) < tolerated_us;
}

sqlite_statement sqlite_clock::select_base(soci::session& session,
                                           time_base& out) const {
  return {session,
          sql_.render("select_time_base"),
          {{"boot_id", &out.run}, {"started_at", &out.started_us}}};
}

std::int64_t sqlite_clock::now() {
  if (!uses_uptime_)
    return options_.clock();
  auto time = options_.machine();
  // Falls back on the wall clock if the stored time base belongs to another
  // machine, or to an earlier boot.
  if (time.run.empty() || !select_ || !select_->run()
      || selected_.run != time.run)
    return time.wall_us;
  return selected_.started_us + time.running_us;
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
    // The update of the stored boot time gets only half of the remaining time.
    // The other half is left for the store call that follows.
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

void sqlite_clock::rebase(soci::session& session) const {
  if (!uses_uptime_)
    return;
  session << sql_.render("create_time_bases");
  time_base old;
  select_base(session, old).run();
  auto now = options_.machine();
  if (old.fits(now))
    return;
  time_base base{std::string{now.run}, now.started_us()};
  long long wall_us = now.wall_us;
  const sqlite_statement::variables all{{":now", &wall_us},
                                        {":boot_id", &base.run},
                                        {":started_at", &base.started_us}};
  if (old.run == now.run)
    move_with_clock(session, sql_, old.started_us, now);
  else
    sqlite_statement{session, sql_.render("move_out_of_the_future"), all}.run();
  sqlite_statement{session, sql_.render("store_time_base"), all}.run();
}

void sqlite_clock::reset() noexcept {
  select_.reset();
  last_base_ = {};
}

bool sqlite_clock::read_base(soci::session& session) {
  auto tables = 0;
  if (!select_)
    session << sql_.render("has_time_bases"), soci::into(tables);
  if (tables != 0)
    select_.emplace(select_base(session, selected_));
  if (!select_ || !select_->run())
    return false;
  last_base_ = selected_;
  return last_base_.fits(options_.machine());
}

} // namespace leasehold::internal
