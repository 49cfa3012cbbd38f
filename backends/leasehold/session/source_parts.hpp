// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/session/login.hpp"
#include "leasehold/session/store_call.hpp"
#include "leasehold/session/table_transfer.hpp"

#include <functional>
#include <string>
#include <vector>

namespace leasehold::internal {

/// How full a store with a quota is. All is 0 if that is unknown.
struct store_space {
  std::uint64_t used_bytes = 0;
  std::uint64_t quota_bytes = 0;
  /// Empty while there is enough left.
  std::string warning = {};
};

/// The contents of a `store_source`, which a driver makes from a URL.
struct source_parts {
  /// The URL for messages, without secrets.
  std::string display;
  std::string table;
  std::function<backend::store_ptr()> open;
  std::function<failure()> check_schema;
  std::function<failure()> apply_schema;
  std::vector<std::string> statements = {};
  std::shared_ptr<login_source> login = {};
  std::function<failure()> inspect = {};
  /// If set, the start of a process uses it in place of `check_schema`.
  std::function<failure()> check_briefly = {};
  /// Null for plain locks, nodes and memory.
  std::function<std::unique_ptr<table_transfer>()> open_transfer = {};
  /// Blocks, but not once the given descriptor is readable. Null without a
  /// quota.
  std::function<store_space(int)> read_space = {};
  /// For a node, which has no `open_transfer`.
  std::function<std::string()> read_seal = {};

  /// Blocks. Empty for a store without a seal. @throws session_error
  std::string seal() const {
    return read_seal       ? read_seal()
           : open_transfer ? open_transfer()->seal()
                           : "";
  }
};

} // namespace leasehold::internal
