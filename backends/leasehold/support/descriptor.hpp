// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <utility>

namespace leasehold::internal {

/// Owns one file descriptor. Not thread-safe; moves like a unique_ptr.
class descriptor {
public:
  descriptor() noexcept = default;

  explicit descriptor(int fd) noexcept : fd_(fd) {
    // nop
  }

  descriptor(descriptor&& other) noexcept : fd_(other.release()) {
    // nop
  }

  descriptor& operator=(descriptor&& other) noexcept {
    if (this != &other)
      reset(other.release());
    return *this;
  }

  ~descriptor() {
    reset();
  }

  /// The descriptor, or -1 if none is owned.
  int get() const noexcept {
    return fd_;
  }

  explicit operator bool() const noexcept {
    return fd_ >= 0;
  }

  int release() noexcept {
    return std::exchange(fd_, -1);
  }

  /// Closes what is owned and takes `fd` instead. Keeps errno.
  void reset(int fd = -1) noexcept {
    if (auto old = std::exchange(fd_, fd); old >= 0) {
      auto saved = errno;
      // close is never retried after EINTR, because Linux has already freed the
      // descriptor.
      ::close(old);
      errno = saved;
    }
  }

private:
  int fd_ = -1;
};

/// Moves a descriptor out of the range 0 to 2, where a program that was
/// started with closed standard streams gets its first descriptors. The result
/// is close-on-exec; empty with errno set when there is no number left.
inline descriptor above_stdio(descriptor fd) noexcept {
  if (fd.get() < 0 || fd.get() > STDERR_FILENO)
    return fd;
  return descriptor{::fcntl(fd.get(), F_DUPFD_CLOEXEC, STDERR_FILENO + 1)};
}

} // namespace leasehold::internal
