// SPDX-License-Identifier: Apache-2.0
#include "leasehold/fleet_actor/named_time.hpp"

#include "leasehold/fleet/records.hpp"
#include "leasehold/fleet_actor/session.hpp"
#include "leasehold/schedule/due_text.hpp"
#include "leasehold/unit/done.hpp"
#include "leasehold/unit/due_reading.hpp"
#include "leasehold/unit/repairs.hpp"

namespace leasehold::fleet {

namespace {

using internal::due_text;

} // namespace

internal::fallible<> name_time(const trigger_request& request, const view& all,
                               const member* who, const std::string& work_id,
                               const backend::row& record, transfer& call) {
  auto title = internal::printable(work_id);
  auto now = internal::to_time(all.now_us);
  if (who == nullptr) {
    auto last = internal::past_of(record, now).last;
    auto due = internal::parse_due(request.due);
    auto is_exact = due && internal::parse_date(request.due) == 0;
    return internal::fail_with(
      ec::invalid_argument,
      "no running pool is known to have " + title
        + "; start its pool, or use run"
        + (last && last->note.is_afresh ? " --afresh" : "")
        + (request.again ? " --again" : "") + " --due "
        + (is_exact
             ? due_text(*due)
             : "with an exact time" + internal::known_times(record, now)));
  }
  if (record.number != 0 && !record.history)
    reject("this store keeps no history, and so no due times; use a table of "
           "leasehold's own");
  auto due = internal::read_named_time(request.due, all, *who, record);
  if (!due)
    return std::unexpected{due.error()};
  call.due_us = internal::to_us(*due);
  if (auto come = internal::refuse_if_ahead(*due, now); !come)
    return std::unexpected{come.error()};
  if (record.number == 0)
    return {};
  auto past = internal::past_of(record, now);
  if (auto open = refuse_if_done(record, past, *due, now,
                                 "use trigger --again, or `again` in code");
      !open && !request.again)
    return open;
  // The unit is held, and its holder may yet change what is checked here. A
  // trigger is satisfied by any run with a token above `call.number`. So set
  // that below the present run's token, and no member starts another run on the
  // basis of this check.
  if (is_held(record, all.now_us))
    call.number = record.number - 1;
  call.discards = request.discards && record.state_bytes;
  return refuse_for_other_time(title, past, request.discards, *due);
}

} // namespace leasehold::fleet
