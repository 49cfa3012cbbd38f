// SPDX-License-Identifier: Apache-2.0
#include "leasehold/session/server_clock.hpp"

#include <cstdlib>

namespace leasehold::internal {

namespace {

constexpr std::int64_t date_step_us = 1'000'000;

} // namespace

server_clock::moment server_clock::read() const {
  auto running_us = read_machine_time().running_us;
  const std::lock_guard guard{mtx_};
  return {started_us_ + running_us, running_us};
}

bool server_clock::has_stepped(const machine_time& own) const {
  return !wall_started_us_
         || std::abs(own.started_us() - *wall_started_us_) > date_step_us;
}

bool server_clock::is_unset() const {
  auto own = read_machine_time();
  const std::lock_guard guard{mtx_};
  return has_stepped(own);
}

bool server_clock::has_date() const {
  const std::lock_guard guard{mtx_};
  return has_date_;
}

void server_clock::note(std::optional<std::int64_t> date_us,
                        std::int64_t sent_us) {
  auto own = read_machine_time();
  // The header is rounded down to whole seconds, and we allow one more second
  // on either side.
  auto agrees = [&](std::int64_t started_us) {
    return !date_us
           || (started_us + own.running_us >= *date_us - date_step_us
               && started_us + sent_us <= *date_us + 2 * date_step_us);
  };
  const std::lock_guard guard{mtx_};
  has_date_ = date_us.has_value();
  // A slow reply agrees with many clocks, so it must not replace one that fits.
  if (!has_stepped(own) && agrees(started_us_))
    return;
  wall_started_us_ = own.started_us();
  if (!date_us || agrees(own.started_us()))
    started_us_ = own.started_us();
  else if (!agrees(started_us_))
    started_us_ = *date_us + date_step_us / 2 - own.running_us;
}

} // namespace leasehold::internal
