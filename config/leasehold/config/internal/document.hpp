// SPDX-License-Identifier: Apache-2.0
//
// A configuration file between reading and checking: typed values with their
// positions, and the problems found so far.
#pragma once

#include "leasehold/config/internal/strings.hpp"
#include "leasehold/config/load.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace leasehold::config::internal {

/// The limit for a configuration file and for `store.url-file`.
inline constexpr std::size_t max_file_bytes = std::size_t{4} * 1024 * 1024;

/// A position in the file. Line and column both count from 1.
struct position {
  int line = 1;
  int column = 1;
};

/// Collects problems. The parts of a message are concatenated.
struct diagnostics {
  std::vector<problem>& problems;

  void error(position at, const auto&... parts) {
    problems.push_back({severity::error, at.line, at.column, concat(parts...)});
  }

  void warning(position at, const auto&... parts) {
    problems.push_back(
      {severity::warning, at.line, at.column, concat(parts...)});
  }
};

/// A rejected value. It stays in the document so that the option is not also
/// reported as missing.
struct invalid {
  /// Empty once the error has been reported.
  std::string reason;
};

using variable_list = std::vector<std::pair<std::string, std::string>>;

using value
  = std::variant<invalid, std::string, duration, std::uint64_t, double,
                 std::vector<std::string>, std::vector<int>, variable_list>;

struct entry {
  position where;
  value what;
  /// For a list of strings, the position of each.
  std::vector<position> elements;

  bool is_valid() const {
    return !std::holds_alternative<invalid>(what);
  }
};

/// The top level of the file, one pool or one election.
struct section {
  position where;
  /// The values, keyed by their path within the section, such as "store.url" or
  /// "run.command".
  std::map<std::string, entry, std::less<>> values;
};

/// A configuration file after reading. Every valid value has its option's type
/// and is within its bounds.
struct document {
  section root;
  std::vector<section> pools;
  std::vector<section> elections;
  /// The environment variables that the store's settings refer to.
  std::set<std::string> store_variables;
};

} // namespace leasehold::config::internal
