// SPDX-License-Identifier: Apache-2.0
#include "leasehold/schedule/same_period.hpp"

#include <vector>

namespace leasehold::internal {

namespace {

/// How many of its next times show how often a calendar is due.
constexpr int sampled_times = 32;

} // namespace

same_period::same_period(const calendar& own, store_time due,
                         const calendar& other)
  : other_(other), start_(own.start_of(due)) {
  std::vector fitting{length::month, length::week, length::date, length::hour};
  for (const auto* times : {&own, &other}) {
    auto time = times->latest(times->due_clock(start_));
    for (int i = 0; i < sampled_times && !fitting.empty(); ++i) {
      auto next = times->next(time);
      std::erase_if(fitting, [&](length x) {
        return number_of(x, *times, time) == number_of(x, *times, next);
      });
      time = next;
    }
  }
  if (fitting.empty())
    return;
  length_ = fitting.front();
  number_ = number_of(fitting.front(), own, due);
}

bool same_period::has(store_time due) const {
  return length_ && number_of(*length_, other_, due) == number_;
}

store_time same_period::first_after() const {
  auto time = other_.next(other_.due_clock(start_));
  // In a zone further west, the period before may not be over yet.
  while (length_ && number_of(*length_, other_, time) <= number_)
    time = other_.next(time);
  return time;
}

std::optional<store_time> same_period::time_in_it() const {
  auto time = first_after();
  // In a zone further east, a later period may have begun before the due time.
  while (length_ && number_of(*length_, other_, time) > number_)
    time = other_.latest(time - duration{1});
  return has(time) ? std::optional{time} : std::nullopt;
}

std::int64_t same_period::number_of(length of, const calendar& times,
                                    store_time due) {
  using namespace std::chrono;
  if (of == length::hour)
    return floor<hours>(times.start_of(due)).time_since_epoch().count();
  auto date = times.date_of(due);
  if (of == length::week)
    date -= weekday{date} - Monday;
  else if (of == length::month)
    date -= year_month_day{date}.day() - day{1};
  return date.time_since_epoch().count();
}

} // namespace leasehold::internal
