// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/messages.hpp"

#include <atomic>

namespace leasehold::internal {

/// See hold_actor. Has no timer and sends nothing: its LEASE or RENEWAL ends it
/// by an exit message, whose reason becomes its own.
class hold : public passive_actor<get_token, token> {
public:
  hold(caf::actor_config& cfg, token tok);

  const char* name() const override;

  /// Whether anything besides its LEASE monitors it or is attached to it. CAF
  /// does not reveal whether such a monitor is still alive.
  bool is_watched();

  /// How many handlers behind a gate are running under this lease. Null if
  /// `whom` is not one of ours.
  static std::atomic<int>* busy_count(const hold_actor& whom);

protected:
  token answer() const override;

private:
  token tok_;
  std::atomic<int> busy_{0};
};

} // namespace leasehold::internal
