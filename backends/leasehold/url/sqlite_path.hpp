// SPDX-License-Identifier: Apache-2.0
//
// The paths of sqlite: URLs, still percent-encoded. A typo in a path would
// create a second file, and with it a second holder of every lease, so likely
// typos are refused.
#pragma once

#include "leasehold/url/url_reader.hpp"

namespace leasehold::internal {

/// What is wrong with the start of the text between "sqlite:" and any "?";
/// empty if nothing is.
std::string sqlite_start_problem(std::string_view path);

/// Replaces the ~ of a leading `~/` or `///~/`.
std::string with_home_folder(std::string_view path);

/// Why no new file should get the name at the end of `path`; empty if it may.
std::string_view sqlite_name_problem(std::string_view path);

/// Takes `single-mount`, and returns whether it is on. If not, refuses a file
/// on a shared file system. `path` is empty if the file is not known yet.
bool take_single_mount(url_reader& in, const std::string& path);

} // namespace leasehold::internal
