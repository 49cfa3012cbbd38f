// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/messages.hpp"

#include <atomic>
#include <memory>
#include <mutex>
#include <vector>

namespace leasehold::internal {

/// One flag for each worker under a lease, set while it runs a handler.
struct busy_flags {
  std::mutex mtx;
  std::vector<std::shared_ptr<std::atomic<bool>>> all;
};

/// The last checkpoint that the store has confirmed under a lease. The LEASE
/// keeps it up to date while it `is_watched`.
struct progress_mark {
  std::atomic<bool> is_watched{false};
  /// A digest, written before `at`.
  std::atomic<std::uint32_t> state{0};
  std::atomic<caf::actor_clock::time_point> at{};
};

/// See hold_actor. Has no timer and sends nothing: its LEASE or RENEWAL ends it
/// by an exit message, whose reason becomes its own.
class hold : public passive_actor<get_token, token>,
             public shares<busy_flags>,
             public shares<progress_mark> {
public:
  hold(caf::actor_config& cfg, token tok);

  const char* name() const override;

  /// Whether anything besides its LEASE monitors it or is attached to it.
  /// True for an actor of another class, whose monitors are unknown.
  static bool is_watched(const hold_actor& whom);

  /// For a worker under this lease, to set while it runs a handler.
  static std::shared_ptr<std::atomic<bool>>
  new_busy_flag(const hold_actor& whom);

  /// Whether any of those flags is set.
  static bool is_busy(const hold_actor& whom);

protected:
  token answer() const override;

private:
  token tok_;
};

} // namespace leasehold::internal
