// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/renewal/renewal.hpp"
#include "leasehold/waiting/stake.hpp"

#include <map>
#include <tuple>

namespace leasehold::internal {

/// The part of a LEASE that tracks the readers that it has granted, and serves
/// the calls with their tokens.
///
/// The readers of one lock use one stake and its window. RENEWAL keeps that
/// stake as one lease. Each reader has a HOLD of its own, and a token with the
/// lock's number and this process's holder ID, which no store accepts. Each
/// place has such a reader too, of which no observer hears.
class readers {
public:
  /// Gets the answer to a call.
  using on_end = std::function<void(const caf::error&)>;

  /// All references must outlive this object. `on_free` is called with the name
  /// of a lock that this process has left.
  readers(lease_impl::base* self, record_calls& calls,
          pending_releases& releases, watches& monitors,
          const renewal_impl& renewal, const lease_options& options,
          std::function<void(const std::string&)> on_free);

  /// The stake that further callers with this claim may use; null if there is
  /// none.
  stake_ptr open_stake(const line_claim& claim);

  /// Makes a reader of a stake that was just entered or confirmed.
  grant add(const stake_ptr& own);

  /// Counts the end of a stake without readers as a pending release, for at
  /// most `limit`. Returns the function that ends that count.
  std::function<void()> owe(const stake_ptr& own, const std::string& name,
                            duration limit);

  bool contains(const token& tok) const {
    return !readers_.empty() && readers_.contains(key_of(tok));
  }

  // -- calls with the token of a reader ---------------------------------------

  /// Ends the reader's HOLD. Until it is released, the reader may still be at
  /// work, so this process does not leave the lock before that.
  void stop(const token& tok);

  void release(const token& tok, exit_mode exit, const repeats_ptr& repeats,
               const on_end& then);

  void renew(const token& tok, const on_end& then);

  // -- events of the LEASE ----------------------------------------------------

  /// Passes all stakes to a new RENEWAL.
  void keep_all();

  /// Ends all HOLDs with `reason`. Stakes that are not released then lapse.
  void stop_all(const caf::error& reason);

  /// Forgets the readers whose stakes have lapsed long ago.
  void prune();

  std::size_t size() const noexcept {
    return readers_.size();
  }

private:
  using key = std::tuple<std::int64_t, std::int64_t, std::string>;

  struct group {
    stake_ptr own;
    /// The HOLD by which RENEWAL knows the stake; null once it is not renewed.
    hold_actor hold;
    /// The HOLDs of the readers that are not stopped.
    std::map<key, hold_actor> at_work;
    /// The readers whose release is not over.
    std::size_t members = 0;
    /// Makes the tokens of the readers differ.
    std::int64_t last_expiry_us = 0;
  };

  using group_ptr = std::shared_ptr<group>;

  static key key_of(const token& tok) {
    return {tok.number(), tok.expires_us(), tok.work_id()};
  }

  group_ptr open(const stake_ptr& own);

  void send_keep(const group& x);

  /// Has RENEWAL report the loss of a stake whose window has closed.
  void report_if_lost(const group& x);

  void on_loss(const group_ptr& x, const caf::error& why);

  /// Ends the renewals, and the HOLDs of all readers with `reason`.
  void close(group& x, const caf::error& reason);

  task<> drop_lost_beacon(stake_ptr own);

  /// Takes a released reader out of its group. The last one leaves the lock.
  task<> withdraw(group_ptr x, token tok, exit_mode exit, repeats_ptr repeats,
                  on_end then);

  task<> confirm(group_ptr x, on_end then);

  /// Adds a pending release, and returns what decides on its retries.
  consent await(const lease_window_ptr& debt, const std::string& name,
                const repeats_ptr& repeats);

  lease_impl::base* self_;
  record_calls& calls_;
  pending_releases& releases_;
  watches& watches_;
  const renewal_impl& renewal_;
  const lease_options& options_;
  const std::function<void(const std::string&)> on_free_;
  /// The groups whose stakes are being renewed.
  std::multimap<std::string, group_ptr> open_;
  std::map<key, group_ptr> readers_;
};

} // namespace leasehold::internal
