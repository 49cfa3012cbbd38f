// SPDX-License-Identifier: Apache-2.0
#include "leasehold/unit/old_state.hpp"

#include "leasehold/identifier.hpp"
#include "leasehold/schedule/due_text.hpp"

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
             + ", more than "
             + format_duration(x.min_gap.value_or(duration::zero()))
             + " ago, and is unfinished";
    default:
      return run + ", which is earlier and unfinished";
  }
}

store_time local_date_at(store_time now) {
  auto dates = calendar::parse("day", now).value();
  return dates.latest(dates.due_clock(now));
}

std::vector<offered_choice> choices_for(const state_case& x,
                                        old_state_rule given) {
  using choice = old_state_rule::choice;
  const offered_choice each_day{
    {.is_daily = true}, "starts anew each day, and succeeds once a day"};
  const offered_choice go_on{{.state = {choice::resume}},
                             "continues from the checkpoint"};
  const offered_choice discard{{.state = {given.chosen, true}},
                               "deletes the checkpoint, and starts anew"};
  switch (kind_of(x)) {
    case state_kind::later:
      return {{{.state = {given.chosen}, .due = x.origin.due},
               "finishes that run; do this first"},
              discard};
    case state_kind::stale:
      return {discard, go_on};
    default:
      const offered_choice anew{
        {.state = {choice::afresh}},
        x.due ? "starts anew for each due time, without that checkpoint"
              : "starts anew after each success"};
      // A run for another time than today is not what `every` would do.
      if (!x.now || (x.due && x.due != local_date_at(*x.now)))
        return {anew, go_on};
      return {each_day, anew, go_on};
  }
}

/// A choice as fields of the options in C++, or of the terms in C.
std::string fields_of(const state_choice& x, bool is_c) {
  std::string text;
  if (x.state.is_afresh())
    text += is_c ? ", .afresh = 1" : ", .afresh = true";
  else if (x.state.resumes_any())
    text += is_c ? ", .no_afresh = 1" : ", .afresh = false";
  if (x.is_daily)
    text += ", .every = \"day\"";
  else if (x.due)
    text += ", .due = \"" + due_text(*x.due) + '"';
  if (x.state.discards)
    text += is_c ? ", .discard = 1" : ", .discard = true";
  return text.substr(2);
}

std::string advice_for_pool(const state_case& x, const run_spec& spec) {
  using choice = old_state_rule::choice;
  if (kind_of(x) == state_kind::later)
    return "; finish that with trigger --due, or add --discard for this one";
  auto option = [&spec](choice what) {
    const state_choice given{.state = {what}};
    return '`' + (spec.spell ? spec.spell(given) : fields_of(given, false))
           + '`';
  };
  return "; to start anew give its pool " + option(choice::afresh)
         + ", and to continue " + option(choice::resume) + ", and restart it";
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
    auto has_come = *from.due - most_ahead <= x.now;
    return from.due > x.due && has_come ? state_kind::later
                                        : state_kind::earlier;
  }
  if (!from.since)
    return state_kind::own;
  if (from.since < (x.due ? x.due : x.round_ended))
    return state_kind::earlier;
  auto is_stale
    = !x.due && x.min_gap && x.now && *x.now - *from.since >= *x.min_gap;
  return is_stale ? state_kind::stale : state_kind::own;
}

state_use use_of(state_kind kind, old_state_rule rule) {
  if (kind == state_kind::own || rule.resumes_any())
    return state_use::resume;
  auto is_spent = kind == state_kind::finished || kind == state_kind::earlier;
  return rule.discards || (rule.is_afresh() && is_spent) ? state_use::clear
                                                         : state_use::refuse;
}

std::string explain_refusal(std::string_view work_id, const state_case& x,
                            const run_spec& spec) {
  auto text
    = printable(work_id) + " has the checkpoint of " + cause_of_refusal(x);
  if (spec.owner == run_owner::service)
    return text + advice_for_pool(x, spec);
  text += ", so it does not start; choose one:";
  for (const auto& [what, effect] : choices_for(x, spec.state))
    text.append("\n  ")
      .append(spec.spell ? spec.spell(what)
                         : fields_of(what, spec.owner == run_owner::foreign))
      .append(spec.spell ? "  # " : "  // ")
      .append(effect);
  return text;
}

} // namespace leasehold::internal
