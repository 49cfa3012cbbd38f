// SPDX-License-Identifier: Apache-2.0
//
// How a record is spread over keys. README.md has the format.
#pragma once

#include "leasehold/backend/rules.hpp"
#include "leasehold/etcd/messages.hpp"
#include "leasehold/session/table_transfer.hpp"

#include <cstdint>
#include <string>

namespace leasehold::internal::etcd {

struct key_names {
  /// Ends with a slash.
  std::string prefix;

  std::string lease(const std::string& work_id) const {
    return prefix + "lease/" + work_id;
  }

  std::string runs(const std::string& work_id) const {
    return prefix + "runs/" + work_id;
  }

  std::string state(const std::string& work_id) const {
    return prefix + "state/" + work_id;
  }

  std::string timer(std::int64_t id) const {
    return prefix + "timer/" + std::to_string(id);
  }

  std::string token_offset() const {
    return prefix + "token-offset";
  }

  std::string identity() const {
    return prefix + "identity";
  }

  std::string freed() const {
    return prefix + "freed";
  }
};

/// How many records one transaction changes, and so how many tokens a revision
/// has. Of etcd's 128 operations the rest is for nested steps. A part of the
/// format.
inline constexpr std::size_t records_per_transaction = 100;

/// What the key `lease` holds.
struct entry {
  /// Without its state and its past runs.
  backend::record rec;

  /// At most so long after this write may the holder rely on its lease.
  /// Negative if it may not at all.
  std::int64_t lasts_us = -1;

  /// Does not end before that.
  std::int64_t timer = 0;

  /// Of the write; 0 if there is no such key.
  std::int64_t revision = 0;

  /// It has been moved, and earlier versions cannot read it.
  bool is_frozen = false;

  friend bool operator==(const entry&, const entry&) = default;
};

/// The token of the record at `place` in the transaction that made `revision`.
/// Places count from the offset of tokens.
std::int64_t token_at(std::int64_t revision, std::uint64_t place,
                      std::int64_t least) noexcept;

/// The offset with which all tokens after `revision` are above `token`.
inline std::int64_t offset_for(std::int64_t token,
                               std::int64_t revision) noexcept {
  return token - token_at(revision + 1, 0, 0);
}

/// JSON carries tokens exactly up to 2^53.
inline constexpr std::int64_t highest_token_offset = 8'000'000'000'000'000;

/// The key also holds the seal of the store, and may be missing.
/// @throws call_failed
sealable_counter read_token_offset(const key_value& found);

/// With a `place`, the token is still open: readers compute it.
std::string entry_bytes(const entry& x,
                        std::optional<std::uint64_t> place = {});

/// Entries whose token is not open have values above this.
inline constexpr const char* settled_mark = "S";

/// @throws call_failed if the key is not ours.
entry read_entry(const key_value& found);

/// Deletes all keys of a record, unless it has changed.
transaction deletion_of(const key_names& keys, const std::string& work_id,
                        std::int64_t revision);

/// Removes what the key `runs` holds from a record, and returns it.
std::string take_runs(backend::record& from);

void read_runs(std::string_view bytes, backend::record& to);

} // namespace leasehold::internal::etcd
