// SPDX-License-Identifier: Apache-2.0
//
// Which runs a stop of their pool lets go on for a while.
#pragma once

#include "leasehold/spec/run_spec.hpp"
#include "leasehold/state_trail.hpp"
#include "leasehold/token.hpp"

namespace leasehold::internal {

/// The part of the answer that is known at the start of a run.
class finish_rule {
public:
  /// `given` is slot_timing::finish. `spec` is null for work outside a SLOT.
  finish_rule(std::optional<duration> given, const run_spec* spec,
              const prior& found)
    : given_(given), may_restart_(spec != nullptr && !found.state
                                  && spec->runs<when::on_schedule>()) {
    // nop
  }

  /// Whether a stop that comes now lets the run with the token `tok` go on. By
  /// default it does so if scheduled work would have to begin again.
  bool lets_go_on(const token& tok) const {
    return given_ ? *given_ > duration::zero()
                  : may_restart_ && !token_access::trail_of(tok).has_state();
  }

private:
  std::optional<duration> given_;
  bool may_restart_;
};

} // namespace leasehold::internal
