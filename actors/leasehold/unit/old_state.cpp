// SPDX-License-Identifier: Apache-2.0
#include "leasehold/unit/old_state.hpp"

#include "leasehold/schedule/due_text.hpp"
#include "leasehold/schedule/period.hpp"

namespace leasehold::internal {

namespace {

struct offered_choice {
  state_choice what;
  const char* effect;
};

std::string cause_of_refusal(const state_case& x) {
  const auto& from = x.origin;
  auto run = from.due ? "the run for " + due_text(*from.due) : "a run";
  switch (kind_of(x)) {
    case state_kind::finished:
      return run + " that has succeeded";
    case state_kind::later:
      return run + ", which is later and unfinished";
    case state_kind::stale:
      return run + " that began at " + due_text(to_us(from.since))
             + ", more than " + format_duration(x.at_most_every)
             + " ago, and is unfinished";
    default:
      return run + ", which is earlier and unfinished";
  }
}

std::vector<offered_choice> choices_for(const state_case& x,
                                        const run_terms& terms) {
  const offered_choice each_day{
    {.is_daily = true}, "starts anew each day, and succeeds once a day"};
  const offered_choice go_on{{.afresh = false},
                             "continues from the checkpoint"};
  const offered_choice discard{{.afresh = terms.afresh, .discards = true},
                               "deletes the checkpoint, and starts anew"};
  switch (kind_of(x)) {
    case state_kind::later:
      return {{{.afresh = terms.afresh, .due_us = to_us(x.origin.due)},
               "finishes that run; do this first"},
              discard};
    case state_kind::stale:
      return {discard, go_on};
    default:
      const offered_choice anew{
        {.afresh = true},
        x.due ? "starts anew for each due time, without that checkpoint"
              : "starts anew after each success"};
      // A run for another time than today is not what `every` would do.
      auto today = period_at("day", to_us(x.now)).value_or(period{});
      if (!x.now || (x.due && x.due != to_time(today.due_us)))
        return {anew, go_on};
      return {each_day, anew, go_on};
  }
}

/// A choice as fields of the options in C++, or of the terms in C.
std::string fields_of(const state_choice& x, bool is_c) {
  std::string text;
  if (x.afresh)
    text += !is_c ? (*x.afresh ? ", .afresh = true" : ", .afresh = false")
                  : (*x.afresh ? ", .afresh = 1" : ", .no_afresh = 1");
  if (x.is_daily)
    text += ", .every = \"day\"";
  else if (x.due_us != 0)
    text += ", .due = \"" + due_text(x.due_us) + '"';
  if (x.discards)
    text += is_c ? ", .discard = 1" : ", .discard = true";
  return text.substr(2);
}

} // namespace

state_kind kind_of(const state_case& x) {
  const auto& from = x.origin;
  if (from.is_finished)
    return state_kind::finished;
  if (from.due && x.due) {
    if (from.due == x.due)
      return state_kind::own;
    // A due time that has not come anywhere is from a clock that was ahead.
    auto has_come = *from.due - std::chrono::hours{14} <= x.now;
    return from.due > x.due && has_come ? state_kind::later
                                        : state_kind::earlier;
  }
  if (!from.since)
    return state_kind::own;
  if (from.since < (x.due ? x.due : x.round_ended))
    return state_kind::earlier;
  auto is_stale = !x.due && x.at_most_every > duration::zero()
                  && *from.since + x.at_most_every <= x.now;
  return is_stale ? state_kind::stale : state_kind::own;
}

state_use use_of(state_kind kind, const run_terms& terms) {
  if (kind == state_kind::own || terms.afresh == false)
    return state_use::resume;
  auto is_spent = kind == state_kind::finished || kind == state_kind::earlier;
  return terms.discards || (terms.is_afresh() && is_spent) ? state_use::clear
                                                           : state_use::refuse;
}

slot_start start_after(unit_past past, std::int64_t number, store_time now) {
  return {.number = number,
          .found = std::move(past.found),
          .ledger = past.ledger
                      ? std::make_shared<unit_ledger>(std::move(*past.ledger))
                      : nullptr,
          .is_ledger_outdated = past.is_ledger_outdated,
          .round_us = to_us(past.round_ended),
          .now_us = to_us(now)};
}

std::string explain_refusal(std::string_view work_id, const state_case& x,
                            const run_terms& terms) {
  auto text
    = printable(work_id) + " has the checkpoint of " + cause_of_refusal(x);
  if (terms.owner == run_owner::service)
    return text
           + (kind_of(x) == state_kind::later
                ? "; finish that with trigger --due, or add --discard for this "
                  "one"
                : "; to start anew give its pool `afresh: true`, and to "
                  "continue `afresh: false`, and restart it");
  text += ", so it does not start; choose one:";
  for (const auto& [what, effect] : choices_for(x, terms))
    text.append("\n  ")
      .append(terms.spell ? terms.spell(what)
                          : fields_of(what, terms.owner == run_owner::foreign))
      .append(terms.spell ? "  # " : "  // ")
      .append(effect);
  return text;
}

} // namespace leasehold::internal
