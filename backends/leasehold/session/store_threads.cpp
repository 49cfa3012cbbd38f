// SPDX-License-Identifier: Apache-2.0
#include "leasehold/session/store_threads.hpp"

#include "leasehold/session/stop_descriptor.hpp"

#include <poll.h>

namespace leasehold::internal {

namespace {

class threaded_listener : public backend::listener {
public:
  explicit threaded_listener(std::function<bool(listener_stop)> listen)
    : listen_(std::move(listen)) {
    if (event_.get() >= 0)
      thread_ = start_thread([this, stop = listener_stop{event_.get()}] {
        for (auto pause_ms = 0; !stop.is_requested(pause_ms);)
          pause_ms = listen_(stop) ? 0 : 500;
      });
  }

  ~threaded_listener() override {
    stop_.request_stop();
    if (thread_.joinable())
      thread_.join();
  }

private:
  const std::function<bool(listener_stop)> listen_;
  std::stop_source stop_;
  const stop_descriptor event_{stop_.get_token()};
  std::thread thread_;
};

} // namespace

bool listener_stop::is_requested(int timeout_ms) const noexcept {
  pollfd event{fd, POLLIN, 0};
  return ::poll(&event, 1, timeout_ms) > 0;
}

std::unique_ptr<backend::listener>
start_listener(std::function<bool(listener_stop)> listen) {
  return std::make_unique<threaded_listener>(std::move(listen));
}

} // namespace leasehold::internal
