// SPDX-License-Identifier: Apache-2.0
//
// Keeps SQLite off file systems that several machines or mounts may share. Each
// of those has its own locks and its own view of the write-ahead log, so a
// lease could have two holders.
#pragma once

#include "leasehold/failure.hpp"

#include <string>

namespace leasehold::internal {

/// The parameter of a URL, `on` or `off`, which says that all processes reach
/// the file through one mount.
inline constexpr const char* single_mount_key = "single-mount";

/// Checks that the file at `path`, which need not exist, may be opened without
/// that parameter. A failure continues a sentence about the file.
fallible<> check_mount(const std::string& path);

/// @throws session_error if that check fails.
void refuse_shared_mount(const std::string& path);

} // namespace leasehold::internal
