// SPDX-License-Identifier: Apache-2.0
//
// A call with `every` may run its work for earlier times before the time of the
// call. Whoever makes the call asks again with the same spec, for as long as a
// run has a sequel.
#pragma once

#include "leasehold/protocol/private_messages.hpp"
#include "leasehold/spec/run_spec.hpp"

#include <optional>

namespace leasehold::internal {

/// Whether the call of this run has another run to make. A stop, a pause, a
/// handover, a loss and a retirement all end the call.
inline bool has_sequel(const run_report& got) {
  if (got.then == sequel::none || got.lost != ec::none
      || got.reason != release_reason::none)
    return false;
  if (got.code == ec::none)
    return got.recorded == exit_mode::finished;
  auto has_failed
    = got.code == ec::work_threw
      || (got.recorded == exit_mode::abandoned && got.code != ec::cancelled);
  return has_failed && got.then == sequel::after_any_end;
}

/// Makes one result of the runs of a call.
class run_series {
public:
  /// Takes the report of the call's latest attempt. Returns `has_sequel`.
  bool add(const run_report& got) {
    auto is_needless = got.code == ec::not_due && got.tok.empty();
    auto hides_failure = result_ && result_->code != ec::none;
    if (!result_ || !(is_needless || (got.code == ec::none && hides_failure)))
      result_ = got;
    return has_sequel(got);
  }

  /// The last failure, or else the last success. It is not_due only if nothing
  /// has run. The series is empty afterwards.
  run_report take_result() {
    return std::exchange(result_, std::nullopt).value_or(run_report{});
  }

private:
  std::optional<run_report> result_;
};

} // namespace leasehold::internal
