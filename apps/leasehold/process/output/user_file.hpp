// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/process/descriptor.hpp"
#include "leasehold/process/identity.hpp"

#include <optional>
#include <string>

namespace leasehold::process {

/// Opens a file that a child shall append to, and makes it, with permissions
/// 0640, if it is not there. Empty with errno set on failure.
///
/// For a child that runs as another user it is opened with that user's rights:
/// a symbolic link cannot extend them. If the user lacks the permission, it is
/// opened with our rights in two safe cases: only root can change where the
/// path leads, or the file exists in a folder of the user, who could replace it
/// anyway.
descriptor open_to_append(const std::string& path,
                          const std::optional<identity>& user);

} // namespace leasehold::process
