// SPDX-License-Identifier: Apache-2.0
//
// What the library says without an observer.
#pragma once

#include "leasehold/support/immovable.hpp"

#include <atomic>
#include <functional>
#include <string>

namespace leasehold::internal {

/// Writes one line to standard error.
void log_line(const std::string& text);

/// If set, log_line offers each line to this function first, which returns
/// whether it has taken the line.
extern std::atomic<bool (*)(const std::string&)> log_taker;

/// Logs that the fencing tokens jump.
/// `is_for_new_server` says that Redis has only restarted or failed over.
void log_token_jump(bool is_for_new_server = false);

/// How many jumps this process has logged.
extern std::atomic<unsigned> logged_token_jumps;

/// While it exists, its function logs the jumps in place of `log_line`.
class token_jump_log : immovable {
public:
  explicit token_jump_log(std::function<void(const std::string&)> write);
  ~token_jump_log();
};

} // namespace leasehold::internal
