// SPDX-License-Identifier: Apache-2.0
#include "leasehold/runner/periods.hpp"

#include "leasehold/identifier.hpp"
#include "leasehold/schedule/due_text.hpp"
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
    return std::unexpected{"every " + present.error()};
  call.due_us = present->due_us;
  terms.called_us = now_us;
  if (terms.late_after <= duration::zero())
    terms.late_after = present->late_after;
  return periodic_call{std::move(call), std::move(terms), present->is_date};
}

void doubt_slow_clock(fleet::veto& refusal, const run_work& call,
                      std::int64_t called_us, std::int64_t store_us,
                      std::int64_t own_us) {
  // The call is in the past, even if the clock has been set back since.
  const duration lag{store_us - std::max(own_us, called_us)};
  if (refusal.code != ec::not_due || call.every.empty()
      || lag <= tolerated_skew)
    return;
  auto present = period_at(call.every, called_us + lag.count());
  if (!present || present->due_us == call.due_us)
    return;
  refusal
    = {ec::config_invalid,
       printable(call.work_id) + " is done for " + due_text(call.due_us)
         + ", but this machine's clock is "
         + format_duration(std::chrono::round<std::chrono::seconds>(lag))
         + " behind the store's, by which it is due for "
         + due_text(present->due_us)
         + "; correct the clock that is wrong, or name the time with due"};
}

} // namespace leasehold::internal
