// SPDX-License-Identifier: Apache-2.0
//
// Tells a waiter that it waits for an ancestor of its own process, which
// usually keeps its lease until the waiter has ended.
#pragma once

#include "leasehold/lease_options.hpp"
#include "leasehold/support/process_facts.hpp"

#include <optional>
#include <set>
#include <vector>

namespace leasehold::internal {

/// Passes a warning to `options.on_name_clash`, or else to standard error.
void warn_of_name(const lease_options& options, const std::string& text);

class parent_watch {
public:
  /// `options` must outlive the watch.
  explicit parent_watch(const lease_options& options) : options_(options) {
    // nop
  }

  /// Warns if an ancestor holds the lease, once for each work ID. That shows in
  /// the environment of an ancestor, or in a holder ID of the default form.
  void on_wait(const std::string& work_id, const std::string& holder_id,
               std::int64_t number);

private:
  struct ancestry {
    std::vector<command_lease> leases;
    /// How the default holder IDs of the ancestors begin.
    std::vector<std::string> holders;
  };

  static ancestry read_ancestry();

  const lease_options& options_;
  /// Read at the first wait.
  std::optional<ancestry> ancestors_;
  std::set<std::string> warned_of_;
};

} // namespace leasehold::internal
