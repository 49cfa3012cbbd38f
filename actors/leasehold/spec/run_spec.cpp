// SPDX-License-Identifier: Apache-2.0
#include "leasehold/spec/run_spec.hpp"

namespace leasehold::internal {

std::optional<duration> run_spec::min_gap() const {
  const auto* named = named_time();
  const auto* gap = named != nullptr && named->gap
                      ? &*named->gap
                      : std::get_if<when::min_gap>(&when);
  return gap != nullptr ? std::optional{gap->length} : std::nullopt;
}

void run_spec::call_at(store_time called) {
  auto& offer = std::get<when::each_period>(when);
  auto due = offer.times.latest(offer.times.due_clock(called));
  offer.called = called;
  offer.present.due = due;
  offer.present.is_date = offer.times.has_dates();
  if (limits.late_after && !limits.period)
    return;
  auto length = offer.times.next(due) - due;
  limits.period = length;
  limits.late_after = length + length / 10;
}

std::uint32_t run_spec::places() const {
  const auto* place = std::get_if<held_as::place>(&hold);
  return place != nullptr ? place->count : 0;
}

bool run_spec::is_dry_run() const {
  const auto* place = std::get_if<held_as::place>(&hold);
  return place != nullptr ? place->is_dry_run : is<held_as::dry_run>();
}

bool run_spec::skips_retired() const {
  const auto* run = std::get_if<held_as::run>(&hold);
  return run != nullptr ? !run->takes_retired : !is_lock();
}

} // namespace leasehold::internal
