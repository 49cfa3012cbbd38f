// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/entities/host_clients.hpp"
#include "leasehold/entities/marker_scan.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <iterator>
#include <list>
#include <utility>

namespace leasehold::internal {

/// An item in an entity's queue: either a user's message in `content`, or the
/// notice in `marker` that the entity's alarm is due.
struct queued_request {
  host_client_ptr from{};
  std::uint64_t id = 0;
  caf::message content{};
  due_marker_ptr marker{};

  /// Whether the sender expects no answer. Such a message does not expire as
  /// long as the entity keeps working through its queue.
  bool is_one_way = true;
  host_time deadline{};
};

/// The requests that wait for one entity. The request that it is handling stays
/// at the front.
class request_queue {
public:
  /// `total` counts the requests of all queues of a shard.
  explicit request_queue(std::size_t& total) : total_(total) {
    // nop
  }

  std::size_t size() const {
    return all_.size();
  }

  bool empty() const {
    return all_.empty();
  }

  const queued_request& front() const {
    return all_.front();
  }

  /// No request that waits expires before this.
  host_time first_deadline() const {
    return first_deadline_;
  }

  void push(queued_request x) {
    if (all_.empty())
      taken_ms_ = {};
    first_deadline_ = std::min(first_deadline_, x.deadline);
    all_.push_back(std::move(x));
    ++total_;
  }

  queued_request pop() {
    auto first = std::move(all_.front());
    all_.pop_front();
    --total_;
    return first;
  }

  /// Notes how long the request has taken that was popped last. Returns how
  /// long the requests typically took behind which the others have waited: the
  /// median of the last three, so that a single slow one does not count.
  duration note_time_taken(duration time) {
    using std::chrono::milliseconds;
    auto latest = static_cast<std::uint32_t>(std::clamp<std::int64_t>(
      std::chrono::floor<milliseconds>(time).count(), 0, UINT32_MAX));
    auto [shorter, longer] = std::minmax({taken_ms_[0], taken_ms_[1]});
    taken_ms_ = {latest, taken_ms_[0]};
    return milliseconds{std::clamp(latest, shorter, longer)};
  }

  /// Makes the front request wait again like the others, so that its deadline
  /// counts.
  void put_back() {
    first_deadline_ = std::min(first_deadline_, front().deadline);
  }

  /// Removes the requests for which `is_over` returns true. That function may
  /// also change their deadlines.
  template <class F>
  void remove_if(bool spares_first, F is_over) {
    first_deadline_ = host_time::max();
    for (auto pos = std::next(all_.begin(), spares_first ? 1 : 0);
         pos != all_.end();) {
      if (is_over(*pos)) {
        pos = all_.erase(pos);
        --total_;
      } else {
        first_deadline_ = std::min(first_deadline_, (pos++)->deadline);
      }
    }
  }

private:
  std::size_t& total_;
  std::list<queued_request> all_;
  host_time first_deadline_ = host_time::max();
  /// How long the last two requests took, since the queue was last empty.
  std::array<std::uint32_t, 2> taken_ms_{};
};

} // namespace leasehold::internal
