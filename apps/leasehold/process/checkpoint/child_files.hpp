// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/process/checkpoint/checkpoint_server.hpp"
#include "leasehold/process/identity.hpp"
#include "leasehold/process/runtime_folder.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace leasehold::process {

/// A child's files in the runtime folder: its socket and its initial state.
/// They are recreated under the same names if they are removed while it runs.
/// Belongs to one thread at a time.
class child_files {
public:
  /// @param user The owner of the files; absent: our own user.
  child_files(const runtime_folder& folder, std::uint64_t number,
              const std::optional<identity>& user);

  /// Removes the state file.
  ~child_files();

  /// Creates the socket. On failure the result is empty, and errno is set.
  socket_file make_socket() const;

  /// Writes the state file. Returns false on failure, with errno set.
  bool make_state(std::string_view bytes);

  /// Recreates the files that were removed. `has_socket` says whether the old
  /// socket is still there. Returns a new socket if it is not; otherwise, and
  /// on failure, the result is empty.
  socket_file renew(bool has_socket);

  const std::string& socket_path() const noexcept {
    return socket_path_;
  }

  const std::string& state_path() const noexcept {
    return state_path_;
  }

private:
  bool has_state() const noexcept;
  bool give_to_user(const std::string& path) const;
  void touch_if_due();

  const runtime_folder& folder_;
  std::optional<identity> user_;
  std::string home_;
  std::string socket_path_;
  std::string state_path_;
  /// The open state file, whose content stays readable if the file is removed.
  descriptor state_;
  std::size_t state_limit_ = 0;
  std::chrono::steady_clock::time_point next_touch_;
};

} // namespace leasehold::process
