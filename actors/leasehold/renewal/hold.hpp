// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/messages.hpp"

#include <atomic>
#include <memory>
#include <mutex>
#include <vector>

namespace leasehold::internal {

/// One flag for each worker under a lease. A flag is set while its worker runs
/// a handler.
struct busy_flags {
  std::mutex mtx;
  std::vector<std::shared_ptr<std::atomic<bool>>> all;
};

/// The last checkpoint under a lease. If the SLOT sets `is_watched`, the LEASE
/// keeps `state` and `at` up to date for the last one that was confirmed.
struct last_checkpoint {
  /// Why it was not stored; `none` if it was.
  std::atomic<ec> failure{ec::none};
  std::atomic<bool> is_watched{false};
  /// A digest of the checkpoint's state. The LEASE writes it before `at`.
  std::atomic<std::uint32_t> state{0};
  std::atomic<caf::actor_clock::time_point> at{};
};

/// Implements hold_actor. A HOLD lives while one lease is kept, and has no
/// timer of its own. Its LEASE or RENEWAL ends it by an exit message, and its
/// monitors then get a down message with the reason of that exit message.
class hold : public passive_actor<get_token, token>,
             public shares<busy_flags>,
             public shares<last_checkpoint> {
public:
  hold(caf::actor_config& cfg, token tok);

  const char* name() const override;

  /// Returns a new flag, which a worker under this lease sets while it runs a
  /// handler.
  static std::shared_ptr<std::atomic<bool>>
  new_busy_flag(const hold_actor& whom);

  /// Whether any worker under this lease is running a handler.
  static bool is_busy(const hold_actor& whom);

protected:
  token answer() const override;

private:
  token tok_;
};

inline void note_checkpoint(const hold_actor& whom, ec failure) {
  if (auto* last = whom ? shared_by<last_checkpoint>(whom) : nullptr)
    last->failure = failure;
}

/// The HOLD of a process's stake in a lock. It shares the token of the stake's
/// beacon, which RENEWAL renews together with the lock's own token.
class stake_hold : public hold, public shares<const token> {
public:
  stake_hold(caf::actor_config& cfg, token lock, token beacon)
    : hold(cfg, std::move(lock)), shares<const token>{std::move(beacon)} {
    // nop
  }
};

} // namespace leasehold::internal
