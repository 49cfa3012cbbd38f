// SPDX-License-Identifier: Apache-2.0
//
// Stores the final state of a run and then releases its lease, for a SLOT and
// for the HOST of an entity. Nothing renews the lease between the two, so the
// release must not wait for the scheduler.
#pragma once

#include "leasehold/messages.hpp"
#include "leasehold/protocol/run_end.hpp"

#include <functional>

namespace leasehold::internal {

/// What is sent at the end of a run.
struct last_calls {
  token tok;
  std::optional<std::string> state;
  run_note note;
  /// Must be set. It serves both calls.
  repeats_ptr repeats;
  /// Replaces `note` if the state is not stored.
  std::optional<run_note> note_without_state = {};
};

/// Gets the result, the recorded exit and the text of the last error; the facts
/// with the answers of the store; and why the state was not stored. It runs on
/// any thread.
using on_closed = std::function<void(run_report, const run_facts&,
                                     const caf::error& of_state)>;

/// Carries out the verdict on `facts`, which must have a release, whether or
/// not the caller lives that long.
void close_run(const lease_actor& lease, const run_facts& facts,
               last_calls calls, on_closed then);

} // namespace leasehold::internal
