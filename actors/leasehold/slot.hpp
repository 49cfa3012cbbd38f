// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/event_stream.hpp"
#include "leasehold/messages.hpp"
#include "leasehold/random.hpp"
#include "leasehold/work.hpp"

#include <chrono>

namespace leasehold {

/// Pauses and timeouts of a pool's slots. Zero or less means the default.
struct slot_timing {
  /// After the lease was found held by somebody else; up to 20 % longer, so
  /// that many slots ask the store together. Shorter if the store says that
  /// the lease ends sooner.
  duration idle = std::chrono::seconds{1};

  /// After a success of the unit, in any process; up to 20 % longer. The
  /// default is 1 s; see also `pool_options::afresh`.
  duration rerun{0};

  /// After a failure of the unit, in any process; and after a store error.
  duration backoff = std::chrono::seconds{1};

  /// How long a stop waits for the final checkpoint and the release of a run.
  /// The LEASE then goes on with them, until the window ends.
  duration cleanup = std::chrono::seconds{5};

  /// How long work may take to stop when it is asked to. After a loss it is
  /// cut to what is left of the window.
  duration grace = std::chrono::seconds{10};
  /// How long a stop lets running work go on before it asks the work to stop.
  /// If unset, that is `grace` for a scheduled run without a checkpoint, which
  /// would begin again, and zero for any other.
  std::optional<duration> finish{};
};

} // namespace leasehold
