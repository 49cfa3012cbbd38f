// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/open.hpp"
#include "leasehold/fleet/port.hpp"
#include "leasehold/fleet/view.hpp"
#include "leasehold/fleet/wishes.hpp"

#include <functional>
#include <vector>

namespace leasehold::fleet {

inline constexpr std::string_view unread_pauses
  = "no work starts, since the pauses cannot be read";

/// Keeps a view of the fleet up to date, from the snapshots that all pollers of
/// the process share.
class view_poller {
public:
  struct news {
    const snapshot& got;
    /// The read was a regular poll, and not one that only `check` asked for. A
    /// poll also reads the members, unless the poller's prefix selects only
    /// wishes (operators' requests).
    bool is_poll;
    /// The previous wishes, if the wishes have changed; else null.
    const std::vector<wish>* former;
    /// See look_reply::tidies.
    bool tidies = false;
  };

  /// Each poll lists the records under `prefix`. `on_read` is called after each
  /// read, even one that failed.
  view_poller(port& io, std::string_view prefix, duration poll,
              std::function<void(const news&)> on_read);

  /// The view as of the last poll or change of wishes. The reference is valid
  /// until the next read.
  const view& seen() const {
    return *seen_;
  }

  /// An estimate of the store's time. @pre A read has succeeded.
  std::int64_t store_now() const;

  /// Starts polling, within one interval from now, until `stop` is called.
  void start();

  void stop();

  /// Polls as soon as possible.
  void refresh();

  /// Calls `then` once the operators' requests have been read afresh, by a read
  /// that begins after this call.
  void check(std::function<void()> then);

  /// Whether `holder_id` may start the unit, according to the operators'
  /// requests in the last read. It may not if that read has failed.
  internal::fallible<> verdict(std::string_view work_id,
                               std::string_view holder_id) const;

  /// Why the last read has failed; ok if it has not.
  const backend::failure& failure() const noexcept {
    return failure_;
  }

  void tick();

private:
  internal::look_request terms_for(bool is_poll) const;

  void take(const internal::look_reply& reply, bool is_poll);

  port& io_;
  std::string_view prefix_;
  duration poll_;
  std::function<void(const news&)> on_read_;
  /// Usually points into a snapshot, which all pollers share.
  std::shared_ptr<const view> seen_ = std::make_shared<view>();
  /// The store's clock minus that of the actor.
  std::int64_t clock_offset_us_ = 0;
  backend::failure failure_;
  moment poll_at_ = not_planned;
  std::uint64_t last_serial_ = 0;
  /// Snapshots that began up to this time are too old for the last call of
  /// `refresh` or `check`.
  moment outdated_ = long_ago;
  bool reading_ = false;
  std::vector<std::function<void()>> checks_;
};

} // namespace leasehold::fleet
