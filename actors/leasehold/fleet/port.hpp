// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/store.hpp"
#include "leasehold/fleet/look_messages.hpp"
#include "leasehold/fleet/snapshot.hpp"

#include <functional>
#include <vector>

namespace leasehold::fleet {

/// Gives access to the store and the clock, for the parts of an actor that know
/// nothing of CAF. Each callback is called once, while that actor handles a
/// later message.
class port {
public:
  using on_listing = std::function<void(backend::listing&)>;
  using on_snapshot = std::function<void(const internal::look_reply&)>;
  using on_outcomes = std::function<void(std::vector<backend::outcome>&)>;

  virtual ~port() = default;

  virtual moment now() = 0;

  /// Asks that the actor's `tick` is called by this time. Each tick cancels all
  /// such requests.
  virtual void wake_at(moment when) = 0;

  virtual void list(backend::list_query query, on_listing then) = 0;

  virtual void execute(std::vector<backend::operation> ops, on_outcomes then)
    = 0;

  /// Gets a snapshot of the fleet's records.
  virtual void get_snapshot(internal::look_request terms, on_snapshot then) = 0;

  /// The next time at which all pollers with this interval poll: later than
  /// now, and at most one interval away.
  virtual moment next_poll(duration interval) = 0;
};

} // namespace leasehold::fleet
