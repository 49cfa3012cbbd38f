// SPDX-License-Identifier: Apache-2.0
//
// Stores the final state of a run and then releases its lease, for a SLOT and
// for the HOST of an entity. Nothing renews the lease between the two. So the
// release is sent from the callback of the checkpoint, and does not wait until
// the SLOT or HOST is scheduled.
#pragma once

#include "leasehold/messages.hpp"
#include "leasehold/protocol/run_end.hpp"

#include <functional>

namespace leasehold::internal {

/// The contents of the final checkpoint and the release of a run.
struct last_calls {
  token tok;
  std::optional<std::string> state;
  run_note note;
  /// Controls the retries of both the checkpoint and the release. Must be set.
  repeats_ptr repeats;
  /// Replaces `note` if the state is not stored.
  std::optional<run_note> note_without_state = {};
  /// The ledger that is stored together with a success.
  std::string ledger = {};
};

/// The callback of close_run, which may run on any thread. The report has the
/// result, the recorded exit and the text of the last error. The facts include
/// the answers of the store. `of_state` says why the state was not stored.
using on_closed = std::function<void(run_report, const run_facts&,
                                     const caf::error& of_state)>;

/// Stores the final state and releases the lease as `verdict_on(facts)` says.
/// That verdict must include a release. This goes on even if the calling actor
/// ends meanwhile.
void close_run(const lease_actor& lease, const run_facts& facts,
               last_calls calls, on_closed then);

} // namespace leasehold::internal
