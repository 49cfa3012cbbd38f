// SPDX-License-Identifier: Apache-2.0
//
// An operator's call to clear the failures and warnings of units, and to repair
// their ledgers.
#include "leasehold/backend/operator_grant.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/fleet_actor/session.hpp"
#include "leasehold/unit/repairs.hpp"

namespace leasehold::fleet {

namespace {

/// Records the reset in the unit's history, unless the unit is running, or is
/// retired and stays so.
void write_reset(session& steps, run_note note, exit_mode found,
                 bool ends_retirement, reset_unit& report) {
  auto& id = report.work_id;
  auto op = backend::operation::acquire(
    id, internal::operator_holder(note.by, found), writer_ttl, 0,
    {.skips_retired = !ends_retirement, .is_run = false});
  auto got = steps.acquire_within(op, longest_check);
  if (got.also == ec::retire)
    return;
  if (got.code == ec::lease_held) {
    report.code = got.code;
    report.detail = internal::printable(id) + " is running on "
                    + internal::printable(got.holder_id)
                    + "; reset it when that run has ended";
    return;
  }
  auto tok = internal::token_access::make(id, op.holder_id,
                                          steps.or_throw(got).number, 0);
  internal::unit_ledger ledger;
  for (auto& record : steps.list(internal::past_query(id)).rows) {
    auto past = internal::past_of(record, steps.now());
    report.failures = past.standing.counts.failures;
    note.standing
      = standing_after_reset(past, steps.now()).transform(internal::to_public);
    ledger = internal::ledger_of(record, got.previous, steps.now());
    if (ledger.is_damaged())
      note.detail = "its list of due times was rebuilt from the history";
    ledger = ledger_after_reset(std::move(ledger), record, past, steps.now());
    if (ends_retirement && internal::shows_retirement(record, steps.now())) {
      got.previous.exit = exit_mode::finished;
      note.detail = "it is no longer retired";
    }
  }
  steps.write_history_mark({tok, got.previous, std::move(ledger)}, note);
  report.is_changed = true;
}

std::vector<reset_unit> reset_each(session steps,
                                   const reset_request& request) {
  auto ids = checked_names(request);
  if (!request.prefix.empty())
    steps.each_unit(request.prefix, [&](auto& x) { ids.insert(x.work_id); });
  if (ids.empty())
    reject("no work ID starts with " + internal::printable(request.prefix)
           + "; check the prefix");
  run_note note{.ending = run_ending::reset,
                .by = name_or_operator(request.by),
                .reason = request.reason};
  // A member that has given a unit up, or found it retired, does not poll its
  // record. This trigger makes it read the record. The trigger starts no run,
  // because it names token 0 and so counts as answered by any earlier run.
  wish hint{wish_kind::trigger, {}, note.by, "it was reset"};
  std::vector<reset_unit> result;
  steps.each_past({ids.begin(), ids.end()}, [&](auto& id, auto* record) {
    if (record == nullptr)
      return result.push_back({id, ec::invalid_argument,
                               "there is no record of "
                                 + internal::printable(id)
                                 + "; check its name"});
    auto revives
      = request.retired && internal::shows_retirement(*record, steps.now());
    if (!record->history && !revives)
      reject("this store keeps no count of failures; trigger "
             + internal::printable(id) + " instead");
    auto& report = result.emplace_back(reset_unit{id});
    auto past = internal::past_of(*record, steps.now());
    report.failures = past.standing.counts.failures;
    if (needs_reset(*record, past, steps.now()) || revives)
      write_reset(steps, note, record->exit, revives, report);
    if (report.is_changed
        && (revives
            || internal::past_of(*record, steps.now())
                 .standing.counts.has_given_up))
      hint.units[id] = {};
  });
  hint.subject = trigger_subject(hint);
  if (!hint.units.empty())
    failure_in([&] { steps.write(hint, writer_ttl, {}); });
  return result;
}

} // namespace

blocking::result<reset_report>
reset(backend::store& store, const reset_request& request, const waiter& wait) {
  return attempt([&] {
    auto units = reset_each({store, wait}, request);
    if (is_for_several(request))
      return reset_report{.units = std::move(units)};
    auto& x = units.front();
    if (x.code != ec::none)
      throw blocking::failure{x.code, ec::none, x.detail};
    return reset_report{x.is_changed, x.failures};
  });
}

} // namespace leasehold::fleet
