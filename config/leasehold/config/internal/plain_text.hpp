// SPDX-License-Identifier: Apache-2.0
//
// Reads lists of work IDs from files and commands.
#pragma once

#include "leasehold/input/text_file.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace leasehold::config::internal {

using leasehold::internal::bad_text;
using leasehold::internal::is_directory;
using leasehold::internal::line_reader;
using leasehold::internal::read_text;
using leasehold::internal::trimmed;

/// The most units that a range or a list may have. More than that are taken for
/// a mistake.
inline constexpr std::uint64_t max_units = 1'000'000;

struct unit_line {
  std::size_t number = 0;
  std::string work_id;
  /// The original line if whitespace was trimmed from it, otherwise empty.
  std::string untrimmed;
};

/// The units in a work file or in the output of `work.command`. A work ID may
/// be quoted as in CSV.
/// @throws bad_text
std::vector<unit_line> units_in(std::string text);

} // namespace leasehold::config::internal
