// SPDX-License-Identifier: Apache-2.0
//
// Makes repeated listings of the records of pool members and operators'
// requests cheap, by reading only what has changed.
#pragma once

#include "leasehold/backend/store.hpp"

#include <map>

namespace leasehold::internal {

struct change_query {
  /// The records to list: `reserved_prefix` for members and operators'
  /// requests, or `wish_prefix` for the requests alone.
  std::string prefix;
  std::int64_t since_us = 0;
  /// The `changes::digest` of the previous answer; negative if there is none.
  std::int64_t digest = -1;
};

/// What a server says about all rows with a prefix, at one instant.
struct changes {
  /// The rows that were updated at or after `since_us`, in any order. Their
  /// states are left out if the digest equals that of the query. Any error but
  /// an outage means that the server cannot list changes.
  backend::listing recent;
  /// A checksum with which a client can verify its copy. Each row adds
  /// `updated_us` and `expires_us`, both modulo `digest::modulus`, and
  /// `state_bytes` plus 1.
  std::int64_t sum = 0;
  /// A hash of the tokens and states of all rows. The server chooses the
  /// function; the value must not be negative.
  std::int64_t digest = 0;
};

/// Computes the answer to `query` from the complete list, for a server that has
/// that list at hand.
changes changes_in(backend::listing whole, const change_query& query);

/// A session's copy of the records of pool members and operators' requests.
/// Each listing asks the server only for changes. It reads all rows again if
/// the updated copy does not match the server's checksums.
class fleet_mirror {
public:
  /// Lists the fleet's records with the help of the copy. Any other query goes
  /// to `read_whole`.
  backend::listing
  list(const backend::list_query& query,
       const std::function<backend::listing()>& read_whole,
       const std::function<changes(const change_query&)>& read_changes);

private:
  struct copy {
    /// Merges the changes into `whole`. Returns whether that then matches the
    /// server's checksums.
    bool apply(changes got);

    backend::listing whole;
    std::int64_t digest = -1;
  };

  std::map<std::string, copy> by_prefix_;
  /// How many more lists to read in full, because the server could not list
  /// changes.
  int plain_lists_ = 0;
};

} // namespace leasehold::internal
