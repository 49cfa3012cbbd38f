// SPDX-License-Identifier: Apache-2.0
//
// The paths of sqlite: URLs, still percent-encoded. A typo in a path would
// create a second file, and with it a second holder of every lease, so likely
// typos are refused.
#pragma once

#include "leasehold/url/url_reader.hpp"

namespace leasehold::internal {

/// Checks the start of the text between "sqlite:" and any "?".
fallible<> check_sqlite_start(std::string_view path);

/// Replaces the ~ of a leading `~/` or `///~/`.
std::string with_home_folder(std::string_view path);

/// Checks that a new file may get the name at the end of `path`.
fallible<> check_sqlite_name(std::string_view path);

/// Takes `single-mount`, and returns whether it is on. If not, refuses a file
/// on a shared file system. `path` is empty if the file is not known yet.
bool take_single_mount(url_reader& in, const std::string& path);

} // namespace leasehold::internal
