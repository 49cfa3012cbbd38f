// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/lease/interim_renewals.hpp"

#include <cstdint>
#include <map>
#include <set>

namespace leasehold::internal {

/// The part of a LEASE that reads the large states which the store has left out
/// of its answers. Those answers give the sizes, so a flow_limit can bound the
/// bytes that are read at a time. A granted lease is renewed until its state
/// has been read.
class state_fetcher {
public:
  using serial = std::uint64_t;

  /// `out` must outlive this object.
  state_fetcher(lease_impl::base* self, outbox& out, duration store_timeout);

  /// Reads the state that `got` lacks, and calls `then` with the complete
  /// outcome or a failure. `ttl` is the lease's ttl for a grant, and zero for a
  /// read.
  /// @pre `got.lacks_state()`
  serial fetch(const token& tok, duration ttl, backend::outcome got,
               const send_time& sent, outbox::on_outcome then);

  /// Ends a fetch that is still open: its callback gets the outcome as it is
  /// now, with or without the state.
  void conclude(serial id);

  void on_wake();

  /// Drops all fetches without calling back. The LEASE calls it in `on_exit`.
  void clear();

private:
  struct entry {
    token tok;
    duration ttl;
    /// Each renewal during the wait updates `sent` and the times in `got`.
    backend::outcome got;
    send_time sent;
    outbox::on_outcome then;
    std::size_t load = 0;
    bool has_failed = false;
  };

  void send_reads();

  void on_read(serial id, backend::outcome& read);

  static void fail(entry x, const backend::outcome& read);

  void fail_all(const backend::outcome& read);

  void keep_renewed(serial id, const entry& x);

  lease_impl::base* self_;
  outbox& outbox_;
  flow_limit flow_;
  std::map<serial, entry> entries_;
  /// The entries that have no read in flight.
  std::set<serial> unread_;
  serial last_serial_ = 0;
  interim_renewals renewals_;
};

} // namespace leasehold::internal
