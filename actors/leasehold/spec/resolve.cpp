// SPDX-License-Identifier: Apache-2.0
#include "leasehold/spec/resolve.hpp"

#include "leasehold/backend/catalogue.hpp"
#include "leasehold/schedule/due_text.hpp"
#include "leasehold/spec/rerun.hpp"
#include "leasehold/support/format.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace leasehold::internal {

namespace {

std::optional<duration> if_positive(duration x) {
  return x > duration::zero() ? std::optional{x} : std::nullopt;
}

bool has_due(const run_request& x) {
  return !std::holds_alternative<std::monostate>(x.due);
}

bool has_period(const run_request& x) {
  return x.once || !x.every.empty();
}

namespace known {

constexpr run_option once{"once", [](auto& x) { return x.once; }};
constexpr run_option every{"every", [](auto& x) { return !x.every.empty(); }};
constexpr run_option due{"due", has_due};
constexpr run_option at_most_every{
  "at_most_every", [](auto& x) { return x.at_most_every > duration::zero(); }};
constexpr run_option places{"places", [](auto& x) { return x.places != 0; }};
constexpr run_option shared{"shared", [](auto& x) { return x.shared; }};

} // namespace known

constexpr std::array all_exclusions{
  exclusion{known::once, known::every},
  exclusion{known::once, known::due},
  exclusion{known::once, known::at_most_every},
  exclusion{known::once, known::places},
  exclusion{known::every, known::due},
  exclusion{known::every, known::at_most_every},
  exclusion{known::every, known::places},
  exclusion{
    known::places, known::due,
    "the places of a semaphore have no due times; leave out due or places"},
  exclusion{known::places, known::at_most_every,
            "a place keeps no past runs, so it cannot tell when work is due; "
            "hold the job's own lease inside the place"},
  exclusion{known::shared, known::places},
};

/// The name of an option, as the request's interface spells it.
std::string spelt(const run_request& x, std::string_view option) {
  return x.is_from_shell ? as_flag(option) : std::string{option};
}

std::unexpected<failure> invalid_request(std::string why) {
  return fail_with(ec::invalid_argument, std::move(why));
}

bool asks_more_than_a_lock(const run_request& x) {
  // `leasehold lock` also takes places. Code has calls of their own for those.
  return has_period(x) || has_due(x) || x.again || x.afresh || x.discard
         || (x.places != 0 && !x.is_from_shell) || x.dry_run
         || std::max({x.at_most_every, x.time_limit, x.late_after})
              > duration::zero();
}

fallible<> check_missed(const run_request& x) {
  auto name = spelt(x, "missed");
  if (x.missed == fleet::missed_mode::once)
    return {};
  if (x.missed != fleet::missed_mode::all)
    return invalid_request(name + " must be once or all; only a pool can skip");
  if (x.every.empty())
    return invalid_request(
      formatted("{} all runs the periods that were missed; also give {}", name,
                spelt(x, "every")));
  if (!x.cannot_repeat.empty())
    return invalid_request(formatted(
      "{} all may run the work several times, but {}", name, x.cannot_repeat));
  return {};
}

fallible<> check_exclusions(const run_request& x) {
  if (x.shared && !x.lock)
    return invalid_request("only a lock can be shared; set lock too");
  if (x.lock && asks_more_than_a_lock(x))
    return invalid_request("a lock takes only the terms wait, timeout, poll "
                           "and shared; leave out the others, or lock");
  if (x.again && !has_period(x) && !has_due(x))
    return invalid_request(formatted(
      "{} repeats a run that has succeeded; also give {}, {} or {}",
      spelt(x, "again"), spelt(x, "every"), spelt(x, "once"), spelt(x, "due")));
  for (const auto& [one, other, reason] : all_exclusions)
    if (one.is_in(x) && other.is_in(x))
      return invalid_request(reason.empty() ? formatted(
                               "{} and {} exclude each other; leave one out",
                               spelt(x, one.name), spelt(x, other.name))
                                            : std::string{reason});
  return check_missed(x);
}

fallible<when::named_time> checked_time(const run_request& x, store_time due,
                                        bool is_date) {
  using std::chrono::seconds;
  if (!x.obeys_wishes || due < store_time{seconds{1}}
      || due > to_time(fleet::latest_alarm_us))
    return invalid_request(
      formatted("due_us {} cannot be used; it needs a time "
                "after 1970, and obeys_wishes",
                to_us(due)));
  when::named_time result{std::chrono::floor<seconds>(due), is_date, x.again};
  if (auto length = if_positive(x.at_most_every))
    result.gap = {*length};
  return result;
}

fallible<when::named_time> time_named_by(const run_request& x, store_time now) {
  if (const auto* due = std::get_if<store_time>(&x.due))
    return checked_time(x, *due, x.reads_dates && is_midnight(to_us(*due)));
  const auto& text = std::get<std::string>(x.due);
  auto due_us = parse_past_due(text, to_us(now));
  if (!due_us)
    return invalid_request(spelt(x, "due") + ' ' + due_us.error().detail);
  return checked_time(x, to_time(*due_us), parse_date(text) != 0);
}

fallible<when::each_period> offer_in(const run_request& x, store_time now) {
  auto times = calendar::parse(x.every, now);
  if (!times)
    return invalid_request(spelt(x, "every") + ' ' + times.error().detail);
  return checked_time(x, times->latest(times->due_clock(now)), false)
    .transform([&](const when::named_time& present) {
      return when::each_period{.times = std::move(*times),
                               .present = present,
                               .missed = x.missed,
                               .may_repeat = x.cannot_repeat.empty()};
    });
}

cadence cadence_of(const pool_times& x) {
  if (x.only_triggered)
    return when::on_trigger{};
  if (x.has_schedule)
    return when::on_schedule{};
  if (x.rerun > duration::zero())
    return when::on_interval{};
  return when::any_time{};
}

/// Sets the cadence, and the limit that a period implies.
fallible<> set_cadence(run_spec& spec, const run_request& x, store_time now) {
  if (x.pool) {
    spec.when = cadence_of(*x.pool);
  } else if (x.once) {
    spec.when = when::once{x.again};
  } else if (!x.every.empty()) {
    auto offer = offer_in(x, now);
    if (!offer)
      return std::unexpected{std::move(offer.error())};
    spec.when = std::move(*offer);
    spec.call_at(now);
  } else if (has_due(x)) {
    auto named = time_named_by(x, now);
    if (!named)
      return std::unexpected{std::move(named.error())};
    spec.when = *named;
  } else if (auto length = if_positive(x.at_most_every)) {
    spec.when = when::min_gap{*length};
  }
  return {};
}

hold_kind hold_kind_of(const run_request& x) {
  if (x.places != 0)
    return held_as::place{x.places, x.dry_run};
  if (x.shared)
    return held_as::reader{};
  if (x.lock)
    return held_as::lock{};
  if (x.dry_run)
    return held_as::dry_run{};
  return held_as::run{x.takes_retired};
}

old_state_rule::choice state_choice_of(const run_request& x,
                                       const run_spec& spec) {
  using enum old_state_rule::choice;
  if (spec.is_lock())
    return resume;
  if (x.afresh)
    return *x.afresh ? afresh : resume;
  if (has_period(x) || (x.pool && x.pool->has_schedule))
    return afresh;
  // The units of a pool without times are services, which keep their state.
  return x.pool && !spec.is_job() ? resume : open;
}

wait_rule::extent extent_of(const run_request& x, const run_spec& spec) {
  using enum wait_rule::extent;
  if (x.wait == true)
    return x.waits_for_resume ? for_holder_and_pause : for_holder;
  // The present holder may fail. A pause, though, would pile up cron jobs.
  auto is_implied = x.is_from_shell ? spec.is_job() : has_period(x);
  return !x.wait && is_implied ? for_holder : none;
}

} // namespace

fallible<run_spec> resolve(const run_request& request, store_time now) {
  if (auto checked = check_exclusions(request); !checked)
    return std::unexpected{std::move(checked.error())};
  run_spec spec{
    .owner = request.owner,
    .hold = hold_kind_of(request),
    .limits
    = {.time = if_positive(request.time_limit),
       .progress_within = if_positive(request.progress_within),
       .late_after = if_positive(std::min(request.late_after, max_duration))}};
  if (auto timed = set_cadence(spec, request, now); !timed)
    return std::unexpected{std::move(timed.error())};
  spec.state = {state_choice_of(request, spec), request.discard};
  spec.wait
    = {extent_of(request, spec), request.poll, request.timeout, request.nested};
  if (request.pool)
    spec.pool = {rerun_in_force(request.pool->rerun), request.pool->backoff};
  if (request.is_from_file)
    spec.spell = [](const state_choice& x) {
      return x.state.is_afresh() ? "afresh: true" : "afresh: false";
    };
  return spec;
}

std::span<const exclusion> exclusions() {
  return all_exclusions;
}

std::string as_flag(std::string_view option) {
  auto flag = "--" + std::string{option};
  std::ranges::replace(flag, '_', '-');
  return flag;
}

} // namespace leasehold::internal
