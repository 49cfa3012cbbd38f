// SPDX-License-Identifier: Apache-2.0
#include "leasehold/store/quota_watch.hpp"

#include "leasehold/session/store_threads.hpp"

#include <algorithm>
#include <chrono>

namespace leasehold::app {

namespace {

constexpr int shortest_pause_ms = 2000;
constexpr int longest_pause_ms = 60'000;

} // namespace

std::unique_ptr<backend::listener>
watch_quota(const backend::store_source& source, on_space tell) {
  // The kind "leasehold" is a store that is reached through a node. The node
  // watches the quota for all its clients.
  if (!source.parts().read_space || source.kind() == "leasehold")
    return nullptr;
  return internal::start_listener([read = source.parts().read_space,
                                   tell = std::move(tell)](
                                    internal::listener_stop stop) {
    std::uint64_t percent = 0;
    std::uint64_t warned_percent = 0;
    std::chrono::steady_clock::time_point next_reminder;
    // The pause comes first, so that a short command ends without any reading.
    for (auto pause_ms = shortest_pause_ms; !stop.is_requested(pause_ms);) {
      auto space = read(stop.fd);
      auto before = std::exchange(percent, space.used_bytes
                                             / (space.quota_bytes / 100 + 1));
      pause_ms = before + 1 < percent
                   ? shortest_pause_ms
                   : std::min(pause_ms * 2, longest_pause_ms);
      if (space.quota_bytes == 0)
        continue;
      auto now = std::chrono::steady_clock::now();
      auto warns = !space.warning.empty()
                   && (percent >= warned_percent + 10 || now >= next_reminder);
      if (warns) {
        warned_percent = percent;
        next_reminder = now + std::chrono::days{1};
      }
      tell(space, warns);
    }
    return false;
  });
}

} // namespace leasehold::app
