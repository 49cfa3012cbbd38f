// SPDX-License-Identifier: Apache-2.0
//
// Whether a history could have happened in a store that keeps its promises, and
// whether its users kept theirs.
#pragma once

#include "simulation/history.hpp"

#include <string>
#include <vector>

namespace leasehold::proof {

/// A promise that the history shows broken.
struct violation {
  /// "one-holder", "fencing", ...; see tests/simulation/recordings.md.
  std::string rule;
  std::string work;
  instant at = 0;
  /// One sentence that names who, which tokens, and when.
  std::string text;
};

struct check_options {
  /// How late processes may be: to stop, to say that a lease was lost.
  instant slack = 100'000;

  /// Whether tokens need to grow only within each unit.
  bool tokens_per_unit = false;

  /// Whether the store has no clock, so that `now` and `expires` of an answer
  /// say only how much time was left.
  bool client_clocks = false;
};

/// All violations in order of time; none means that nothing contradicts the
/// promises, not that there is no fault. Takes n log n for n events.
std::vector<violation> check(const history& what, check_options options = {});

} // namespace leasehold::proof
