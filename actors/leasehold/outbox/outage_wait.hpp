// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/conversation/outage.hpp"
#include "leasehold/protocol/call_repeats.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::internal {

/// A busy store refuses a call with `deadline_exceeded`. For an acquire that
/// code means that the lease was not free in time, so it becomes `unavailable`.
template <class Answer>
void tell_from_timeout(Answer& got) {
  if (got.code == ec::deadline_exceeded)
    got.also = std::exchange(got.code, ec::unavailable);
}

/// The patience of an acquire, which depends on its `repeats` and on whether it
/// was waiting already.
class outage_wait {
public:
  /// The time between attempts during an outage.
  static constexpr duration pause = std::chrono::milliseconds{500};

  /// How long a caller that has not asked to wait out outages still waits to
  /// learn whether an unanswered attempt was granted.
  static duration doubt_limit(duration ttl) {
    return std::min<duration>(ttl / 3, std::chrono::seconds{20}) + 2 * pause;
  }

  /// How long after an unanswered attempt an ending LEASE may wait to learn its
  /// result. An attempt that leaves just before the end of an outage can take
  /// the whole timeout to fail, and only the next one gets an answer.
  static duration settle_limit(duration ttl, duration store_timeout) {
    auto most = std::min(ttl, longest_release_wait);
    return std::min(doubt_limit(ttl) + std::min(store_timeout, most), most);
  }

  /// Call it when the store has answered that the acquire has to wait. It ends
  /// the current outage.
  void on_answer() {
    *this = {};
    is_waiting_ = true;
  }

  /// Records the failure of an attempt that began at `sent`, and returns
  /// whether to try again.
  bool outlasts(const caf::error& why, acquire_repeats rule, duration ttl,
                caf::actor_clock::time_point sent,
                caf::actor_clock::time_point now) {
    if (!is_outage(code_of(why)) || rule == acquire_repeats::never)
      return false;
    error_ = why;
    patience how{.limit = doubt_limit(ttl), .needs_doubt = true};
    if (rule == acquire_repeats::always
        || (is_waiting_ && rule == acquire_repeats::once_waiting)) {
      how = {.limit = ttl};
    } else if (rule == acquire_repeats::once_waiting) {
      // Do not count all the time that a slow attempt took to fail, since the
      // store may be back by now.
      now = std::min(now, sent + 2 * pause);
    }
    return outage_.calls_for_repeat(to_failure(why), how, sent, now);
  }

  /// Whether an attempt in this outage may have got the lease.
  bool is_in_doubt() const noexcept {
    return outage_.is_in_doubt();
  }

  /// The last error of the current outage; no error if there is no outage.
  const caf::error& error() const noexcept {
    return error_;
  }

private:
  caf::error error_;
  outage<caf::actor_clock::time_point> outage_;
  bool is_waiting_ = false;
};

} // namespace leasehold::internal
