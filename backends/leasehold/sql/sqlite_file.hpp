// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/session/session_error.hpp"

namespace leasehold::internal {

std::string directory_of(const std::string& path);

/// Call it before SQLite opens a file, which would create a missing one for
/// everyone to read. `display` is the URL for messages.
/// @throws session_error
void prepare_sqlite_file(const std::string& path, bool create,
                         const std::string& display);

} // namespace leasehold::internal
