// SPDX-License-Identifier: Apache-2.0
//
// What `leasehold checkpoint` does inside a run. These functions report errors
// by calling `fail`. Those that return an int return the command's exit code.
#pragma once

#include "leasehold/process/checkpoint/checkpoint_client.hpp"

#include <cstddef>
#include <optional>
#include <string>

namespace leasehold::app::in_run {

using process::checkpoint_client;
using process::checkpoint_result;

/// The size limit for a state on standard input where no lower limit is known.
/// No pool accepts a larger state.
inline constexpr auto max_input_bytes = std::size_t{512} * 1024 * 1024;

/// Reads the state to store from standard input, and fails if it exceeds
/// `limit`. Such a state is first sent to `runner`, the leasehold process that
/// holds the lease, so that the refusal also appears in its log.
std::string read_input(std::size_t limit, bool may_be_empty,
                       const checkpoint_client* runner = nullptr);

int put(const checkpoint_client& runner, bool may_be_empty,
        const std::string& progress_flag);

std::optional<std::string> ask_state(const checkpoint_client& runner);

checkpoint_result ask_window(const checkpoint_client& runner);

int print_state(const std::optional<std::string>& state);

int print_window(const checkpoint_result& window);

int print_stop_reason(const std::string& reason);

} // namespace leasehold::app::in_run
