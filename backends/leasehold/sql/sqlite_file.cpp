// SPDX-License-Identifier: Apache-2.0
#include "leasehold/sql/sqlite_file.hpp"

#include "leasehold/session/session_error.hpp"
#include "leasehold/sql/schema.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <cstring>
#include <filesystem>

namespace leasehold::internal {

namespace {

/// Creates the file with mode 0600, which its -wal and -shm files inherit. Does
/// not open it: closing a file drops all locks that the process has on it.
/// Errors are left for SQLite to report.
void create_private_file(const std::string& path) {
  constexpr mode_t owner_only = S_IFREG | S_IRUSR | S_IWUSR;
  ::mknod(target_of_links(path).c_str(), owner_only, 0);
}

/// A path that can never name a file is a configuration error.
ec cause_of(int error) {
  auto is_bad_path = error == ENOENT || error == ENOTDIR || error == ELOOP
                     || error == ENAMETOOLONG;
  return is_bad_path ? ec::config_invalid : ec::none;
}

} // namespace

std::string directory_of(const std::string& path) {
  auto slash = path.rfind('/');
  return slash == path.npos ? "." : slash == 0 ? "/" : path.substr(0, slash);
}

std::string target_of_links(std::string path) {
  constexpr auto most_links = 40;
  std::error_code failed;
  for (int i = 0; i < most_links && std::filesystem::is_symlink(path, failed);
       ++i)
    path = std::filesystem::path{path}.parent_path()
           / std::filesystem::read_symlink(path, failed);
  return path;
}

void prepare_sqlite_file(const std::string& path, bool create,
                         const std::string& display) {
  struct stat info {};

  if (::stat(path.c_str(), &info) == 0) {
    if (!S_ISREG(info.st_mode))
      throw session_error{ec::store_failed,
                          path + " is not a file"
                            + (S_ISDIR(info.st_mode) ? " but a directory" : ""),
                          ec::config_invalid};
    // A user who cannot write the file must not open it first: SQLite would
    // create -wal and -shm files that the owner cannot write.
    auto error = ::access(path.c_str(), W_OK) == 0 ? 0 : errno;
    if (error == 0 || ::access((path + "-shm").c_str(), F_OK) == 0)
      return;
    if (error == EACCES && info.st_uid != ::geteuid())
      throw session_error{ec::store_failed, "no permission to write " + path
                                              + "; run this as its owner, user "
                                              + std::to_string(info.st_uid)};
    throw session_error{
      ec::store_failed,
      "cannot write " + path + ": " + std::strerror(error)
        + "; make it writable, or name another file in the URL"};
  }
  if (auto error = errno; error != ENOENT)
    throw session_error{ec::store_failed,
                        "cannot access " + path + ": " + std::strerror(error),
                        cause_of(error)};
  if (auto directory = directory_of(path);
      ::stat(directory.c_str(), &info) != 0) {
    auto error = errno;
    throw session_error{ec::store_failed,
                        "directory " + directory
                          + (error == ENOENT
                               ? " does not exist; create it first"
                               : std::string{": "} + std::strerror(error)),
                        cause_of(error)};
  }
  if (!create)
    throw session_error{ec::store_failed,
                        "file " + path + " does not exist; run "
                          + apply_command(display),
                        ec::schema_missing};
  create_private_file(path);
}

} // namespace leasehold::internal
