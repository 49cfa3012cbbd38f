// SPDX-License-Identifier: Apache-2.0
#include "leasehold/runner/periods.hpp"

#include "leasehold/schedule/period.hpp"

namespace leasehold::internal {

namespace {

/// An option of the call that `every` or `once` excludes; null if it has none.
const char* rival_of_period(const run_work& call) {
  return call.once && !call.every.empty()        ? "every"
         : call.due_us != 0                      ? "due"
         : call.at_most_every > duration::zero() ? "at_most_every"
         : call.places != 0                      ? "places"
                                                 : nullptr;
}

} // namespace

std::expected<periodic_call, std::string> spell_out(run_work call,
                                                    run_terms terms,
                                                    bool runs_again,
                                                    std::int64_t now_us) {
  if (const auto* rival = rival_of_period(call))
    return std::unexpected{std::string{call.once ? "once" : "every"} + " and "
                           + rival + " exclude each other; leave one out"};
  terms.afresh = terms.afresh.value_or(true);
  call.wait = call.wait || !terms.has_chosen_wait;
  if (call.once) {
    terms.never_retires = true;
    terms.skips_succeeded = !runs_again;
    return periodic_call{std::move(call), std::move(terms)};
  }
  auto present = period_at(call.every, now_us);
  if (!present)
    return std::unexpected{"every " + present.error().detail};
  call.due_us = present->due_us;
  terms.called_us = now_us;
  if (terms.late_after <= duration::zero())
    terms.late_after = present->late_after;
  return periodic_call{std::move(call), std::move(terms), present->is_date};
}

} // namespace leasehold::internal
