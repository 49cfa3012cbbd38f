// SPDX-License-Identifier: Apache-2.0
//
// What /proc says about a process.
#pragma once

#include "leasehold/support/shared_holder.hpp"

#include <sys/types.h>

#include <cstdint>
#include <optional>
#include <string>

namespace leasehold::internal {

/// The lease that the environment of a command names.
struct command_lease {
  std::string work_id;
  std::string holder_id;
  /// Empty on a table of locks, which has neither tokens nor holder IDs.
  std::string token;
  /// The place under which the command runs, and its token; else empty.
  std::string place{};
  std::string place_token{};

  /// The holder must match too, because another store may have issued the same
  /// token for the same work ID. The record of a shared lock names only one of
  /// its readers, so there any holder matches.
  bool is(const std::string& work, const std::string& holder,
          std::int64_t number) const {
    auto text = std::to_string(number);
    return ((work == work_id && text == token)
            || (work == place && text == place_token))
           && (holder == holder_id || is_shared_holder(holder));
  }
};

/// The lease under which a process was started, if any. Only root finds that of
/// another user's process.
std::optional<command_lease> lease_of_process(pid_t pid);

/// The parent of a process; 0 if it has none, or that is not known.
pid_t parent_of(pid_t pid);

} // namespace leasehold::internal
