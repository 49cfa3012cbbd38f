// SPDX-License-Identifier: Apache-2.0
#include "leasehold/run/command_input.hpp"

#include "leasehold/process/file_id.hpp"
#include "leasehold/support/format.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>

namespace leasehold::app {

namespace {

bool stream_has_ended(int fd, bool is_socket,
                      std::chrono::steady_clock::time_point limit) {
  auto left = std::chrono::ceil<std::chrono::milliseconds>(
    limit - std::chrono::steady_clock::now());
  pollfd watched{fd, POLLIN, 0};
  if (poll(&watched, 1, std::max(static_cast<int>(left.count()), 0)) <= 0)
    return false;
  char byte = 0;
  return is_socket ? recv(fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT) == 0
                   : (watched.revents & POLLIN) == 0;
}

bool may_deliver_data(int fd, std::chrono::steady_clock::time_point limit) {
  auto flags = fcntl(fd, F_GETFL);
  if (flags < 0 || (flags & O_PATH) != 0 || (flags & O_ACCMODE) == O_WRONLY)
    return false;
  auto file = process::status_of(fd);
  if (S_ISCHR(file.st_mode))
    return isatty(fd) == 0
           && file.st_rdev != process::status_of("/dev/null").st_rdev;
  if (S_ISFIFO(file.st_mode) || S_ISSOCK(file.st_mode))
    return !stream_has_ended(fd, S_ISSOCK(file.st_mode), limit);
  // The files of /proc have no size, so only a read can tell.
  char byte = 0;
  return !S_ISDIR(file.st_mode)
         && pread(fd, &byte, 1, lseek(fd, 0, SEEK_CUR)) != 0;
}

} // namespace

std::optional<int> find_input(std::span<const process::descriptor> passed,
                              duration patience) {
  auto limit = std::chrono::steady_clock::now() + patience;
  if (may_deliver_data(STDIN_FILENO, limit))
    return STDIN_FILENO;
  for (const auto& each : passed)
    if (may_deliver_data(each.get(), limit))
      return each.get();
  return std::nullopt;
}

std::string advice_on_input(int fd) {
  return formatted("let the command open its input itself, as in "
                   "sh -c 'COMMAND <FILE', or add {} if it needs none",
                   fd == STDIN_FILENO ? "</dev/null" : formatted("{}<&-", fd));
}

} // namespace leasehold::app
