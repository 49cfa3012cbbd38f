// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/store_requests.hpp"

#include <map>
#include <vector>

namespace leasehold::internal {

/// Which BACKEND of a ROUTER gets which operation.
struct session_map {
  /// The positions of operations, by the index of their BACKEND.
  using partition = std::map<std::size_t, std::vector<std::size_t>>;

  /// The index of the BACKEND for `op`. That for renewals has the index
  /// `sessions`, after all others.
  std::size_t destination(const backend::operation& op) const;

  /// Splits a request by BACKEND. Empty if one BACKEND gets all operations.
  partition parts_of(const std::vector<backend::operation>& ops) const;

  std::size_t sessions = 1;
};

/// The backend_actor that everyone holds where a store has several sessions.
/// Operations on one work ID always go to the same session, so they keep their
/// order; renewals have a session of their own, so that nothing delays them;
/// lists and sweeps another. Ends its BACKENDs when it ends.
class router : public backend_actor::base,
               public shares<const session_map>,
               public shares<const store_facts> {
public:
  /// The last two of `sessions` are for renewals, and for lists and sweeps.
  router(caf::actor_config& cfg, std::vector<backend_actor> sessions);

  const char* name() const override;

protected:
  behavior_type make_behavior() override;

  void on_exit() override;

private:
  using shares<const session_map>::shared;

  caf::result<store_reply> split(store_request& request,
                                 const session_map::partition& parts);

  std::vector<backend_actor> sessions_;
};

} // namespace leasehold::internal
