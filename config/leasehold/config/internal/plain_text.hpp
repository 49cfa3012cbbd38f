// SPDX-License-Identifier: Apache-2.0
//
// Reads lists of work IDs in the forms in which editors, spreadsheets and other
// systems save them.
#pragma once

#include "leasehold/session/text_file.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold::config::internal {

using leasehold::internal::is_directory;
using leasehold::internal::read_text;
using leasehold::internal::to_utf8;
using leasehold::internal::trimmed;

/// The most units that a range or a list may have. More than that are taken for
/// a mistake.
inline constexpr std::uint64_t max_units = 1'000'000;

/// Enough for `max_units` work IDs of ordinary length.
inline constexpr std::size_t max_work_file_bytes
  = std::size_t{64} * 1024 * 1024;

struct unit_line {
  std::size_t number = 0;
  std::string work_id;
  /// The original line if whitespace was trimmed from it, otherwise empty.
  std::string untrimmed;
};

/// The units in a work file or in the output of `work.command`; nothing if
/// there are more than `max_units`. A work ID may be quoted as in CSV. Lines
/// that differ only in surrounding whitespace count once.
std::optional<std::vector<unit_line>> units_in(const std::string& text);

} // namespace leasehold::config::internal
