// SPDX-License-Identifier: Apache-2.0
#include "leasehold/worker/closer.hpp"

#include "leasehold/backend/due.hpp"
#include "leasehold/caf_extensions/callbacks.hpp"

#include <utility>

namespace leasehold::internal {

namespace {

/// Sends the final checkpoint and then the release to the LEASE. It moves
/// itself into each request as the callback for the answer.
struct closer {
  template <class Request>
  void ask(Request request) {
    auto whom = lease;
    ask_then<confirmation>(whom, std::move(request), std::move(*this));
  }

  void go_on() {
    auto verdict = verdict_on(facts);
    if (verdict.stores_state)
      ask(checkpoint_request{calls.tok, std::move(calls.state), calls.repeats});
    else if (!facts.released && verdict.release != exit_mode::none)
      ask(release_request{calls.tok, verdict.release, verdict.reason,
                          std::move(calls.note), calls.repeats,
                          is_success(verdict.release, verdict.reason)
                            ? std::move(calls.ledger)
                            : "",
                          facts.clears_state});
    else
      then({calls.tok, verdict.result, ec::none, last_error, verdict.recorded},
           facts, of_state);
  }

  void operator()(const caf::expected<confirmation>& got) {
    auto error = got ? caf::error{} : got.error();
    if (error)
      last_error = render(error);
    if (!verdict_on(facts).stores_state) {
      facts.released = code_of(error);
      return go_on();
    }
    facts.stored = code_of(error);
    of_state = error;
    if (error && calls.note_without_state)
      calls.note = std::move(*calls.note_without_state);
    if (calls.note.detail.empty())
      calls.note.detail = last_error;
    go_on();
  }

  lease_actor lease;
  run_facts facts;
  last_calls calls;
  on_closed then;
  std::string last_error{};
  caf::error of_state{};
};

} // namespace

void close_run(const lease_actor& lease, const run_facts& facts,
               last_calls calls, on_closed then) {
  calls.repeats->ends_run = true;
  closer{lease, facts, std::move(calls), std::move(then)}.go_on();
}

} // namespace leasehold::internal
