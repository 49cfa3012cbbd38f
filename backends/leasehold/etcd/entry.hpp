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
  /// The prefix of all keys of the store, which ends with a slash.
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

/// How many records one transaction can change, which is also the number of
/// fencing tokens that each revision of etcd yields. It stays below etcd's
/// limit of 128 operations, to leave room for other steps. Stored tokens depend
/// on this value, so it must never change.
inline constexpr std::size_t records_per_transaction = 100;

/// The value of a record's main key, `key_names::lease`.
struct entry {
  /// The record without its state and its past runs, which have keys of their
  /// own.
  backend::record rec;

  /// The holder may rely on its lease for at most this long after the write.
  /// Negative if it may not rely on it at all.
  std::int64_t lasts_us = -1;

  /// The ID of a lease of etcd that does not end before `lasts_us` has passed.
  std::int64_t timer = 0;

  /// The revision of the last write to the key; 0 if the key does not exist.
  std::int64_t revision = 0;

  /// Whether the record is frozen: it was moved to another store, and
  /// operations on it fail here.
  bool is_frozen = false;

  friend bool operator==(const entry&, const entry&) = default;
};

/// Computes the fencing token of a grant from the `revision` of etcd that its
/// transaction made. `position` is the record's index in that transaction plus
/// the store's token offset. The result is at least `least`.
std::int64_t token_at(std::int64_t revision, std::uint64_t position,
                      std::int64_t least) noexcept;

/// The offset with which all tokens after `revision` are above `token`.
inline std::int64_t offset_for(std::int64_t token,
                               std::int64_t revision) noexcept {
  return token - token_at(revision + 1, 0, 0);
}

/// Keeps tokens below 2^53, up to which JSON carries numbers exactly.
inline constexpr std::int64_t highest_token_offset = 8'000'000'000'000'000;

/// Parses the value of the key `token-offset`: the number that is added to all
/// new tokens, and the seal, a word that stops all grants during an export or
/// import. A missing key means offset 0.
/// @throws call_failed
sealable_counter read_token_offset(const key_value& found);

/// Serializes an entry. A grant's token depends on the revision of this very
/// write, which is not known yet. So a grant passes the `position` for
/// `token_at`, and readers compute the token.
std::string entry_bytes(const entry& x,
                        std::optional<std::uint64_t> position = {});

/// The first word of a serialized entry whose token is stored in it. An entry
/// that a grant wrote begins with the digits of its `position` instead. This
/// tag sorts after all digits, so a comparison in etcd can tell the two apart.
inline constexpr const char* final_token_tag = "S";

/// Parses the value of a record's main key, as `entry_bytes` wrote it.
/// @throws call_failed if the value is not an entry of leasehold.
entry read_entry(const key_value& found);

/// A transaction that deletes all keys of a record, unless the record has
/// changed since `revision`.
transaction deletion_of(const key_names& keys, const std::string& work_id,
                        std::int64_t revision);

/// Removes the history from a record, and returns it as the value for the key
/// `key_names::runs`.
std::string take_runs(backend::record& from);

void read_runs(std::string_view bytes, backend::record& to);

} // namespace leasehold::internal::etcd
