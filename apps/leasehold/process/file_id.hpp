// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <fcntl.h>
#include <sys/stat.h>

#include <string>

namespace leasehold::process {

using file_status = struct stat;

/// Calls fstat. On failure the result is all zero, and errno is set.
inline file_status status_of(int fd) noexcept {
  file_status result{};
  return ::fstat(fd, &result) == 0 ? result : file_status{};
}

/// Calls fstatat with these `flags`. On failure the result is all zero, and
/// errno is set.
inline file_status status_of(const std::string& path, int flags = 0) noexcept {
  file_status result{};
  return ::fstatat(AT_FDCWD, path.c_str(), &result, flags) == 0 ? result
                                                                : file_status{};
}

/// Identifies a file by device and inode. The pair is not reused while the file
/// is open, so it shows whether a path still leads to that file.
struct file_id {
  dev_t device = 0;
  ino_t number = 0;

  bool operator==(const file_id&) const = default;

  explicit operator bool() const noexcept {
    return number != 0;
  }

  /// Does not follow a symbolic link. The result converts to false if the path
  /// does not exist.
  static file_id of(const std::string& path) noexcept {
    auto info = status_of(path, AT_SYMLINK_NOFOLLOW);
    return {info.st_dev, info.st_ino};
  }

  static file_id of(int fd) noexcept {
    auto info = status_of(fd);
    return {info.st_dev, info.st_ino};
  }
};

/// Keeps cleaners of /tmp from removing the file as unused.
inline void touch(const std::string& path) noexcept {
  ::utimensat(AT_FDCWD, path.c_str(), nullptr, AT_SYMLINK_NOFOLLOW);
}

} // namespace leasehold::process
