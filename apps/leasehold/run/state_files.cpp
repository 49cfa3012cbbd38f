// SPDX-License-Identifier: Apache-2.0
#include "leasehold/run/state_files.hpp"

#include "leasehold/identifier.hpp"
#include "leasehold/process/descriptor.hpp"
#include "leasehold/process/file_id.hpp"

#include <fcntl.h>

#include <array>
#include <cerrno>
#include <ctime>
#include <utility>

namespace leasehold::app {

namespace {

// The resolution of modification times on the coarsest file systems, in
// seconds.
constexpr time_t mtime_resolution = 2;

bool is_same_version(const struct stat& x, const struct stat& y) {
  return x.st_ino == y.st_ino && x.st_dev == y.st_dev && x.st_size == y.st_size
         && x.st_mtim.tv_sec == y.st_mtim.tv_sec
         && x.st_mtim.tv_nsec == y.st_mtim.tv_nsec;
}

} // namespace

int write_state_in(const std::string& path, std::string_view state) {
  auto fd = process::above_stdio(process::descriptor{
    open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600)});
  if (!fd)
    return errno;
  // open() leaves the mode of an existing file alone.
  auto mode = process::status_of(fd.get()).st_mode;
  if (S_ISREG(mode) && (mode & 077) != 0 && fchmod(fd.get(), 0600) != 0)
    return errno;
  return process::write_all(fd.get(), state);
}

state_out_file::state_out_file(std::string path) : path_(std::move(path)) {
  auto past = std::time(nullptr) - mtime_resolution;
  if (stat(path_.c_str(), &before_) != 0 || !S_ISREG(before_.st_mode)
      || before_.st_mtim.tv_sec < past)
    return;
  // Backdate a recent file, so that any write changes its mtime.
  std::array<timespec, 2> times{{{0, UTIME_OMIT}, {past, 0}}};
  utimensat(AT_FDCWD, path_.c_str(), times.data(), 0);
  stat(path_.c_str(), &before_);
}

int state_out_file::read(std::optional<std::string>& state) {
  process::descriptor fd{
    open(path_.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK)};
  if (!fd)
    return errno == ENOENT ? 0 : errno;
  struct stat info = {};
  if (fstat(fd.get(), &info) == 0 && is_same_version(info, before_))
    return 0;
  written_ = std::chrono::system_clock::from_time_t(info.st_mtim.tv_sec)
             + std::chrono::microseconds{info.st_mtim.tv_nsec / 1000};
  std::string bytes;
  if (process::read_all(fd.get(), default_max_state_bytes, bytes)
      == process::read_result::failed)
    return errno;
  if (!bytes.empty())
    state = std::move(bytes);
  return 0;
}

} // namespace leasehold::app
