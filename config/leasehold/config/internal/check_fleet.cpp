// SPDX-License-Identifier: Apache-2.0
//
// Checks the options for shares, schedules, failures, semaphores and contacts.
#include "leasehold/backend/catalogue.hpp"
#include "leasehold/clock.hpp"
#include "leasehold/config/internal/check.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/schedule.hpp"
#include "leasehold/schedule/pool_order.hpp"

#include <algorithm>

namespace leasehold::config::internal {

namespace {

void check_schedule(const scope& options, const schedule_options& x) {
  constexpr std::string_view key = "schedule.cron";
  auto try_parse = [&](auto blamed, auto cron, auto zone) {
    auto got = fleet::schedule::parse(cron, zone);
    if (auto* why = std::get_if<std::string>(&got))
      options.error(blamed, blamed, " of ", options.title, ": ", *why);
    else if (auto doubt = std::get<fleet::schedule>(got).zone_problem(
               system_store_clock()());
             !doubt.empty())
      options.error(blamed, blamed, " of ", options.title, ": ", doubt,
                    "; write schedule: {cron: ..., timezone: UTC}, or name "
                    "another zone, such as Europe/Berlin");
  };
  if (options.has(key))
    try_parse(key, x.cron.c_str(),
              options.is_missing("schedule.timezone") ? "" : "UTC");
  if (options.has("schedule.timezone") && x.timezone.empty())
    options.error("schedule.timezone", "schedule.timezone of ", options.title,
                  " is empty; name a zone, such as UTC or Europe/Berlin");
  else if (options.has("schedule.timezone"))
    try_parse("schedule.timezone", "@daily", x.timezone.c_str());
  for (auto* other : {"schedule.timezone", "schedule.missed", "schedule.jitter",
                      "schedule.deadline"})
    if (options.has(other) && options.is_missing(key)
        && (options.is_missing("after")
            || std::string_view{other} == "schedule.timezone"))
      options.error(other, other, " requires schedule.cron, which ",
                    options.title, " does not have");
  if (x.deadline > duration::zero() && x.deadline <= x.jitter)
    options.error("schedule.deadline", "schedule.deadline (", x.deadline,
                  ") would pass before some units of ", options.title,
                  " start; make it longer than schedule.jitter (", x.jitter,
                  ")");
  if (x.cron.contains("TZ=") && options.has("schedule.timezone")
      && !x.cron.contains(x.timezone))
    options.error("schedule.timezone", "schedule.cron of ", options.title,
                  " names another zone than its timezone ",
                  printable(x.timezone), "; keep one");
  if (options.has(key) && options.own.values.contains("rerun"))
    options.warning("rerun", "rerun has no effect, because ", options.title,
                    " has a schedule; remove it");
}

/// Returns the shortest gap between the first few runs of the schedule,
/// ignoring clock changes such as daylight saving time. Returns nothing without
/// a valid schedule.
std::optional<duration> interval_of(const schedule_options& x) {
  auto got = fleet::schedule::parse(x.cron);
  auto* times = std::get_if<fleet::schedule>(&got);
  if (times == nullptr)
    return std::nullopt;
  auto result = leasehold::internal::max_duration;
  auto due_us = times->next(0);
  for (int i = 0; i < 8; ++i) {
    auto before_us = std::exchange(due_us, times->next(due_us));
    result = std::min(result, duration{due_us - before_us});
  }
  return result;
}

void check_failures(const scope& options, pool& x) {
  using namespace std::chrono_literals;
  auto& own = options.own.values;
  // If the pool sets `backoff` to a single duration, it does not inherit
  // `backoff.max` from `defaults`.
  if (own.contains("backoff.max") || !own.contains("backoff"))
    x.max_backoff = options.get("backoff.max", duration{0});
  if (x.max_backoff > 0s && x.max_backoff < x.backoff && options.has("backoff"))
    options.error("backoff", "the first backoff (", x.backoff,
                  ") must not be longer than its max (", x.max_backoff,
                  "); swap them");
  auto interval = interval_of(x.schedule);
  if ((interval || !x.after.empty()) && options.is_missing("backoff")) {
    x.backoff = 10s;
    x.max_backoff = std::min<duration>(10min, interval.value_or(10min));
  }
  if (interval && x.schedule.jitter > *interval)
    options.error("schedule.jitter", "schedule.jitter (", x.schedule.jitter,
                  ") is longer than the time between two runs of ",
                  options.title, "; use at most ", *interval);
  if (x.only_triggered)
    return;
  if (x.attempts != 0 && !x.may_have_times() && options.is_missing("rerun"))
    options.warning("attempts", options.title,
                    " gets new attempts after rerun, which is 1s; set rerun or "
                    "a schedule, or use quarantine.after to stop for good");
  if (!x.on_failure.empty() && options.is_missing("attempts")
      && x.schedule.deadline == 0s && x.quarantine_after == 0
      && x.run.permanent_codes.empty())
    options.warning("on-failure", options.title,
                    " retries without end, so on-failure does not run; set "
                    "attempts or quarantine.after");
}

void check_only_triggered(const scope& options) {
  if (options.has("schedule.cron"))
    options.error(
      "only-triggered", options.title,
      " has both only-triggered and a schedule; remove one of them");
  if (options.has("after"))
    options.error("only-triggered", options.title,
                  " has both only-triggered and after; remove one of them");
  for (auto* key : {"rerun", "late-after"})
    if (options.own.values.contains(key))
      options.warning(key, key, " has no effect, because ", options.title,
                      " has only-triggered; remove it");
}

void check_semaphore(const scope& options, const pool& x) {
  if (options.has("semaphore.name") && options.is_missing("semaphore.places"))
    options.error("semaphore.name",
                  "semaphore.name requires semaphore.places, which ",
                  options.title, " does not have");
  auto& name = x.semaphore.empty() ? x.name : x.semaphore;
  if (x.places == 0)
    return;
  if (auto valid = fleet::check_joint_name(name, "semaphore"); !valid)
    options.error("semaphore.places", valid.error().detail);
  if (std::ranges::find(x.work, name) != x.work.end())
    options.error("semaphore.places", "work ", printable(name),
                  " has the name of its pool's semaphore, so it would wait for "
                  "its own place; set semaphore.name to another name");
  fleet::semaphore_sizes own{{name, x.places}};
  auto unit = std::ranges::find_if(
    x.work, [&own](auto& id) { return fleet::is_place_of(own, id); });
  if (unit != x.work.end())
    options.warning("semaphore.places", "work ", printable(*unit),
                    " is also a place of the semaphore ", printable(name),
                    ", and may never run; set semaphore.name to another name");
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
  if (auto why = leasehold::internal::identifier_problem(x.contact);
      !x.contact.empty() && !why.empty())
    options.error("contact", "contact ", why);
  check_schedule(options, x.schedule);
  if (x.only_triggered)
    check_only_triggered(options);
  check_failures(options, x);
  check_semaphore(options, x);
}

void check_order(check_context& context, const std::vector<pool>& pools) {
  std::vector<leasehold::internal::ordered_pool> all;
  for (std::size_t i = 0; i < pools.size(); ++i) {
    const scope options{context, context.doc.pools[i]};
    all.push_back({pools[i].name, pools[i].after,
                   !options.is_missing("schedule.cron"),
                   !options.is_missing("run.exit-codes.retired")});
  }
  for (std::size_t i = 0; i < all.size(); ++i) {
    const scope options{context, context.doc.pools[i]};
    if (!options.has("after"))
      continue;
    if (auto bad = leasehold::internal::identifier_problem(all[i].after);
        !bad.empty())
      options.error("after", "after ", bad);
    else if (auto why = order_problem(
               all, all[i], "give it a schedule, or run.exit-codes.retired");
             !why.empty())
      options.error("after", why);
  }
}

} // namespace leasehold::config::internal
