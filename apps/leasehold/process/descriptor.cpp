// SPDX-License-Identifier: Apache-2.0
#include "leasehold/process/descriptor.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <filesystem>
#include <system_error>

namespace leasehold::process {

std::vector<int> numbered_entries(const char* folder) {
  std::vector<int> result;
  std::error_code ignored;
  for (std::filesystem::directory_iterator at{folder, ignored}, end; at != end;
       at.increment(ignored))
    if (auto x = internal::parse_number<int>(at->path().filename().native()))
      result.push_back(*x);
  return result;
}

std::vector<descriptor> take_inherited() {
  std::vector<descriptor> result;
  for (auto fd : numbered_entries("/proc/self/fd"))
    if (fd > STDERR_FILENO && ::fcntl(fd, F_GETFD) == 0
        && ::fcntl(fd, F_SETFD, FD_CLOEXEC) == 0)
      result.emplace_back(fd);
  return result;
}

namespace {

std::optional<pipe_ends> ends_of(const int (&fds)[2]) noexcept {
  pipe_ends result{above_stdio(descriptor{fds[0]}),
                   above_stdio(descriptor{fds[1]})};
  if (!result.read || !result.write)
    return std::nullopt;
  return result;
}

} // namespace

std::optional<pipe_ends> make_pipe() noexcept {
  int fds[2];
  return ::pipe2(fds, O_CLOEXEC) == 0 ? ends_of(fds) : std::nullopt;
}

std::optional<pipe_ends> make_line() noexcept {
  int fds[2];
  return ::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) == 0
           ? ends_of(fds)
           : std::nullopt;
}

read_result read_all(int fd, std::size_t limit, std::string& into,
                     internal::socket_deadline end,
                     std::optional<char> delimiter) {
  std::array<char, 65536> block;
  while (into.size() <= limit) {
    auto n = ::read(fd, block.data(), block.size());
    if (n >= 0) {
      std::string_view bytes{block.data(), static_cast<std::size_t>(n)};
      into += bytes;
      if (n == 0 || (delimiter && bytes.find(*delimiter) != bytes.npos))
        return read_result::complete;
    } else if ((errno != EAGAIN && errno != EINTR)
               || internal::wait_for_socket(fd, POLLIN, end)
                    != internal::readiness::ready) {
      return read_result::failed;
    }
  }
  errno = EMSGSIZE;
  return read_result::over_limit;
}

int write_all(int fd, std::string_view bytes) noexcept {
  while (!bytes.empty()) {
    auto n = ::write(fd, bytes.data(), bytes.size());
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
