// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/fleet/control.hpp"
#include "leasehold/fleet/row_finder.hpp"
#include "leasehold/unit/ledger.hpp"
#include "leasehold/unit/reporter.hpp"

#include <functional>
#include <optional>
#include <set>
#include <string>

namespace leasehold::fleet {

/// A pool that acquires a lease only to check the unit releases it within this
/// time.
inline constexpr duration longest_check = std::chrono::seconds{1};

/// The most units in one trigger. The limit exists because every member reads
/// the whole trigger with each poll.
inline constexpr std::size_t most_triggered = 10'000;

/// A free lease that an operator's call has acquired, to add an entry to the
/// unit's history.
struct borrowed_lease {
  token tok;
  prior found;
  internal::unit_ledger ledger;
};

/// The store operations that the operators' calls in control.hpp have in
/// common. They report errors by throwing blocking::failure.
class session {
public:
  session(backend::store& store, waiter wait)
    : store_(store), wait_(std::move(wait)) {
    // nop
  }

  /// The store's time, as of the last call of `list`.
  std::int64_t now_us() const {
    return now_us_;
  }

  internal::store_time now() const {
    return internal::to_time(now_us_);
  }

  backend::listing list(const backend::list_query& query);

  /// From now on, `list` and `write` wait at least this long for an outage to
  /// end.
  void wait_out_outages(duration limit) {
    outage_limit_ = std::max(outage_limit_, limit);
  }

  /// When the store answered again after the last outage; 0 if there was none.
  std::int64_t returned_us() const {
    return returned_us_;
  }

  /// Visits the records whose work IDs begin with `prefix`.
  void each_unit(const std::string& prefix,
                 const std::function<void(const backend::row&)>& visit);

  /// Visits the records of these units. See row_finder::query for `parts`.
  void each_row(std::vector<std::string> work_ids,
                const backend::list_query& parts,
                const row_finder::on_row& visit);

  /// As `each_row`, with details and histories.
  void each_past(std::vector<std::string> work_ids,
                 const row_finder::on_row& visit);

  /// The record of one unit, with its history.
  std::optional<backend::row> read_past(const std::string& work_id);

  /// From now on, `text` is appended to the message of each failure of the
  /// store.
  void warn_on_failure(std::string text) {
    warning_ = std::move(text);
  }

  /// Stores the operator's request `x`, to last for `period` from now, or for
  /// ever if that is zero. Sets `x.until_us`, and `x.since_us` if that is 0.
  /// Once the request may have been stored, failures include the text
  /// `warning`.
  void write(wish& x, duration period, const std::string& warning);

  void withdraw(const wish& x);

  /// Sleeps between two polls. The more `rows` a poll reads, the longer the
  /// sleep.
  void rest(std::size_t rows = 0);

  /// Whether the stored request `x` is still in force, unchanged.
  bool is_still_in_force(const wish& x);

  /// Executes one operation. Unlike the other steps, it returns a failure
  /// instead of throwing it.
  backend::outcome apply(const backend::operation& op);

  /// Repeats an acquire while another holder has the lease, for at most
  /// `limit`.
  backend::outcome acquire_within(const backend::operation& op, duration limit);

  /// Acquires the lease of a record that was listed as free. Returns nothing if
  /// another holder has had the lease since.
  std::optional<borrowed_lease> borrow(const backend::row& record,
                                       const std::string& by);

  /// Releases a borrowed lease with the exit mode that it had, and adds `note`
  /// to the history as a mark (an entry without a run).
  void write_history_mark(const borrowed_lease& lease, const run_note& note);

  /// Calls `steps`, and then withdraws the stored request `x`, also if they
  /// have failed, unless another has replaced it. Errors of the withdrawal are
  /// ignored, since the request expires by itself.
  void withdraw_after(const wish& x, const std::function<void()>& steps);

  template <class Answer>
  Answer or_throw(Answer got) const {
    if (got.code != ec::none)
      raise(internal::to_failure(got));
    return got;
  }

private:
  [[noreturn]] void raise(internal::failure why) const;

  void sleep(duration time);

  /// Calls `step`, and repeats it during an outage.
  void through_outage(const std::function<void()>& step);

  /// Acquires the lease on the record of the operator's request `x`, waiting
  /// for other writers.
  token lock(const wish& x);

  /// Stores `state` in the record that `lock` has acquired, and releases it.
  /// Returns false if the lease had expired before the state was stored.
  bool unlock(const token& tok, std::optional<std::string> state,
              const std::string& warning);

  backend::store& store_;
  waiter wait_;
  std::int64_t now_us_ = 0;
  std::int64_t returned_us_ = 0;
  duration outage_limit_{0};
  bool was_down_ = false;
  std::string warning_;
};

/// Throws invalid_argument.
[[noreturn]] void reject(std::string detail);

/// Throws invalid_argument unless `text` is empty or a valid identifier.
void check_text(const char* what, const std::string& text);

void check_period(const char* what, duration x);

void check_work_id(std::string_view id);

bool is_member(const view& all, std::string_view holder_id);

/// Whether a trigger or a reset is for several units.
template <class Request>
bool is_for_several(const Request& x) {
  return !x.work_ids.empty() || !x.prefix.empty();
}

/// Validates a trigger or reset request, and returns the work IDs that it
/// names.
template <class Request>
std::set<std::string> checked_names(const Request& x) {
  std::set names(x.work_ids.begin(), x.work_ids.end());
  if (!is_for_several(x) || !x.work_id.empty())
    names.insert(x.work_id);
  for (auto& id : names)
    check_work_id(id);
  check_text("prefix", x.prefix);
  check_text("name", x.by);
  check_text("reason", x.reason);
  return names;
}

/// The `subject` for a trigger of the units in `x`. It begins with the first
/// work ID.
std::string trigger_subject(const wish& x);

/// Calls `steps`, and returns its result or the blocking::failure that it
/// throws.
template <class F>
auto attempt(F steps) -> blocking::result<decltype(steps())> {
  try {
    return steps();
  } catch (const blocking::failure& why) {
    return why;
  }
}

/// Calls `steps`, and returns the blocking::failure that it throws, if any.
std::optional<blocking::failure> failure_in(const std::function<void()>& steps);

} // namespace leasehold::fleet
