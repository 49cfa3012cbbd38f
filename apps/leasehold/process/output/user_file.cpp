// SPDX-License-Identifier: Apache-2.0
#include "leasehold/process/output/user_file.hpp"

#include "leasehold/process/file_id.hpp"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <string_view>
#include <system_error>

namespace leasehold::process {

namespace {

constexpr auto permissions = 0640;

descriptor open_at(int folder, const char* name, int flags) {
  // Without O_NONBLOCK, opening a FIFO that has no reader would block.
  auto result = above_stdio(descriptor{
    ::openat(folder, name,
             O_WRONLY | O_APPEND | O_CLOEXEC | O_NOCTTY | O_NONBLOCK | flags,
             permissions)});
  if (result)
    ::fcntl(result.get(), F_SETFL, O_APPEND);
  return result;
}

bool is_writable_for_others(const descriptor& folder) {
  return (status_of(folder.get()).st_mode & 022) != 0;
}

/// Whether only root can replace root's entries in `folder`. In a sticky
/// folder, such as /tmp, other users can replace only their own.
bool is_protected(const descriptor& folder) {
  return status_of(folder.get()).st_uid == 0
         && (!is_writable_for_others(folder)
             || (status_of(folder.get()).st_mode & S_ISVTX) != 0);
}

/// Opens the folder that contains the absolute `path`, if only root can change
/// the components of that path. Otherwise the result is empty. Links are not
/// followed.
descriptor open_safe_folder(std::string_view path) {
  descriptor result{::open("/", O_PATH | O_DIRECTORY | O_CLOEXEC)};
  while (result && is_protected(result)) {
    path.remove_prefix(std::min(path.find_first_not_of('/'), path.size()));
    auto end = path.find('/');
    if (end == std::string_view::npos)
      return is_writable_for_others(result) ? descriptor{} : std::move(result);
    result.reset(::openat(result.get(),
                          std::string{path.substr(0, end)}.c_str(),
                          O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
    path.remove_prefix(end);
  }
  return {};
}

/// Opens the file with our rights, for a user who lacks the permission.
descriptor open_for(const identity& user, const std::string& path) {
  auto slash = path.rfind('/');
  auto name = path.substr(slash + 1);
  if (auto folder = open_safe_folder(path)) {
    auto result
      = open_at(folder.get(), name.c_str(), O_CREAT | O_EXCL | O_NOFOLLOW);
    // An existing file is opened as it is. A new file is given to the user.
    if (!result)
      return errno == EEXIST ? open_at(folder.get(), name.c_str(), O_NOFOLLOW)
                             : descriptor{};
    if (::fchown(result.get(), user.user, user.group) != 0)
      return {};
    return result;
  }
  descriptor folder{::open(path.substr(0, slash + 1).c_str(),
                           O_PATH | O_DIRECTORY | O_CLOEXEC)};
  if (!folder || status_of(folder.get()).st_uid != user.user)
    return {};
  auto result = open_at(folder.get(), name.c_str(), O_NOFOLLOW);
  auto info = result ? status_of(result.get()) : status_of(folder.get());
  // Refuse a file with several hard links: it may really belong in a folder
  // that the user cannot change.
  return S_ISREG(info.st_mode) && info.st_nlink == 1 ? std::move(result)
                                                     : descriptor{};
}

} // namespace

descriptor open_to_append(const std::string& path,
                          const std::optional<identity>& user) {
  if (!user)
    return open_at(AT_FDCWD, path.c_str(), O_CREAT);
  descriptor result;
  {
    acting_as scope{*user};
    if (!scope.ok())
      return {};
    result = open_at(AT_FDCWD, path.c_str(), O_CREAT);
  }
  if (result || errno != EACCES)
    return result;
  std::error_code ignored;
  result = open_for(*user, std::filesystem::absolute(path, ignored).string());
  // Report any failure as a lack of permission, unless the cause is a full or
  // read-only disk, or a lack of descriptors.
  if (!result && errno != ENOSPC && errno != EDQUOT && errno != EROFS
      && errno != EMFILE && errno != ENFILE)
    errno = EACCES;
  return result;
}

} // namespace leasehold::process
