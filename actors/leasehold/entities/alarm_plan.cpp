// SPDX-License-Identifier: Apache-2.0
#include "leasehold/entities/alarm_plan.hpp"

#include "leasehold/retry.hpp"
#include "leasehold/support/text.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::internal {

namespace {

using namespace std::chrono_literals;

constexpr retry_policy alarm_retries{1s, 10min, 0.2};

// After this many failures of its handler, an alarm moves to a separate list of
// alarms, `retry`, where it delays no healthy ones.
constexpr std::uint32_t failures_until_retry_list = 4;

// Each failed request may leave one more time in the alarm's record. Beyond
// this many times, the second latest is dropped. The latest time stands in for
// it, so the alarm may come late but is not lost.
constexpr std::size_t max_alarm_times = 16;

constexpr std::size_t max_alarm_error_bytes = 400;

// The first this many moves of an alarm to a later time are stored exactly.
// Further ones get slack: a still later time is stored, so that the next moves
// need no write.
constexpr int exact_moves = 2;

// The slack is chosen to cover this many moves of the same size as the last
// one.
constexpr int moves_per_slack = 64;
constexpr duration least_slack = 1s;

} // namespace

void alarm_plan::load(const fleet::alarm_record& found) {
  if (is_replaced_)
    return;
  for (auto at_us : found.times)
    add_time(at_us);
  exact_.failures = found.failures;
  exact_.due_us = found.due_us;
  exact_.error = found.error;
}

void alarm_plan::add_time(std::int64_t at_us) {
  auto& all = exact_.times;
  if (auto pos = std::ranges::lower_bound(all, at_us);
      pos == all.end() || *pos != at_us)
    all.insert(pos, at_us);
  if (all.size() > max_alarm_times)
    all.erase(all.end() - 2);
}

void alarm_plan::ask(std::int64_t at_us, duration max_slack) {
  asked_ = at_us;
  if (at_us == 0)
    return;
  was_set_ = true;
  auto step = duration{exact_.times.empty() ? 0 : at_us - exact_.times.back()};
  if (step > 0s && !is_in_slack(at_us) && ++moves_ > exact_moves) {
    auto slack
      = std::max(std::min(step, max_slack) * moves_per_slack, least_slack);
    slack_from_us_ = at_us;
    slack_to_us_ = at_us + std::min(slack, max_slack).count();
  }
  add_time(at_us);
}

void alarm_plan::confirm(std::int64_t served_us) {
  if (!asked_ && served_us == 0)
    return;
  exact_.failures = 0;
  exact_.due_us = 0;
  exact_.error.clear();
  std::erase_if(exact_.times, [&](auto x) { return asked_ || x <= served_us; });
  if (auto at_us = std::exchange(asked_, std::nullopt).value_or(0))
    add_time(at_us);
  is_replaced_ = true;
}

void alarm_plan::confirm_without_state() {
  if (asked_.value_or(0) == 0)
    return confirm();
  doubt();
}

void alarm_plan::doubt() {
  asked_.reset();
}

void alarm_plan::retry_now(std::int64_t now_us) {
  if (exact_.failures != 0 && !exact_.times.empty())
    exact_.times.front() = std::min(exact_.times.front(), now_us);
}

duration alarm_plan::fail(std::int64_t now_us, double fraction,
                          std::string_view why) {
  doubt();
  exact_.error = utf8_prefix(why, max_alarm_error_bytes);
  if (exact_.failures++ == 0)
    exact_.due_us = exact_.times.empty() ? now_us : exact_.times.front();
  auto pause = retry_wait(
    alarm_retries, static_cast<int>(std::min(exact_.failures, 30u)), fraction);
  auto retry_us = now_us + pause.count();
  std::erase_if(exact_.times, [retry_us](auto x) { return x < retry_us; });
  add_time(retry_us);
  return pause;
}

void alarm_plan::drop_slack() {
  slack_from_us_ = slack_to_us_ = 0;
  moves_ = 0;
}

bool alarm_plan::outlasts(std::int64_t served_us) const {
  return asked_ ? *asked_ != 0
                : !exact_.times.empty() && exact_.times.back() > served_us;
}

fleet::alarm_record alarm_plan::record() const {
  auto result = exact_;
  for (auto& at_us : result.times)
    if (is_in_slack(at_us))
      at_us = slack_to_us_;
  result.times.erase(std::unique(result.times.begin(), result.times.end()),
                     result.times.end());
  return result;
}

std::pair<std::int64_t, std::int64_t> alarm_plan::served_times() const {
  if (exact_.times.empty() || !is_in_slack(exact_.times.back()))
    return {0, -1};
  return {exact_.times.back(), slack_to_us_};
}

fleet::marker_list alarm_plan::list() const {
  return exact_.failures >= failures_until_retry_list
           ? fleet::marker_list::retry
           : fleet::marker_list::wake;
}

} // namespace leasehold::internal
