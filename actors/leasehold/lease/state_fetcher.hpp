// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/lease/state_waits.hpp"

#include <map>
#include <set>

namespace leasehold::internal {

/// The part of a LEASE that reads the large states which the store has left out
/// of its answers. Those answers give the sizes, so a flow_limit can bound the
/// bytes that are read at a time. A granted lease is renewed until its state
/// has been read.
class state_fetcher {
public:
  using serial = caf::actor_id;

  /// All arguments must outlive this object.
  state_fetcher(lease_impl::base* self, outbox& out, state_waits& waits,
                const lease_options& options);

  /// Reads the state that `got` lacks, and calls `then` with the complete
  /// outcome or a failure. `terms` are those of a grant, and null for a read.
  /// @pre `got.deferred_bytes != 0`
  serial fetch(const token& tok, const lease_terms_ptr& terms,
               backend::outcome got, const send_time& sent,
               outbox::on_outcome then);

  /// Ends a fetch that is still open: its callback gets the outcome as it is
  /// now, with or without the state.
  void conclude(serial id);

  /// Drops all fetches without calling back. The LEASE calls it in `on_exit`.
  void clear();

private:
  struct entry {
    token tok;
    backend::outcome got;
    send_time sent;
    outbox::on_outcome then;
    std::size_t load = 0;
    bool has_failed = false;
    /// The window that RENEWAL extends during the wait; null for a read.
    lease_window_ptr window{};
    /// The length of that window at the grant.
    duration granted{0};
  };

  void send_reads();

  void on_read(serial id, backend::outcome& read);

  static void fail(entry x, const backend::outcome& read);

  void fail_all(const backend::outcome& read);

  lease_impl::base* self_;
  outbox& outbox_;
  state_waits& waits_;
  const window_clock& clock_;
  flow_limit flow_;
  std::map<serial, entry> entries_;
  /// The entries that have no read in flight.
  std::set<serial> unread_;
};

} // namespace leasehold::internal
