// SPDX-License-Identifier: Apache-2.0
//
// Repeats a list of the fleet's records by reading only what has changed.
#pragma once

#include "leasehold/backend/store.hpp"

#include <map>

namespace leasehold::internal {

struct change_query {
  /// `reserved_prefix` or `wish_prefix`.
  std::string prefix;
  std::int64_t since_us = 0;
  /// The last `changes::digest`; negative if there is none.
  std::int64_t digest = -1;
};

/// What a server says about all rows with a prefix, at one instant.
struct changes {
  /// Those updated at or after `since_us`, in any order. They have their states
  /// unless the digest is that of the query. Any error but an outage means that
  /// the server cannot tell.
  backend::listing recent;
  /// Of `updated_us` and `expires_us`, each modulo `digest::modulus`, and
  /// `state_bytes`, plus 1 for each row. A client can compute it too.
  std::int64_t sum = 0;
  /// Any hash of the tokens and states that is not negative.
  std::int64_t digest = 0;
};

/// For a server that has the whole list.
changes changes_in(backend::listing whole, const change_query& query);

/// A session's copy of the fleet's records. Each list asks the server, and
/// reads all rows again unless the copy then agrees with its sums.
class fleet_mirror {
public:
  /// Passes all other queries to `read_whole`.
  backend::listing
  list(const backend::list_query& query,
       const std::function<backend::listing()>& read_whole,
       const std::function<changes(const change_query&)>& read_changes);

private:
  struct copy {
    /// Returns whether `whole` is now what the server has.
    bool apply(changes got);

    backend::listing whole;
    std::int64_t digest = -1;
  };

  std::map<std::string, copy> by_prefix_;
  /// How many lists to read whole, because the server cannot tell changes.
  int plain_lists_ = 0;
};

} // namespace leasehold::internal
