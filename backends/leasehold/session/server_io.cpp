// SPDX-License-Identifier: Apache-2.0
#include "leasehold/session/server_io.hpp"

#include "leasehold/url/url.hpp"

#include <poll.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <utility>

namespace leasehold::internal {

std::string safe_message(std::string_view text,
                         std::span<const std::string> secrets) {
  std::string result{text.substr(0, text.find('\n'))};
  for (auto& secret : secrets)
    result = without_secret(std::move(result), secret);
  return result;
}

readiness wait_for_socket(int fd, short events, limit_clock::time_point end,
                          int stop) {
  using std::chrono::milliseconds;
  for (;;) {
    auto left = std::chrono::ceil<milliseconds>(end - limit_clock::now());
    if (left.count() <= 0)
      return readiness::late;
    // poll ignores a negative descriptor.
    std::array<pollfd, 2> fds{{{fd, events, 0}, {stop, POLLIN, 0}}};
    auto n = ::poll(fds.data(), fds.size(), static_cast<int>(left.count()));
    if (n < 0 && errno != EINTR)
      return readiness::broken;
    if (n > 0)
      return fds[1].revents != 0 ? readiness::stopped : readiness::ready;
  }
}

} // namespace leasehold::internal
