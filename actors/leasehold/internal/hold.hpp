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

  /// True while the worker of this lease runs a handler, if it has a gate. Null
  /// if `whom` is not one of ours.
  static std::atomic<bool>* busy_flag(const hold_actor& whom);

protected:
  token answer() const override;

private:
  token tok_;
  std::atomic<bool> busy_{false};
};

} // namespace leasehold::internal
