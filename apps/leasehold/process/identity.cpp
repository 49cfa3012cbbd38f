// SPDX-License-Identifier: Apache-2.0
#include "leasehold/process/identity.hpp"

#include "leasehold/support/text.hpp"

#include <grp.h>
#include <pwd.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>

namespace leasehold::process {

namespace {

// As "0" to "4294967294"; the greatest one means "leave it" to the kernel.
std::optional<uid_t> number_of(const std::string& name) {
  auto result = internal::parse_number<uid_t>(name);
  return result == static_cast<uid_t>(-1) ? std::nullopt : result;
}

// Calls again with more room for as long as that is what is missing.
template <class F>
const passwd* look_up(passwd& entry, std::vector<char>& buffer, F ask) {
  passwd* found = nullptr;
  buffer.resize(1024);
  while (ask(&entry, buffer.data(), buffer.size(), &found) == ERANGE)
    buffer.resize(2 * buffer.size());
  return found;
}

} // namespace

std::optional<identity> find_identity(const std::string& name) {
  std::vector<char> buffer;
  passwd entry{};
  auto* found = look_up(entry, buffer, [&](auto... rest) {
    return getpwnam_r(name.c_str(), rest...);
  });
  auto number = found == nullptr ? number_of(name) : std::nullopt;
  if (number)
    found = look_up(entry, buffer,
                    [&](auto... rest) { return getpwuid_r(*number, rest...); });
  if (found == nullptr && number)
    return identity{name, "/", "/bin/sh", *number, *number, {*number}};
  if (found == nullptr)
    return std::nullopt;
  identity result{entry.pw_name, entry.pw_dir, entry.pw_shell,
                  entry.pw_uid,  entry.pw_gid, {}};
  auto count = 0;
  getgrouplist(entry.pw_name, result.group, nullptr, &count);
  result.groups.resize(static_cast<std::size_t>(count));
  getgrouplist(entry.pw_name, result.group, result.groups.data(), &count);
  result.groups.resize(static_cast<std::size_t>(count));
  return result;
}

// The kernel keeps these for each thread; the C library would change all of
// them. The real user stays what it is, and with it the way back, and who may
// send us signals.
acting_as::acting_as(const identity& who) noexcept
  : user_(::geteuid()), group_(::getegid()) {
  auto count = ::getgroups(0, nullptr);
  groups_.resize(static_cast<std::size_t>(std::max(count, 0)));
  if (::getgroups(count, groups_.data()) < 0
      || syscall(SYS_setgroups, who.groups.size(), who.groups.data()) != 0)
    return;
  is_other_ = true;
  if (syscall(SYS_setresgid, -1, who.group, -1) != 0
      || syscall(SYS_setresuid, -1, who.user, -1) != 0) {
    restore_identity();
    is_other_ = false;
  }
}

acting_as::~acting_as() {
  if (is_other_)
    restore_identity();
}

void acting_as::restore_identity() const noexcept {
  auto code = errno;
  if (syscall(SYS_setresuid, -1, user_, -1) != 0
      || syscall(SYS_setresgid, -1, group_, -1) != 0
      || syscall(SYS_setgroups, groups_.size(), groups_.data()) != 0)
    std::abort();
  errno = code;
}

} // namespace leasehold::process
