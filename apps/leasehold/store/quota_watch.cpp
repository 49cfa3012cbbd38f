// SPDX-License-Identifier: Apache-2.0
#include "leasehold/store/quota_watch.hpp"

#include "leasehold/session/store_threads.hpp"

#include <algorithm>
#include <chrono>

namespace leasehold::app {

namespace {

class quota_reader {
public:
  quota_reader(const backend::store_source& source, on_space tell)
    : read_(source.parts().read_space), tell_(std::move(tell)) {
    // nop
  }

  bool operator()(internal::listener_stop stop) {
    // The pause comes first, so that a short command ends without any reading.
    while (!stop.is_requested(pause_ms_)) {
      auto space = read_(stop.fd);
      auto percent = space.used_bytes / (space.quota_bytes / 100 + 1);
      pause_ms_ = std::exchange(percent_, percent) + 1 < percent
                    ? shortest_pause_ms
                    : std::min(pause_ms_ * 2, longest_pause_ms);
      if (space.quota_bytes != 0)
        tell_(space, is_warning_due(space));
    }
    return false;
  }

private:
  static constexpr int shortest_pause_ms = 2000;
  static constexpr int longest_pause_ms = 60'000;

  bool is_warning_due(const internal::store_space& space) {
    auto now = std::chrono::steady_clock::now();
    if (space.warning.empty()
        || (percent_ < warned_percent_ + 10 && now < next_reminder_))
      return false;
    warned_percent_ = percent_;
    next_reminder_ = now + std::chrono::days{1};
    return true;
  }

  std::function<internal::store_space(int)> read_;
  on_space tell_;
  int pause_ms_ = shortest_pause_ms;
  std::uint64_t percent_ = 0;
  std::uint64_t warned_percent_ = 0;
  std::chrono::steady_clock::time_point next_reminder_;
};

} // namespace

std::unique_ptr<backend::listener>
watch_quota(const backend::store_source& source, on_space tell) {
  // The kind "leasehold" is a store that is reached through a node. The node
  // watches the quota for all its clients.
  if (!source.parts().read_space || source.kind() == "leasehold")
    return nullptr;
  return internal::start_listener(quota_reader{source, std::move(tell)});
}

} // namespace leasehold::app
