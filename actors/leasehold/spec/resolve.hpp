// SPDX-License-Identifier: Apache-2.0
//
// From the options of a run, as any interface has them, to its description.
#pragma once

#include "leasehold/failure.hpp"
#include "leasehold/spec/run_spec.hpp"

#include <span>
#include <string_view>

namespace leasehold::internal {

/// The options of a pool that say when its units run.
struct pool_times {
  bool has_schedule = false;
  bool only_triggered = false;
  /// Zero or less if the pool's options have none.
  duration rerun{0};
  duration backoff{0};
};

/// The options of a run as they were given. An interface only copies its own
/// into this, and draws no conclusions. A field that has the name of a public
/// option means what that does, and zero or less means that it was not given.
struct run_request { // NOLINT(*.Padding): its fields are ordered by subject.
  run_owner owner = run_owner::caller;
  /// The options come from a command line.
  bool is_from_shell = false;
  /// The options come from a YAML file.
  bool is_from_file = false;

  std::string every = {};
  fleet::missed_mode missed = fleet::missed_mode::once;
  /// Empty if the caller follows run_series.hpp. Otherwise the end of a
  /// sentence that says why the work can run only once in a call, and what to
  /// use instead.
  std::string cannot_repeat = {};
  bool once = false;
  /// The text of a date or a time, or the time itself.
  std::variant<std::monostate, std::string, store_time> due = {};
  /// A `due` that is no text stands for a date if it is midnight in UTC.
  bool reads_dates = false;
  duration at_most_every{0};
  bool again = false;
  /// Absent for a single run.
  std::optional<pool_times> pool = {};

  std::optional<bool> afresh = {};
  bool discard = false;

  bool lock = false;
  bool shared = false;
  std::uint32_t places = 0;
  bool dry_run = false;
  bool takes_retired = false;
  bool nested = false;

  /// If it is absent, the options about times decide.
  std::optional<bool> wait = {};
  bool waits_for_resume = true;
  duration poll{0};
  duration timeout{0};

  duration time_limit{0};
  duration progress_within{0};
  duration late_after{0};

  /// Without wishes, nobody reads the unit's record before its run.
  bool obeys_wishes = true;
};

/// Returns what the options mean at the time `now` of this machine. Fails with
/// invalid_argument if one is invalid, or if two exclude each other.
fallible<run_spec> resolve(const run_request& request, store_time now);

struct run_option {
  /// As in code, such as "at_most_every".
  std::string_view name;
  bool (*is_in)(const run_request&);
};

/// Two options that exclude each other.
struct exclusion {
  run_option one;
  run_option other;
  /// The error, if it should say more than that.
  std::string_view reason = {};
};

/// All pairs that `resolve` refuses. The program's help lists them.
std::span<const exclusion> exclusions();

/// The name of an option on a command line, such as "--at-most-every".
std::string as_flag(std::string_view option);

} // namespace leasehold::internal
