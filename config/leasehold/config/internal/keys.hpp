// SPDX-License-Identifier: Apache-2.0
//
// The tree of keys that the option declarations form. A group is the path of
// a map in the file: "" for the top level, "store", "pools[].run".
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace leasehold::config::internal {

/// Joins a group and a key: "store" and "url" give "store.url".
std::string path_of(std::string_view group, std::string_view key);

/// Returns the last key of a path: "defaults.ttl" gives "ttl".
std::string_view last_key(std::string_view path);

/// Normalizes a key for comparison by ignoring case and separators: "max_held",
/// "maxHeld" and "max-held" give the same result.
std::string folded(std::string_view key);

/// Whether any option or group has this name.
bool is_key(std::string_view word);

/// The keys of a group, sorted.
const std::vector<std::string>& keys_in(const std::string& group);

/// The key of `group` that equals `typed` after `folded`; empty if there is
/// none.
std::string declared_key(const std::string& group, std::string_view typed);

/// The key that `typed` is a synonym or misspelling of; empty if there is none.
std::string similar_key(const std::string& group, std::string_view typed);

struct key_advice {
  std::string text;
  /// The path that was probably meant; empty if unknown.
  std::string intended;
};

/// The advice for an unknown key.
key_advice advise_on_key(const std::string& group, const std::string& typed);

/// The parts of a file that the caller needs; see `load_part`.
struct key_filter {
  /// The paths to load; empty to load everything.
  std::vector<std::string_view> paths;

  /// Whether `path` is one of `paths`, is inside one or contains one.
  bool includes(std::string_view path) const;
};

} // namespace leasehold::config::internal
