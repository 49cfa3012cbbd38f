// SPDX-License-Identifier: Apache-2.0
//
// Shares, schedule and contact.
#include "leasehold/config/internal/check.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/schedule.hpp"

namespace leasehold::config::internal {

namespace {

void check_schedule(const scope& options, const schedule_options& x) {
  constexpr std::string_view key = "schedule.cron";
  auto try_parse = [&](auto blamed, auto cron, auto zone) {
    auto got = fleet::schedule::parse(cron, zone);
    if (auto* why = std::get_if<std::string>(&got))
      options.error(blamed, blamed, " of ", options.title, ": ", *why);
  };
  if (options.has(key))
    try_parse(key, x.cron.c_str(), "UTC");
  if (options.has("schedule.timezone"))
    try_parse("schedule.timezone", "@daily", x.timezone.c_str());
  for (auto* other : {"schedule.timezone", "schedule.missed"})
    if (options.has(other) && options.is_missing(key))
      options.error(other, other, " requires schedule.cron, which ",
                    options.title, " does not have");
  if (options.has(key) && options.own.values.contains("rerun"))
    options.warning("rerun", "rerun has no effect, because ", options.title,
                    " has a schedule; remove it");
}

} // namespace

void check_fleet(const scope& options, pool& x) {
  if (options.has("weight") && x.share == share_mode::greedy) {
    if (options.has("share"))
      options.error("weight", options.title,
                    " has a weight, but share: greedy takes all it can; use "
                    "share: even, or remove the weight");
    x.share = share_mode::even;
  }
  if (auto why = identifier_problem(x.contact);
      !x.contact.empty() && !why.empty())
    options.error("contact", "contact ", why);
  check_schedule(options, x.schedule);
}

} // namespace leasehold::config::internal
