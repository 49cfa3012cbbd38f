// SPDX-License-Identifier: Apache-2.0
#include "leasehold/fleet_actor/named_time.hpp"

#include "leasehold/fleet/records.hpp"
#include "leasehold/fleet_actor/session.hpp"
#include "leasehold/schedule/due_text.hpp"
#include "leasehold/unit/due_reading.hpp"
#include "leasehold/unit/past.hpp"

namespace leasehold::fleet {

namespace {

using internal::due_text;

veto refuse_for_other_time(const std::string& title, const unit_past& past,
                           bool may_discard, std::int64_t due_us) {
  auto& x = past.standing;
  auto own_us = past.due_of_state();
  if ((own_us != 0 ? own_us : x.tried_us) == due_us || !past.last)
    return {};
  auto& last = past.last->note;
  auto other = last.due_us == 0 ? "" : " for " + due_text(last.due_us);
  if (past.last->ended_us == 0)
    return {ec::lease_held, title + " is running" + other
                              + "; try again later, or wait for that run with "
                                "a longer --start-within"};
  if (may_discard)
    return {};
  if (past.unfinished_us != 0)
    return {ec::invalid_argument,
            title + " has the unfinished checkpoint of "
              + due_text(own_us != 0 ? own_us : past.unfinished_us)
              + "; finish that run with trigger"
              + (own_us == 0 ? "" : " --due " + due_text(own_us))
              + ", or add --discard"
              + (last.is_afresh ? ""
                                : ", which also deletes the progress of all "
                                  "earlier runs, as it does not run afresh")};
  if (awaits_attempt(x) && !x.is_quarantined)
    return {ec::lease_held, title + " is to be tried again" + other
                              + "; wait for that with a longer --start-within, "
                                "or cancel it"};
  return {};
}

} // namespace

veto name_time(const trigger_request& request, const view& all,
               const member* who, const std::string& work_id,
               const backend::row& record, transfer& call) {
  auto title = internal::printable(work_id);
  if (who == nullptr) {
    auto last = past_of(record, all.now_us).last;
    auto due = internal::parse_due(request.due);
    auto is_exact = due && internal::parse_date(request.due) == 0;
    return {ec::invalid_argument,
            "no running pool is known to have " + title
              + "; start its pool, or use run"
              + (last && last->note.is_afresh ? " --afresh" : "") + " --due "
              + (is_exact
                   ? due_text(*due)
                   : "with an exact time" + known_times(record, all.now_us))};
  }
  if (record.number != 0 && !record.history)
    reject("this store keeps no history, and so no due times; use a table of "
           "leasehold's own");
  auto got
    = read_named_time(request.due, all, *who, runs_of(record, all.now_us));
  if (!got)
    return {got.error().code, got.error().detail};
  call.due_us = *got;
  if (call.due_us > all.now_us)
    return {ec::invalid_argument, lies_ahead(call.due_us, all.now_us)};
  if (record.number == 0)
    return {};
  auto past = past_of(record, all.now_us);
  if (auto why = refuse_if_done(record, past, call.due_us, all.now_us);
      why.code != ec::none)
    return why;
  // The unit is held, and its holder may yet change what is checked here. A
  // trigger is satisfied by any run with a token above `call.number`. So set
  // that below the present run's token, and no member starts another run on the
  // basis of this check.
  if (is_held(record, all.now_us))
    call.number = record.number - 1;
  call.discards = request.discards && record.state_bytes;
  return refuse_for_other_time(title, past, request.discards, call.due_us);
}

} // namespace leasehold::fleet
