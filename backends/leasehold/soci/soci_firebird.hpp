// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <soci/soci.h>

#include <cstdint>
#include <type_traits>

namespace leasehold::internal {

/// Begins transactions of Firebird that fail at a lock. Those that SOCI begins
/// wait for ever, and only an administrator could end them.
class firebird_no_wait {
public:
  firebird_no_wait() = default;

  /// `sql` must outlive this. It ends the transaction that `sql` is in.
  explicit firebird_no_wait(soci::session& sql);

  /// False for another backend, or for a version of it that we do not know.
  bool works() const noexcept {
    return start_ != nullptr;
  }

  /// Call it before SOCI's `begin`, which then goes on in this transaction.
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
