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
/// a link leads nowhere that the user could not go. What the user may not open
/// is opened by us in two cases, in which there is nothing to be gained by it:
/// if nobody but root can change where the path leads, and for a file that is
/// there in a folder of the user, who could replace it anyway.
descriptor open_to_append(const std::string& path,
                          const std::optional<identity>& user);

} // namespace leasehold::process
