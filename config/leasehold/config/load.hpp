// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/config/options.hpp"

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold::config {

enum class severity : std::uint8_t { error, warning };

/// Something wrong with a file. Never holds a secret. Of what came from the
/// environment or from another file only names are shown: of work, of a table,
/// of a scheme or parameter of a URL.
struct problem {
  severity level = severity::error;
  /// From 1; 0 if the problem has no place (a file that cannot be read).
  int line = 0;
  int column = 0;
  std::string text;
};

/// "leasehold.yaml:31:5: error: unknown key ...".
std::string to_string(const problem& x, std::string_view file_name);

/// "2 errors, 1 warning".
std::string summary(const std::vector<problem>& problems);

struct load_result {
  /// Complete only if there is no error among the problems.
  file value;

  /// All of them, in the order of the file.
  std::vector<problem> problems;

  /// Where the values stand that are in the file: "store.url", "defaults.ttl",
  /// "pools[0].ttl".
  std::map<std::string, int> lines;

  bool ok() const noexcept;
};

struct unit_list {
  std::vector<std::string> units = {};
  /// The first thing that is wrong with the list; empty if it can be used.
  std::string problem;
  /// There is not even a comment, as when whoever should have written the list
  /// has failed.
  bool is_blank = false;
};

/// Looks up an environment variable.
using environment
  = std::function<std::optional<std::string>(const std::string&)>;

/// How the problem begins that a file names no store.
inline constexpr std::string_view no_store_url = "store.url is missing";

/// The same for a file without any work.
inline constexpr std::string_view nothing_to_do
  = "pools and elections are missing or empty";

/// Reads and checks a file, and the files it names. Does not throw.
load_result load_file(const std::string& path, const environment& env);

/// As load_file for text; `folder` is what relative paths start from.
load_result load_text(std::string_view text, const std::string& folder,
                      const environment& env);

/// For those who use a file of another machine, or of somebody else: what they
/// do not need may be wrong here.
///
/// Reads and checks the version of a file and what `keys` name, which are paths
/// of options or of what they are in: "http", "store.url". All else has its
/// default. Does not throw.
load_result load_part(const std::string& path, const environment& env,
                      std::vector<std::string_view> keys);

/// The same for `store`. With `has_url` the caller knows the URL: then that of
/// the file is absent if it is no good, and no problem.
load_result load_store(const std::string& path, const environment& env,
                       bool has_url);

/// The units of work in a text, one a line; empty lines, and those that start
/// with #, are none, nor are blanks around a name part of it. Does not throw.
unit_list parse_units(const std::string& text);

/// A warning if the first work ID of a list looks like the header of a table;
/// otherwise empty.
std::string header_warning(std::string_view first);

/// The longest list of work: enough for a million IDs of ordinary length.
inline constexpr std::size_t max_unit_list_bytes = std::size_t{64} << 20;

} // namespace leasehold::config
