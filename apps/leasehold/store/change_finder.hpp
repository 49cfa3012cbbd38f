// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/digests.hpp"
#include "leasehold/store/packed_rows.hpp"

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace leasehold::app {

/// Finds the records of a store that have changed since the last call. It
/// remembers the records in compressed blocks, and reads a block again only if
/// the store's digest of it differs, or the store computes no digests.
class change_finder {
public:
  /// `before` is null for a new record, `after` for a deleted one. Also called
  /// for records that were read again and are the same.
  using on_record
    = std::function<void(const seen_row* before, const seen_row* after)>;

  change_finder(backend::store& from, std::string prefix, on_record report);

  /// Reads the store and reports its changes. Returns the first failure, or
  /// else a listing without rows. After a failure, the next call reports what
  /// was missed, and reports nothing twice.
  backend::listing find_changes();

  /// The store's time at the last read.
  std::int64_t now_us() const noexcept {
    return now_us_;
  }

private:
  struct block {
    std::string rows;
    internal::digest digest;
  };

  /// The work IDs above `after`, up to and including `last` if there is one.
  struct id_range {
    std::string after;
    std::optional<std::string> last;
    std::int64_t known_rows = 0;
  };

  std::vector<id_range> suspect_ranges();

  backend::listing read_range(const id_range& range);

  /// Replaces what is known of `range` by `rows`.
  void replace(const id_range& range, std::vector<backend::row> rows);

  backend::store& from_;
  /// Null if the store cannot compute digests.
  internal::digest_source* digests_;
  const std::string prefix_;
  const on_record report_;
  /// The remembered records, keyed by the last work ID of each block.
  std::map<std::string, block> blocks_;
  std::int64_t now_us_ = 0;
};

} // namespace leasehold::app
