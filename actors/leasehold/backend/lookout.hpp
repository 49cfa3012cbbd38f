// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/compat/inbox.hpp"
#include "leasehold/fleet/look.hpp"
#include "leasehold/messages.hpp"

#include <map>
#include <mutex>

namespace leasehold::fleet {

/// Reads the fleet for all actors that use one store with one time limit, with
/// at most one list in flight. It runs on their threads and on that of the
/// BACKEND, so a reader that blocks or ends holds up no other.
class lookout {
public:
  static std::shared_ptr<lookout>
  of(caf::actor_system& sys, const backend_actor& store, duration limit);

  /// Only for `of`.
  lookout(backend_actor store, duration limit);

  ~lookout();

  /// See port::last_look.
  std::uint64_t last_begun();

  /// See port::next_poll.
  moment next_poll(duration interval);

  /// Null if there is no such look yet. Ask again when `reader` gets a `wake`,
  /// and at `retry_at`.
  look_ptr fetch(const look_terms& terms, caf::local_actor* reader,
                 moment& retry_at);

private:
  moment now() const;

  moment overdue_at() const;

  /// Returns the request, which must be sent without the lock.
  internal::envelope begin(caf::local_actor* reader);

  void on_reply(internal::envelope& reply, internal::executor* from);

  void conclude(backend::listing got);

  const backend_actor store_;
  const duration limit_;
  caf::strong_actor_ptr inbox_;
  std::mutex mtx_;
  std::uint64_t serial_ = 0;
  /// The look in flight, the last one, and the last one with members.
  std::shared_ptr<look> open_;
  look_ptr last_;
  look_ptr last_whole_;
  /// Of the next look, whoever begins it.
  bool wants_members_ = false;
  std::map<caf::actor_id, caf::strong_actor_ptr> waiting_;
  std::map<duration, moment> polls_;
};

} // namespace leasehold::fleet
