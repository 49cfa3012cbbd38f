// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/session/login.hpp"
#include "leasehold/session/store_call.hpp"

#include <functional>
#include <string>
#include <vector>

namespace leasehold::internal {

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
};

} // namespace leasehold::internal
