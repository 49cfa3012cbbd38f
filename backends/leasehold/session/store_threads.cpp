// SPDX-License-Identifier: Apache-2.0
#include "leasehold/session/store_threads.hpp"

#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

namespace leasehold::internal {

namespace {

class threaded_listener : public backend::listener {
public:
  explicit threaded_listener(std::function<bool(listener_stop)> listen)
    : listen_(std::move(listen)), stop_{::eventfd(0, EFD_CLOEXEC)} {
    if (stop_.fd >= 0)
      thread_ = start_thread([this] {
        for (auto pause_ms = 0; !stop_.is_requested(pause_ms);)
          pause_ms = listen_(stop_) ? 0 : 500;
      });
  }

  ~threaded_listener() override {
    if (stop_.fd < 0)
      return;
    ::eventfd_write(stop_.fd, 1);
    thread_.join();
    ::close(stop_.fd);
  }

private:
  const std::function<bool(listener_stop)> listen_;
  const listener_stop stop_;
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
