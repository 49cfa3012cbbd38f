// SPDX-License-Identifier: Apache-2.0
#include "leasehold/worker/closer.hpp"

#include "leasehold/compat/callbacks.hpp"

#include <utility>

namespace leasehold::internal {

namespace {

/// Receives the answers of the LEASE, one at a time.
struct closer {
  template <class Request>
  void ask(Request request) {
    auto whom = lease;
    ask_then<confirmation>(whom, std::move(request), std::move(*this));
  }

  void operator()(const caf::expected<confirmation>& got) {
    const auto* error = got ? nullptr : &got.error();
    auto code = error != nullptr ? code_of(*error) : ec::none;
    if (error != nullptr)
      report.detail = render(*error);
    if (plan.checkpoint) {
      of_state = error != nullptr ? *error : caf::error{};
      plan = after_checkpoint(plan, code);
      release.exit = plan.release;
      if (release.note.detail.empty())
        release.note.detail = report.detail;
      if (plan.release != exit_mode::none)
        return ask(release);
    } else if (error == nullptr) {
      report.recorded = plan.release;
    }
    report.tok = release.tok;
    report.code = after_release(plan, code);
    then(std::move(report), of_state);
  }

  lease_actor lease;
  run_plan plan;
  release_request release;
  on_closed then;
  run_report report{};
  caf::error of_state{};
};

} // namespace

void close_run(const lease_actor& lease, const run_plan& plan,
               std::optional<std::string> state, release_request release,
               on_closed then) {
  release.repeats->ends_run = true;
  closer steps{lease, plan, release, std::move(then)};
  if (plan.checkpoint)
    steps.ask(
      checkpoint_request{release.tok, std::move(state), release.repeats});
  else
    steps.ask(std::move(release));
}

} // namespace leasehold::internal
