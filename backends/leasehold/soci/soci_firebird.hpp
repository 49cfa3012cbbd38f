// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <soci/soci.h>

#include <cstdint>
#include <type_traits>

namespace leasehold::internal {

/// Begins Firebird transactions that fail when they meet a lock. The
/// transactions that SOCI begins wait for ever, and only an administrator could
/// end them.
class firebird_no_wait {
public:
  firebird_no_wait() = default;

  /// `sql` must outlive this object. The constructor ends any transaction that
  /// `sql` is in.
  explicit firebird_no_wait(soci::session& sql);

  /// False if the session has another backend than Firebird, or a version of
  /// SOCI whose layout we do not know.
  bool works() const noexcept {
    return start_ != nullptr;
  }

  /// Call this before SOCI's `begin`, which then continues in the transaction
  /// that this has begun.
  void begin() const;

private:
  using handle = std::conditional_t<sizeof(void*) == 8, unsigned, void*>;

  /// The first members of SOCI's firebird_session_backend.
  struct handles {
    handle database;
    handle transaction;
  };

  handles* handles_ = nullptr;
  std::intptr_t (*start_)(std::intptr_t*, handle*, short, ...) = nullptr;
};

} // namespace leasehold::internal
