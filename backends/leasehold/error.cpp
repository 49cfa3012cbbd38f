// SPDX-License-Identifier: Apache-2.0
#include "leasehold/error.hpp"

#include <algorithm>
#include <array>

namespace leasehold {

namespace {

struct entry {
  std::string_view name;
  std::string_view text;
};

// In the order of the enum; error_test walks every code.
constexpr std::array entries{
  entry{"none", "no error"},
  entry{"fenced", "another holder has the lease now, or its record is gone; "
                  "this holder must stop"},
  entry{"lease_held", "someone else holds the lease; wait for it to be "
                      "released or to expire"},
  entry{"lease_expired", "the lease has expired or was already released; "
                         "acquire it again to continue"},
  entry{"lease_window_exhausted", "no renewal was confirmed in time; the lease "
                                  "may belong to someone else now"},
  entry{"invalid_exit_mode", "a release must say finished, abandoned or "
                             "retired"},
  entry{"retire", "the work is done for good"},
  entry{"unavailable", "the store is unavailable; retry later"},
  entry{"unknown_outcome", "the store's answer was lost; repeat the same call"},
  entry{"store_failed", "the store refused; a retry will not help"},
  entry{"schema_missing", "the table is missing; run `leasehold schema apply`"},
  entry{"not_a_store", "the store is damaged or belongs to another program; it "
                       "needs manual repair"},
  entry{"invalid_argument", "an argument cannot be stored"},
  entry{"state_too_large", "the state is larger than the limit"},
  entry{"state_unreadable", "the stored state is damaged, or another program "
                            "wrote it"},
  entry{"deadline_exceeded", "the call timed out"},
  entry{"cancelled", "the call was cancelled"},
  entry{"config_invalid", "an option is invalid"},
  entry{"nil_backend", "a store is required"},
  entry{"ttl_invalid", "the ttl must be at least 1ms"},
  entry{"holder_invalid", "the holder ID must not be empty"},
  entry{"retention_required", "a sweep needs a retention above zero"},
  entry{"worker_lease_required", "a runner needs a lease"},
  entry{"worker_work_fn_required", "a runner needs work"},
  entry{"leader_lease_required", "an election needs a lease"},
  entry{"leader_fn_required", "an election needs a function"},
  entry{"pool_config_invalid", "an option of the pool is invalid"},
  entry{"pool_lease_required", "a pool needs a lease"},
  entry{"pool_empty_work_ids", "a pool needs at least one work ID"},
  entry{"pool_empty_work_id", "a work ID of the pool is empty or invalid"},
  entry{"pool_duplicate_work_id", "the pool has a duplicate work ID"},
  entry{"pool_wait_prohibited", "a pool's slots must not wait in acquire"},
  entry{"pool_work_fn_required", "a pool needs work"},
  entry{"pool_all_slots_dead", "every slot ended with a permanent error"},
  entry{"pool_running", "the pool is already running"},
  entry{"work_failed", "the work failed"},
  entry{"work_permanent", "the work failed permanently"},
  entry{"work_threw", "the work threw an exception"},
  entry{"locked", "someone else holds the lock"},
  entry{"already_locked", "this object already holds the lock"},
  entry{"busy", "another call is locking or releasing the same lock"},
  entry{"released", "the lock was released while it was waiting"},
  entry{"closed", "the lock manager is closed"},
  entry{"lost", "the lock was lost without having been released"},
  entry{"not_due", "the work is not due yet"},
  entry{"paused", "the work is paused"},
  entry{"handover", "the work is handed over to another holder"},
  entry{"schema_outdated", "the table is from an older version; run "
                           "`leasehold schema apply`"},
  entry{"not_delivered", "the message did not reach its entity; send it again"},
};

static_assert(entries.size()
              == static_cast<std::size_t>(internal::last_ec) + 1);

} // namespace

std::string to_string(ec code) {
  auto index = static_cast<std::size_t>(code);
  if (index < entries.size())
    return std::string{entries[index].name};
  return "ec(" + std::to_string(index) + ")";
}

bool from_string(std::string_view name, ec& code) {
  auto pos = std::ranges::find(entries, name, &entry::name);
  if (pos != entries.end())
    code = static_cast<ec>(pos - entries.begin());
  return pos != entries.end();
}

bool from_integer(std::uint8_t raw, ec& code) {
  if (raw >= entries.size())
    return false;
  code = static_cast<ec>(raw);
  return true;
}

std::string_view explain(ec code) {
  auto index = static_cast<std::size_t>(code);
  return index < entries.size() ? entries[index].text : "unknown error code";
}

bool matches(ec code, ec wanted) noexcept {
  if (code == wanted)
    return true;
  auto within
    = [code](ec first, ec last) { return code >= first && code <= last; };
  switch (wanted) {
    case ec::config_invalid:
      return within(ec::nil_backend, ec::pool_work_fn_required);
    case ec::pool_config_invalid:
      return within(ec::pool_lease_required, ec::pool_work_fn_required);
    default:
      return false;
  }
}

bool is_outage(ec code) noexcept {
  return code == ec::unavailable || code == ec::unknown_outcome
         || code == ec::deadline_exceeded;
}

} // namespace leasehold
