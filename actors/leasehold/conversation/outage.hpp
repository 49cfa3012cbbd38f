// SPDX-License-Identifier: Apache-2.0
//
// The rule by which a call to the store is repeated in an outage (ADR 111).
#pragma once

#include "leasehold/duration.hpp"
#include "leasehold/failure.hpp"

#include <functional>

namespace leasehold::internal {

/// Gets the failure of an attempt, and says whether to try again.
using consent = std::function<bool(const failure&)>;

/// What a caller wants in an outage. By default, its call is not repeated.
struct patience {
  /// No attempt is repeated if the outage has lasted this long.
  duration limit{0};

  /// The call is repeated only after an attempt that may have taken effect.
  bool needs_doubt = false;

  /// While this holds a function, that decides instead of `limit`. So a caller
  /// can change its mind about a call that is under way. It must outlive the
  /// call.
  const consent* overruled_by = nullptr;
};

/// The attempts of one call that have failed in a row. `Instant` is a time on
/// the caller's clock.
template <class Instant>
class outage {
public:
  /// Notes the failure of an attempt, and returns whether to try again. The
  /// outage counts from the `began` of its first attempt.
  bool calls_for_repeat(const failure& why, const patience& how, Instant began,
                        Instant now) {
    if (!is_outage(why.code))
      return false;
    if (failures_++ == 0)
      since_ = began;
    is_in_doubt_ = is_in_doubt_ || why.code == ec::unknown_outcome;
    if (how.needs_doubt && !is_in_doubt_)
      return false;
    if (how.overruled_by != nullptr && *how.overruled_by)
      return (*how.overruled_by)(why);
    return now - since_ < how.limit;
  }

  int failures() const noexcept {
    return failures_;
  }

  /// Whether one of the attempts may have taken effect.
  bool is_in_doubt() const noexcept {
    return is_in_doubt_;
  }

private:
  Instant since_{};
  int failures_ = 0;
  bool is_in_doubt_ = false;
};

} // namespace leasehold::internal
