// SPDX-License-Identifier: Apache-2.0
//
// A named lock in steps, for the C interface. Not installed; includes no CAF.
#pragma once

#include "leasehold/blocking/open_job.hpp"

#include <memory>

namespace leasehold::blocking {

struct open_lock_options {
  duration ttl;
  bool wait = true;
  /// Zero means the default, as in `run_options`.
  duration poll{0};
  duration timeout{0};
  std::stop_token stop;
  bool is_shared = false;
  /// As in acquire_request.
  bool is_nested = false;
};

/// Asks for a lock with the rules of `named_lock`, and returns at once. The job
/// needs no thread. It has no checkpoint, and its release ignores the outcome.
/// Throws `error` for invalid options.
std::unique_ptr<open_job> open_lock(std::shared_ptr<host> owner,
                                    const std::string& name,
                                    const open_lock_options& options);

/// Triggers `stop` after `delay`, on a thread of `owner`.
void stop_after(host& owner, duration delay, std::stop_source stop);

} // namespace leasehold::blocking
