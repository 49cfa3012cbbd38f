// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/session/session_error.hpp"

#include <atomic>
#include <string>

namespace leasehold::internal {

/// Judges the refusals that no retry mends, such as a wrong certificate, for
/// all sessions of one store URL. Until one of those has connected, such a
/// refusal shows a mistake in the settings. After that the settings are known
/// to be right, and somebody is at work on the server or on a file, so it is an
/// outage. Thread-safe.
class lasting_refusals {
public:
  void note_connection() noexcept {
    has_connected_ = true;
  }

  session_error error(const std::string& refusal) const {
    if (has_connected_)
      return {ec::unavailable, refusal};
    return {ec::store_failed, refusal, ec::config_invalid};
  }

private:
  std::atomic<bool> has_connected_{false};
};

} // namespace leasehold::internal
