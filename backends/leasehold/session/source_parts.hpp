// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/session/login.hpp"
#include "leasehold/session/store_call.hpp"
#include "leasehold/session/store_identity.hpp"
#include "leasehold/session/table_transfer.hpp"

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace leasehold::internal {

/// How full a store with a quota is. Both numbers are 0 if that is unknown.
struct store_space {
  std::uint64_t used_bytes = 0;
  std::uint64_t quota_bytes = 0;
  /// Empty while enough space is left.
  std::string warning = {};
};

using session_taker = std::function<void(backend::store_ptr)>;

/// The contents of a `store_source`, which a driver makes from a URL.
struct source_parts {
  /// The URL for messages, without secrets.
  std::string display;
  std::string table;
  std::function<backend::store_ptr()> open;
  std::function<backend::failure()> check_schema = {};
  std::function<backend::failure()> apply_schema = {};
  std::vector<std::string> statements = {};
  std::shared_ptr<login_source> login = {};
  std::function<backend::failure()> inspect = {};
  /// A cheaper check. If set, a process uses it at its start instead of
  /// `check_schema`. On success it gives its session to the taker, if any.
  std::function<backend::failure(const session_taker&)> check_briefly = {};
  /// Opens a session for export and import. Null for a URL with layout=locks,
  /// for the memory store, and for a store that is reached through a node
  /// (another leasehold process).
  std::function<std::unique_ptr<table_transfer>()> open_transfer = {};
  /// Reads how full the store is. It blocks, but returns once the given
  /// descriptor is readable. Null for a store without a quota.
  std::function<store_space(int)> read_space = {};
  /// Reads the store's seal, the word that stops all grants during an export or
  /// import. Set only if the store is reached through a node; other stores read
  /// the seal with `open_transfer`.
  std::function<std::string()> read_seal = {};
  /// Asks a node for the identity of its store. Null for other stores.
  std::function<found_identity()> read_identity = {};
  /// Null unless the URL may lead to several servers that are compared.
  std::shared_ptr<identity_pin> pin = {};
  /// Keeps a session for the next `open`. Only `passing_login_on` sets it.
  session_taker pass_on = {};
  /// Whether the URL has layout=locks. `store_source::parse` sets it.
  bool has_lock_layout = false;

  /// The store's seal, a word that stops all grants during an export or import
  /// (see `table_transfer`); empty if it has none. Blocks.
  /// @throws session_error
  std::string seal() const {
    return read_seal       ? read_seal()
           : open_transfer ? open_transfer()->seal()
                           : "";
  }

  /// Blocks. A node gives its store an identity even without `may_create`.
  found_identity identity(bool may_create) const {
    return read_identity ? read_identity() : find_identity(*open(), may_create);
  }
};

/// False for `layout=locks`.
inline bool has_fencing_tokens(const backend::store_source& source) {
  return !source.parts().has_lock_layout;
}

} // namespace leasehold::internal
