// SPDX-License-Identifier: Apache-2.0
//
// From a document to the program's structs: defaults, rules between options,
// and whatever else would fail at startup. Reads the files that options name.
#pragma once

#include "leasehold/config/internal/document.hpp"
#include "leasehold/config/internal/keys.hpp"

#include <map>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace leasehold::config::internal {

/// What the checks of one file share.
struct check_context {
  const document& doc;
  /// Where relative paths start.
  const std::string& directory;
  const environment& env;
  const key_filter& wanted;
  diagnostics& report;
  /// For each work ID, the title of its pool or election.
  std::map<std::string, std::string> work_owners = {};
  /// For each output file, the work ID that writes to it.
  std::map<std::string, std::string> output_owners = {};

  /// Resolves a relative path or one that starts with "~/".
  std::string resolve(const std::string& path) const;
};

/// The options in effect in a section: its own, then those under `defaults`.
struct scope {
  check_context& context;
  const section& own;
  /// For messages: `pool "shards"`.
  std::string title = {};

  /// Null unless the option has a valid value.
  const entry* find(std::string_view key) const;

  bool has(std::string_view key) const {
    return find(key) != nullptr;
  }

  template <class T>
  T get(std::string_view key, T fallback) const {
    auto* found = find(key);
    return found == nullptr ? fallback : std::get<T>(found->what);
  }

  /// Whether an error was reported for the option or a group that contains it.
  bool is_invalid(std::string_view key) const;

  bool is_missing(std::string_view key) const {
    return !has(key) && !is_invalid(key);
  }

  /// The position of the option's value, or else of the section.
  position where(std::string_view key) const;

  void error(std::string_view key, const auto&... parts) const {
    context.report.error(where(key), parts...);
  }

  void warning(std::string_view key, const auto&... parts) const {
    context.report.warning(where(key), parts...);
  }

private:
  const entry* find_any(std::string_view key) const;
};

file check(check_context context);

// The steps of `check`, in the check_*.cpp files. They get a struct with
// the values from the file, and complete it.

void check_store(const scope& root, store_options& store);

void check_http(const scope& root, http_options& http);

void check_network(const scope& root, network_options& network);

void check_work(const scope& options, pool& x);

/// An election has one unit of work: its name.
void check_election_work(const scope& options, pool& x);

void check_timing(const scope& options, const store_options& store, pool& x);

/// The default for `store.timeout`: short enough for a second attempt at a
/// renewal in every pool and election.
duration default_store_timeout(check_context& context);

void check_fleet(const scope& options, pool& x);

/// Checks `after`. `pools` are those of the document, in their order.
void check_order(check_context& context, const std::vector<pool>& pools);

void check_run(const scope& options, pool& x);

/// Resolves the program of the command `key` and checks that it can be run in
/// `directory` (empty: ours).
void check_command(const scope& options, std::string_view key,
                   std::vector<std::string>& argv,
                   const std::string& directory);

} // namespace leasehold::config::internal
