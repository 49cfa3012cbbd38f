// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/fleet/control.hpp"
#include "leasehold/fleet/overview.hpp"
#include "leasehold/fleet/row_finder.hpp"

#include <functional>
#include <optional>
#include <set>
#include <string>

namespace leasehold::fleet {

/// A pool that only checks a unit gives it back within this time.
inline constexpr duration longest_check = std::chrono::seconds{1};

/// Every member reads a trigger with each poll.
inline constexpr std::size_t most_triggered = 10'000;

/// A free lease that an operator has taken, to leave a mark.
struct borrowed_lease {
  token tok;
  prior found;
};

/// The steps that the calls of control.hpp share. All throw blocking::failure.
class session {
public:
  session(backend::store& store, waiter wait)
    : store_(store), wait_(std::move(wait)) {
    // nop
  }

  /// The store's time at the last list.
  std::int64_t now_us() const {
    return now_us_;
  }

  backend::listing list(const backend::list_query& query);

  /// Visits the records whose work IDs begin with `prefix`.
  void each_unit(const std::string& prefix,
                 const std::function<void(const backend::row&)>& visit);

  /// Visits the records of these units, with their histories.
  void each_past(std::vector<std::string> work_ids,
                 const row_finder::on_row& visit);

  /// The record of one unit, with its history.
  std::optional<backend::row> read_past(const std::string& work_id);

  /// Visits the held leases whose work IDs begin with `prefix`.
  void each_held(const std::string& prefix,
                 const std::function<void(const backend::row&)>& visit);

  /// From now on, each failure of the store also says this.
  void warn_on_failure(std::string text) {
    warning_ = std::move(text);
  }

  /// Makes `x` last for `period` from now, or for ever if that is zero. Sets
  /// its times; `since_us` only once. Failures say `warning` from the moment
  /// at which `x` may be stored.
  void write(wish& x, duration period, const std::string& warning);

  void withdraw(const wish& x);

  /// Pauses between polls; longer for more rows.
  void rest(std::size_t rows = 0);

  /// Whether a wish that was written is still in force, unchanged.
  bool stands(const wish& x);

  /// Does not throw.
  backend::outcome apply(const backend::operation& op);

  /// Repeats an acquire while the lease is held, for so long at most.
  backend::outcome acquire_within(const backend::operation& op, duration limit);

  /// Takes the lease of a record that was free. Nothing if another holder has
  /// had it since it was listed.
  std::optional<borrowed_lease> borrow(const backend::row& record,
                                       const std::string& by);

  /// Releases it with the exit that it had, and leaves `note` as a mark.
  void leave_mark(const borrowed_lease& lease, const run_note& note);

  /// Withdraws a wish that was written, unless it has been replaced. If that
  /// fails, the wish lapses.
  void try_to_withdraw(const wish& x);

  template <class Answer>
  Answer or_throw(Answer got) const {
    if (got.code != ec::none)
      raise(got.code, got.also, got.detail);
    return got;
  }

private:
  [[noreturn]] void raise(ec code, ec also, const std::string& detail) const;

  /// Acquires the record of a wish, waiting for other writers.
  token lock(const wish& x);

  /// Returns false if the lock had lapsed before the state was stored.
  bool unlock(const token& tok, std::optional<std::string> state,
              const std::string& warning);

  backend::store& store_;
  waiter wait_;
  std::int64_t now_us_ = 0;
  std::string warning_;
};

/// Throws invalid_argument.
[[noreturn]] void reject(std::string detail);

/// Accepts empty text, and what may be an identifier.
void check_text(const char* what, const std::string& text);

void check_period(const char* what, duration x);

void check_work_id(std::string_view id);

bool is_member(const view& all, std::string_view holder_id);

/// A member that lists the unit, or else one of the pool that had it last; null
/// if none is running. `record` may be null.
const member* member_for(const view& all, const unit_judge& judge,
                         const std::string& work_id,
                         const backend::row* record);

/// Rejects the request if `who` or one of its peers would not understand
/// `what`.
void require_repairs(const view& all, const member& who, std::string_view what);

/// Whether a trigger or a reset is for several units.
template <class Request>
bool is_for_several(const Request& x) {
  return !x.work_ids.empty() || !x.prefix.empty();
}

/// Checks such a request, and returns the units that it names.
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

/// The `subject` of a trigger for these units. It begins with the first.
std::string trigger_subject(const wish& x);

/// Returns what `steps` returns or throws.
template <class F>
auto attempt(F steps) -> blocking::result<decltype(steps())> {
  try {
    return steps();
  } catch (const blocking::failure& why) {
    return why;
  }
}

} // namespace leasehold::fleet
