// SPDX-License-Identifier: Apache-2.0
//
// For those who use a file of another machine, or of somebody else: what they
// do not need may be wrong here.
#pragma once

#include "leasehold/config/load.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace leasehold::config {

/// Reads and checks the version of a file and what `keys` name, which are paths
/// of options or of what they are in: "http", "store.url". All else has its
/// default. Does not throw.
load_result load_part(const std::string& path, const environment& env,
                      std::vector<std::string_view> keys);

/// The same for `store`. With `has_url` the caller knows the URL: then that of
/// the file is absent if it is no good, and no problem.
load_result load_store(const std::string& path, const environment& env,
                       bool has_url);

/// As `read_units`, for a list that is in no file.
unit_list parse_units(const std::string& text);

/// A warning if the first work ID of a list looks like the header of a table;
/// otherwise empty.
std::string header_warning(std::string_view first);

/// The longest list that `read_units` accepts.
std::size_t max_unit_list_bytes();

} // namespace leasehold::config
