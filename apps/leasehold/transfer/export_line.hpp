// SPDX-License-Identifier: Apache-2.0
//
// One line of an export: see docs/reference/export.md.
#pragma once

#include "leasehold/input/invalid_input.hpp"
#include "leasehold/session/table_transfer.hpp"

#include <variant>

namespace leasehold::app {

struct export_head {
  std::int64_t version = 2;
  /// Whether `export --move` made the export. That blocks all grants in the old
  /// store, so it has issued no token after the export.
  bool is_move = false;
};

struct exported_record : internal::named_record {
  bool is_held = false;
};

struct export_end {
  std::int64_t records = 0;
  std::int64_t last_token = 0;
};

using export_line = std::variant<export_head, exported_record, export_end>;

/// Appends one line to `to`, with a newline.
/// @throws internal::invalid_input if an import would refuse the line.
void write_export_line(std::string& to, export_line what);

/// @throws internal::invalid_input
export_line read_export_line(std::string_view text);

} // namespace leasehold::app
