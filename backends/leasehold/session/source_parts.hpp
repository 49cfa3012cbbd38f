// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/session/login.hpp"
#include "leasehold/session/login_watch.hpp"
#include "leasehold/session/store_call.hpp"
#include "leasehold/session/table_transfer.hpp"

#include <functional>
#include <memory>
#include <mutex>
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
  /// A cheaper check. If set, a process uses it at its start instead of
  /// `check_schema`.
  std::function<failure()> check_briefly = {};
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

  /// The store's seal, a word that stops all grants during an export or import
  /// (see `table_transfer`); empty if it has none. Blocks.
  /// @throws session_error
  std::string seal() const {
    return read_seal       ? read_seal()
           : open_transfer ? open_transfer()->seal()
                           : "";
  }
};

/// Returns a function that calls `check` with a connection from `make`. It
/// keeps that connection after a timeout, so that a slow login serves the next
/// call.
template <class Make, class Check>
std::function<failure()> check_with_kept_login(Make make, Check check) {
  struct shelf {
    std::mutex mtx;
    std::invoke_result_t<Make> kept;

    auto exchange(std::invoke_result_t<Make> x) {
      std::lock_guard guard{mtx};
      return std::exchange(kept, std::move(x));
    }
  };

  return [make, check, last = std::make_shared<shelf>()] {
    auto own = last->exchange(nullptr);
    if (!own)
      own = make();
    failure result = check(*own);
    if (result.detail.find(login_too_late) != std::string::npos)
      last->exchange(std::move(own));
    return result;
  };
}

} // namespace leasehold::internal
