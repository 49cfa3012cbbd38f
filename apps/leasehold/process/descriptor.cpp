// SPDX-License-Identifier: Apache-2.0
#include "leasehold/process/descriptor.hpp"

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <charconv>
#include <filesystem>
#include <system_error>

namespace leasehold::process {

descriptor above_stdio(descriptor fd) noexcept {
  if (fd.get() < 0 || fd.get() > STDERR_FILENO)
    return fd;
  return descriptor{::fcntl(fd.get(), F_DUPFD_CLOEXEC, STDERR_FILENO + 1)};
}

std::vector<descriptor> take_inherited() {
  namespace fs = std::filesystem;
  std::vector<descriptor> result;
  std::error_code ignored;
  for (fs::directory_iterator at{"/proc/self/fd", ignored}, end; at != end;
       at.increment(ignored)) {
    auto name = at->path().filename().string();
    auto fd = -1;
    std::from_chars(name.data(), name.data() + name.size(), fd);
    // That of the folder is our own.
    if (fd > STDERR_FILENO && ::fcntl(fd, F_GETFD) == 0
        && ::fcntl(fd, F_SETFD, FD_CLOEXEC) == 0)
      result.emplace_back(fd);
  }
  return result;
}

std::optional<pipe_ends> make_pipe() noexcept {
  int fds[2];
  if (::pipe2(fds, O_CLOEXEC) != 0)
    return std::nullopt;
  pipe_ends result{above_stdio(descriptor{fds[0]}), {}};
  result.write = above_stdio(descriptor{fds[1]});
  if (!result.read || !result.write)
    return std::nullopt;
  return result;
}

std::optional<line_ends> make_line() noexcept {
  int fds[2];
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) != 0)
    return std::nullopt;
  line_ends result{above_stdio(descriptor{fds[0]}), {}};
  result.theirs = above_stdio(descriptor{fds[1]});
  if (!result.ours || !result.theirs)
    return std::nullopt;
  return result;
}

int write_all(const descriptor& fd, std::string_view bytes) noexcept {
  while (!bytes.empty()) {
    auto n = ::write(fd.get(), bytes.data(), bytes.size());
    if (n >= 0)
      bytes.remove_prefix(static_cast<std::size_t>(n));
    else if (errno != EINTR)
      return errno;
  }
  return 0;
}

bool set_nonblocking(const descriptor& fd) noexcept {
  auto flags = ::fcntl(fd.get(), F_GETFL);
  return flags >= 0 && ::fcntl(fd.get(), F_SETFL, flags | O_NONBLOCK) == 0;
}

} // namespace leasehold::process
