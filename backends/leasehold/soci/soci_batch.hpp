// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/soci/soci_link.hpp"

namespace leasehold::internal {

/// Runs the operations of one call, so that a record that is locked or damaged
/// costs only its own.
class soci_batch {
public:
  /// The arguments must outlive this.
  soci_batch(soci_link& link, const soci_options& options,
             std::span<const operation> ops)
    : link_(link), options_(options), ops_(ops) {
    // nop
  }

  std::vector<outcome> run() &&;

private:
  /// In the order in which they run, so that leases are kept first. An acquire
  /// that is refused only looks.
  enum class step : std::uint8_t { change, read, look, grant };

  /// Operations on distinct records.
  void run_part(const indexes& part);

  /// Runs those of `some` that belong to the step.
  void run_step(step kind, indexes some);

  void run_chunk(step kind, const indexes& chunk);

  /// Puts an operation off whose record is locked.
  void defer(std::size_t i);

  soci_link& link_;
  const soci_options& options_;
  const std::span<const operation> ops_;
  std::vector<outcome> results_;
  indexes deferred_;
};

} // namespace leasehold::internal
