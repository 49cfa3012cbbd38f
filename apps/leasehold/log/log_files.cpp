// SPDX-License-Identifier: Apache-2.0
#include "leasehold/log/log_files.hpp"

#include "leasehold/log/log.hpp"
#include "leasehold/process/descriptor.hpp"
#include "leasehold/process/file_id.hpp"
#include "leasehold/support/format.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <system_error>

namespace leasehold::app {

using process::file_id;

log_files::log_files() {
  for (auto fd : {STDOUT_FILENO, STDERR_FILENO}) {
    std::error_code unknown;
    auto path = std::filesystem::read_symlink(formatted("/proc/self/fd/{}", fd),
                                              unknown)
                  .string();

    if (!unknown && S_ISREG(process::status_of(fd).st_mode)
        && file_id::of(path) == file_id::of(fd))
      paths_[fd] = path;
  }
}

void log_files::reopen(logger& log) const {
  for (auto& [fd, path] : paths_) {
    if (file_id::of(path) == file_id::of(fd))
      continue;
    auto fresh = process::above_stdio(process::descriptor{
      open(path.c_str(),
           O_WRONLY | O_APPEND | O_CREAT | O_NOFOLLOW | O_NOCTTY | O_CLOEXEC,
           process::status_of(fd).st_mode & 0777)});
    if (!fresh || dup2(fresh.get(), fd) < 0)
      log.write(
        log_level::warning, "output_lost",
        {{"detail",
          formatted(
            "{} cannot be reopened: {}; still writing to the moved file", path,
            std::strerror(errno))}});
  }
}

} // namespace leasehold::app
