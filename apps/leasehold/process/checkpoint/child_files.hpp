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

/// What a child finds in the runtime folder: its socket, and the state that it
/// goes on from. Made before it starts, and again, under the same names, when
/// somebody has removed them while it runs. Belongs to one thread at a time.
class child_files {
public:
  /// @param user Gets the files; absent: they are ours.
  child_files(const runtime_folder& folder, std::uint64_t number,
              const std::optional<identity>& user);

  child_files(const child_files&) = delete;
  child_files& operator=(const child_files&) = delete;

  /// Removes the state file.
  ~child_files();

  /// Empty with errno set on failure.
  socket_file make_socket() const;

  /// False with errno set on failure.
  bool make_state(std::string_view bytes);

  /// See socket_file::renewal.
  socket_file renew(bool has_socket);

  const std::string& socket_path() const noexcept {
    return socket_path_;
  }

  const std::string& state_path() const noexcept {
    return state_path_;
  }

private:
  bool has_state() const noexcept;
  bool hand_over(const std::string& path) const;
  void look_used_now();

  const runtime_folder& folder_;
  std::optional<identity> user_;
  std::string home_;
  std::string socket_path_;
  std::string state_path_;
  /// Has the bytes also when the name is gone.
  descriptor state_;
  std::size_t state_limit_ = 0;
  std::chrono::steady_clock::time_point next_touch_;
};

} // namespace leasehold::process
