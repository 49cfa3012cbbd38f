// SPDX-License-Identifier: Apache-2.0
//
// The *identity* of a store: a random name in a reserved record, by which two
// URLs, nodes or servers are known to have the same leases (ADR 107).
#pragma once

#include "leasehold/session/store_call.hpp"

#include <atomic>
#include <cstdint>
#include <string>
#include <string_view>
#include <variant>

namespace leasehold::internal {

inline constexpr std::string_view identity_work_id = "leasehold:identity";

struct found_identity {
  /// The digest of the store's name; 0 if there is none.
  std::uint64_t digest = 0;

  /// Why there is none. It is ok if the search was not allowed to make one.
  backend::failure why = {};

  /// The store has answered, and is known to have no identity.
  bool is_missing = false;
};

std::uint64_t digest_of_identity(std::string_view name) noexcept;

/// Reads the identity of a store, and gives it one if it has none. It makes no
/// calls itself: the caller performs each step, and passes the answer on.
class identity_search {
public:
  using step = std::variant<list_query, operation, found_identity>;

  /// A store without an identity gets `name`, or a random one if that is empty.
  explicit identity_search(bool may_create, std::string name = {});

  static step first();

  step after(const listing& got);

  step after(const outcome& got);

  /// The name of the store, once the search has found it.
  const std::string& name() const noexcept {
    return name_;
  }

private:
  step send(operation op);

  step after_acquire(const outcome& got);

  bool may_create_;
  std::string name_;
  token tok_;
  op_kind sent_ = op_kind::acquire;
};

/// Performs an `identity_search` on this thread.
found_identity find_identity(backend::store& session, bool may_create);

/// The identity of the one store that a process uses through a URL with several
/// servers. It never changes once it is set. Thread-safe.
class identity_pin {
public:
  /// 0 until it is set.
  std::uint64_t get() const noexcept {
    return digest_;
  }

  /// Sets the pin unless it is set. Returns whether it now equals `digest`.
  bool settle_on(std::uint64_t digest) noexcept {
    std::uint64_t known = 0;
    return digest_.compare_exchange_strong(known, digest) || known == digest;
  }

private:
  std::atomic<std::uint64_t> digest_{0};
};

} // namespace leasehold::internal
