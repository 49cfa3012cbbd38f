// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/sql/schema.hpp"

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold::internal {

/// Renders the SQL templates of one database for one table. Their syntax is in
/// backends/sql/README.md.
///
/// A `call` is the name of a statement, followed by flags: "acquire many".
class sql_text {
public:
  /// Defines the template variables for the names of `table`, and for the
  /// constants that all stores share.
  sql_text(dialect kind, const table_name& table);

  /// Defines a template variable. An empty value is false for `{{if name}}`.
  void set(const std::string& name, std::string_view value);

  void set_flag(const std::string& name, bool is_on) {
    set(name, is_on ? "true" : "");
  }

  /// Renders one statement, with `values` as additional variables. Throws
  /// `std::logic_error` for a name that is not defined.
  std::string render(std::string_view call, substitutions values = {}) const;

  /// Renders a template that has several statements, and splits it at its blank
  /// lines.
  std::vector<std::string> render_all(std::string_view call) const;

private:
  using definitions = std::map<std::string, std::string, std::less<>>;

  static definitions parse(std::string_view templates);

  std::string expand(std::string_view name, const std::string& flags,
                     substitutions values) const;

  const definitions* templates_;
  definitions values_;
};

} // namespace leasehold::internal
