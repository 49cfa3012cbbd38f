// SPDX-License-Identifier: Apache-2.0
//
// What a client asks a node, besides the messages of a BACKEND.
#pragma once

#include "leasehold/backend/fleet_mirror.hpp"
#include "leasehold/error.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace leasehold::internal {

/// Asks which of the fleet's records have changed. The reply is `changes`.
struct changes_request {
  change_query query;
  /// As in a `list_request`.
  std::int64_t not_after = 0;
};

enum class store_question : std::uint8_t {
  schema,
  settings,
  seal,
  space,
  identity
};

std::string to_string(store_question x);

bool from_string(std::string_view name, store_question& x);

bool from_integer(std::uint8_t raw, store_question& x);

/// Asks about the condition of the node's store. The reply is a `store_report`.
struct report_request {
  store_question question = store_question::schema;

  /// identity: the one that the client expects, or 0. If the node has last
  /// found the same, it answers without a call to its store.
  std::uint64_t identity = 0;
};

struct store_report {
  /// Why the node has not looked at its store; `none` if it has.
  ec code = ec::none;
  ec also = ec::none;
  std::string detail;

  /// schema, settings: the `backend::failure` that the check has found.
  ec found = ec::none;
  ec found_also = ec::none;
  std::string found_detail;

  /// seal: empty unless the store is sealed, and grants no leases.
  std::string seal;

  /// space: the fields of a `store_space`.
  std::uint64_t used_bytes = 0;
  std::uint64_t quota_bytes = 0;
  std::string space_warning;

  /// identity: its digest; 0 if the store has none and takes none.
  std::uint64_t identity = 0;
};

} // namespace leasehold::internal
