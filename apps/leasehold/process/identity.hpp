// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>
#include <vector>

namespace leasehold::process {

/// A user that a child becomes, with all that belongs to one.
struct identity {
  std::string name;
  std::string home;
  std::string shell;
  uid_t user = 0;
  gid_t group = 0;
  std::vector<gid_t> groups;
};

/// By name, or by number, also if no user of that number is known here; nothing
/// if there is no such user. Any thread.
std::optional<identity> find_identity(const std::string& name);

/// While it exists, the calling thread, and no other, has the rights of a user
/// on files. Ends the process if there is no way back.
class acting_as {
public:
  /// Only root may do it; `ok` says whether it could.
  explicit acting_as(const identity& who) noexcept;

  acting_as(const acting_as&) = delete;
  acting_as& operator=(const acting_as&) = delete;

  ~acting_as();

  bool ok() const noexcept {
    return is_other_;
  }

private:
  void restore_identity() const noexcept;

  uid_t user_;
  gid_t group_;
  std::vector<gid_t> groups_;
  bool is_other_ = false;
};

} // namespace leasehold::process
