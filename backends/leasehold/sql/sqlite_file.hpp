// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

namespace leasehold::internal {

std::string directory_of(const std::string& path);

/// Follows the symbolic links at the end of `path`, also to a missing file.
std::string target_of_links(std::string path);

/// Checks the path, and creates a missing file if `create` is set. Call this
/// before SQLite opens the file, because SQLite would create it readable for
/// everyone. `display` is the URL for messages.
/// @throws session_error
void prepare_sqlite_file(const std::string& path, bool create,
                         const std::string& display);

} // namespace leasehold::internal
