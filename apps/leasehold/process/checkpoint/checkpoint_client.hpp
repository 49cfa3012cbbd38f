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
class checkpoint_client {
public:
  explicit checkpoint_client(std::string socket_path,
                             duration timeout = std::chrono::seconds{30});

  /// Takes the path from LEASEHOLD_SOCKET. Without that variable every call
  /// fails with exit code 64 and says why.
  static checkpoint_client from_environment(duration timeout
                                            = std::chrono::seconds{30});

  /// A failure with exit code 69 and error `unknown_outcome` may have stored
  /// the state; put it again. An empty state clears what was stored.
  checkpoint_result put(std::string state,
                        std::optional<run_progress> progress = {}) const;

  /// As `put`, but rides out an outage of the store for as long as the timeout
  /// and the lease window allow.
  checkpoint_result put_with_retry(const std::string& state,
                                   std::optional<run_progress> progress
                                   = {}) const;

  checkpoint_result get() const;

  checkpoint_result window() const;

private:
  checkpoint_result ask(const child_request& request) const;

  std::string socket_path_;
  duration timeout_;
};

} // namespace leasehold::process
