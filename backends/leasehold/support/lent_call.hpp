// SPDX-License-Identifier: Apache-2.0
//
// A store call on a thread that is only lent, and must soon be given back.
#pragma once

#include "leasehold/support/immovable.hpp"
#include "leasehold/support/socket.hpp"

namespace leasehold::internal {

/// A store whose `execute` may obey a `lent_call`.
class lendable_store {
public:
  virtual ~lendable_store() = default;

  virtual bool is_lendable() const noexcept {
    return true;
  }
};

/// While this object exists, `execute` on this thread sends at most one request
/// to the server, and waits for nothing but its reply. Where it would need
/// more, or the reply is late, it *leaves* the call: it keeps its connection,
/// and returns outcomes that mean nothing.
///
/// The next call of the store must then be the same `execute`, on another
/// thread. That takes the late reply instead of sending the request again. It
/// does repeat a request that was answered, so only an acquire with a request
/// ID may have an effect and still need a second request.
class lent_call : immovable {
public:
  explicit lent_call(std::chrono::nanoseconds limit) noexcept;

  ~lent_call();

  /// Null unless this thread is in a lent call.
  static lent_call* current() noexcept;

  /// Call it before a step that may take long. If it returns true, the call is
  /// left, and must fail as if its connection were lost.
  static bool leave() noexcept;

  /// As `leave`, before a request. The first request may be sent.
  static bool leave_unless_first() noexcept;

  static bool was_left() noexcept;

  const socket_deadline reply_by;

private:
  bool has_sent_ = false;
  bool is_left_ = false;
};

} // namespace leasehold::internal
