// SPDX-License-Identifier: Apache-2.0
#include "leasehold/text/warnings.hpp"

#include "leasehold/schedule/due_text.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/support/text.hpp"
#include "leasehold/text/escape.hpp"
#include "leasehold/text/remedy.hpp"
#include "leasehold/unit/done.hpp"

namespace leasehold::app {

namespace {

std::string dropped_text(const fleet::unit_report& x) {
  std::vector<std::string> nights;
  nights.reserve(x.dropped_us.size());
  for (auto due_us : x.dropped_us)
    nights.push_back(x.standing.owed_us == 0
                       ? internal::night_name(internal::to_time(due_us))
                       : internal::due_text(due_us));
  auto list = internal::join(nights, " and ");
  return nights.size() == 1
           ? formatted("the run for {} was cut short, and its checkpoint was "
                       "discarded",
                       list)
           : formatted("the runs for {} were cut short, and their checkpoints "
                       "were discarded",
                       list);
}

} // namespace

std::string brief_warning(const fleet::unit_report& x) {
  if (x.has_damaged_times)
    return "its list of due times is damaged";
  return x.dropped_us.empty() ? "" : dropped_text(x);
}

std::string warning_text(const fleet::unit_report& x, const fleet::view& all) {
  if (!x.has_warning())
    return {};
  auto reset = unit_command("reset", x.work_id);
  if (x.has_damaged_times)
    return formatted("{}; to rebuild it from the history, run: {}",
                     brief_warning(x), reset);
  return formatted(
    "{}; to make {} up{}, run: {}; {} dismiss this, run: {}", brief_warning(x),
    x.dropped_us.size() == 1 ? "it" : "the first",
    is_batch(x) ? ", for each line" : " from its start",
    make_up_command(x, all), is_batch(x) ? "then, to" : "to", reset);
}

} // namespace leasehold::app
