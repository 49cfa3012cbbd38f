// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/duration.hpp"
#include "leasehold/process/checkpoint/checkpoint_protocol.hpp"
#include "leasehold/process/descriptor.hpp"

#include <string>

namespace leasehold::process {

/// The child's side of the checkpoint socket. Blocks; every call opens a
/// connection of its own, takes at most `timeout`, and reports all failures in
/// its result. May be used by several threads.
/// Without a `timeout`, a call waits 30 s, and longer while the runner says
/// that the lease is still held.
class checkpoint_client {
public:
  explicit checkpoint_client(std::string socket_path,
                             std::optional<duration> timeout = {});

  /// Takes the path from LEASEHOLD_SOCKET. Without that variable every call
  /// fails with exit code 64 and says why.
  static checkpoint_client from_environment(std::optional<duration> timeout
                                            = {});

  /// A failure with exit code 69 and error `unknown_outcome` may have stored
  /// the state; put it again. An empty state clears what was stored.
  checkpoint_result put(std::string state,
                        std::optional<run_progress> progress = {}) const;

  /// As `put`, but tries again if the runner is overloaded or gives no answer,
  /// while the timeout and the lease window allow.
  checkpoint_result put_with_retry(const std::string& state,
                                   std::optional<run_progress> progress
                                   = {}) const;

  checkpoint_result get() const;

  checkpoint_result window() const;

  /// Returns `child_spec::store` as the state.
  checkpoint_result store() const;

private:
  checkpoint_result ask(const child_request& request) const;

  std::string socket_path_;
  duration timeout_;
  bool follows_window_;
};

} // namespace leasehold::process
