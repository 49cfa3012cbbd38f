// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/soci/soci_link.hpp"

namespace leasehold::internal {

/// Runs the operations of one call. A record that is locked or damaged fails
/// only the operations on that record.
class soci_batch {
public:
  /// The arguments must outlive this object.
  soci_batch(soci_link& link, const soci_options& options,
             std::span<const operation> ops)
    : link_(link), options_(options), ops_(ops) {
    // nop
  }

  std::vector<outcome> run() &&;

private:
  /// The steps of a batch in the order in which they run; changes come first,
  /// to keep leases alive. An acquire first reads without locks (`look`), and
  /// goes on to `grant` only if it was not refused.
  enum class step : std::uint8_t { change, read, look, grant };

  /// Runs operations that are all on different records.
  void run_part(const indexes& part);

  /// Runs the operations in `some` that belong to this step.
  void run_step(step kind, indexes some);

  void run_chunk(step kind, const indexes& chunk);

  /// Postpones an operation whose record is locked.
  void defer(std::size_t i);

  soci_link& link_;
  const soci_options& options_;
  const std::span<const operation> ops_;
  std::vector<outcome> results_;
  indexes deferred_;
};

} // namespace leasehold::internal
