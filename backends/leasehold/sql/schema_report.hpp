// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/session/store_call.hpp"
#include "leasehold/sql/schema.hpp"

#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold::internal {

struct expected_column {
  std::string_view name;
  std::string_view type;
};

struct found_column {
  std::string type;

  /// A further problem, such as "is not the key"; usually empty.
  std::string_view flaw = {};
};

/// The columns of a table by name. Empty if the table does not exist.
using found_columns = std::map<std::string, found_column, std::less<>>;

/// Collects the differences between a database and the schema. Each SQL store
/// reads its own catalog; comparison, error codes and advice are here.
class schema_report {
public:
  /// `options` must outlive the report.
  explicit schema_report(const table_options& options) : options_(options) {
    // nop
  }

  void compare(const std::string& table,
               std::span<const expected_column> expected,
               const found_columns& found);

  /// Notes which columns of later format versions the lease table lacks. The
  /// result then has `schema_outdated` in `failure::also`. That is an error,
  /// unless the table `is_shared` with worklease.
  void compare_details(dialect kind, const found_columns& found,
                       bool is_shared = false);

  /// Name and type of each column to add. None for a table that is shared with
  /// another program.
  const std::vector<std::string>& additions() const noexcept {
    return additions_;
  }

  /// The error when the `additions` could not be made.
  backend::failure not_upgraded(const backend::failure& why) const;

  /// Adds a problem. `heals` says that the store works anyway, and repairs the
  /// problem by itself.
  void add_difference(std::string line, bool heals = false);

  /// Adds a missing privilege, which applying the schema would not grant.
  void add_denial(std::string line);

  /// Adds that the token counter is behind the token `highest`. `counter` is
  /// "sequence NAME" or "table NAME". The next grant of this process advances
  /// it.
  void add_counter_behind(const std::string& counter, std::string_view highest);

  /// Adds that a record has a token of `implausible_token` or more.
  void add_implausible_token(std::string_view number);

  /// Notes that the check itself failed. The first such failure is the whole
  /// result.
  void abort(backend::failure why);

  bool is_clean() const noexcept {
    return lines_.empty() && aborted_.ok();
  }

  /// One line per problem, and the advice to apply the schema if that may help.
  backend::failure result() const;

  /// As `result`, and logs the jump that a counter which is behind will make.
  backend::failure result_before_apply() const;

  /// As `result`, for a check just after the schema was applied. It advises
  /// altering the table or choosing another, instead of applying the schema.
  backend::failure result_after_apply() const;

private:
  backend::failure summary() const;

  const table_options& options_;
  std::vector<std::string> lines_;
  backend::failure aborted_;
  backend::failure outdated_;
  std::vector<std::string> additions_;
  bool differs_ = false;
  bool heals_ = true;
};

} // namespace leasehold::internal
