// SPDX-License-Identifier: Apache-2.0
#include "leasehold/metrics/notify.hpp"

#include "leasehold/support/text.hpp"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cstddef>
#include <cstdlib>
#include <cstring>

namespace leasehold::app {

namespace {

std::string take_variable(const char* name) {
  auto result = internal::environment_value(name);
  unsetenv(name);
  return result;
}

} // namespace

service_manager::service_manager() : address_(take_variable("NOTIFY_SOCKET")) {
  auto every
    = internal::parse_number<std::int64_t>(take_variable("WATCHDOG_USEC"))
        .value_or(0);
  auto watched_pid = take_variable("WATCHDOG_PID");
  if (address_.empty() || address_.size() >= sizeof(sockaddr_un::sun_path)
      || (address_.front() != '/' && address_.front() != '@'))
    return;
  fd_.reset(socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  if (every > 0
      && (watched_pid.empty() || watched_pid == std::to_string(getpid())))
    watchdog_ = duration{every};
}

void service_manager::send(const std::string& text) const {
  if (!fd_)
    return;
  sockaddr_un to{};
  to.sun_family = AF_UNIX;
  std::memcpy(to.sun_path, address_.data(), address_.size());
  // An @ stands for the leading NUL of an abstract socket address.
  if (to.sun_path[0] == '@')
    to.sun_path[0] = '\0';
  auto size = offsetof(sockaddr_un, sun_path) + address_.size();
  // Never blocks, even if the service manager does not read.
  sendto(fd_.get(), text.data(), text.size(), MSG_NOSIGNAL | MSG_DONTWAIT,
         reinterpret_cast<const sockaddr*>(&to), static_cast<socklen_t>(size));
}

} // namespace leasehold::app
