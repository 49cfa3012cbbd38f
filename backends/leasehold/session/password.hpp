// SPDX-License-Identifier: Apache-2.0
//
// Passwords in files and in the output of commands. Errors are
// std::runtime_error, start with the `origin`, and never quote the text.
#pragma once

#include <cstddef>
#include <functional>
#include <string>

namespace leasehold::internal {

inline constexpr std::size_t max_secret_bytes = std::size_t{1024} * 1024;

/// Returns the password, which is the only line of `text` that is not blank.
/// Spaces and quotes are not removed.
std::string password_in(const std::string& origin, std::string text);

/// Reads a file for a second time. Refuses a pipe, which might block.
std::string read_again(const std::string& origin, const std::string& path);

/// A function that reads the password in a file at each call.
std::function<std::string()> password_reader(std::string origin,
                                             const std::string& path);

} // namespace leasehold::internal
