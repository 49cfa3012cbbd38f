// SPDX-License-Identifier: Apache-2.0
//
// An operator's call to clear the failures of units.
#include "leasehold/backend/operator_grant.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/fleet_actor/session.hpp"
#include "leasehold/unit/past.hpp"

namespace leasehold::fleet {

namespace {

/// The unit's failure counts and due times after a reset; nothing if a reset
/// would change nothing.
std::optional<unit_standing> cleared(const backend::row& record,
                                     std::int64_t now_us, reset_unit& report) {
  auto past = past_of(record, now_us);
  auto& x = past.standing;
  report.failures = x.failures;
  auto is_ahead = !x.settled.empty() && x.settled.back().second > now_us;
  if (x.failures == 0 && !x.has_given_up && past.failed_us == 0 && !is_ahead)
    return std::nullopt;
  clear_failure_record(x);
  if (is_ahead)
    x.settled.clear();
  return x;
}

/// Whether the unit is retired. If a dry run of an earlier version has crashed
/// since, only its history says so.
bool shows_retirement(const backend::row& record, std::int64_t now_us) {
  if (record.exit != exit_mode::none
      && record.details.reason != release_reason::unused)
    return record.exit == exit_mode::retired;
  auto runs = runs_of(record, now_us);
  return record.exit == exit_mode::retired
         || (record.details.reason == release_reason::unused
             && record.previous_exit == exit_mode::retired)
         || (!runs.empty() && runs.front().ending == run_ending::retired);
}

/// Whether due times were done while the store's clock was ahead.
bool has_settled_future(const backend::row& record, std::int64_t now_us) {
  auto settled = past_of(record, now_us).standing.settled;
  return !settled.empty() && settled.back().second > now_us;
}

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
  unit_ledger ledger;
  for (auto& record : steps.list(past_query(id)).rows) {
    note.standing = cleared(record, steps.now_us(), report);
    ledger = ledger_of(record, got.previous, steps.now_us());
    if (has_settled_future(record, steps.now_us()))
      ledger.done.erase(steps.now_us(), INT64_MAX);
    if (ends_retirement && shows_retirement(record, steps.now_us())) {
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
    auto revives = request.retired && shows_retirement(*record, steps.now_us());
    if (!record->history && !revives)
      reject("this store keeps no count of failures; trigger "
             + internal::printable(id) + " instead");
    auto& report = result.emplace_back(reset_unit{id});
    if (cleared(*record, steps.now_us(), report) || revives)
      write_reset(steps, note, record->exit, revives, report);
    if (report.is_changed
        && (revives || past_of(*record, steps.now_us()).standing.has_given_up))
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
