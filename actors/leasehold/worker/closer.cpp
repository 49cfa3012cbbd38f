// SPDX-License-Identifier: Apache-2.0
#include "leasehold/worker/closer.hpp"

#include "leasehold/compat/inbox.hpp"

#include <utility>

namespace leasehold::internal {

namespace {

/// Receives the answers of the LEASE, one at a time.
struct closer {
  void operator()(inbox& self, envelope& got, executor* from) {
    auto* error = content_as<caf::error>(got.content);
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
        return ask(lease, self.handle(), caf::make_message(release), from);
    } else if (error == nullptr) {
      report.recorded = plan.release;
    }
    report.tok = release.tok;
    report.code = after_release(plan, code);
    then(std::move(report), of_state);
  }

  static void ask(const lease_actor& whom, caf::strong_actor_ptr self,
                  caf::message what, executor* from) {
    deliver(caf::actor_cast<caf::strong_actor_ptr>(whom),
            {std::move(self), caf::make_message_id(1), std::move(what)}, from);
  }

  lease_actor lease;
  run_plan plan;
  release_request release;
  on_closed then;
  run_report report{};
  caf::error of_state{};
};

} // namespace

void close_run(caf::local_actor* self, const lease_actor& lease,
               const run_plan& plan, std::optional<std::string> state,
               release_request release, on_closed then) {
  release.repeats->ends_run = true;
  auto first = plan.checkpoint ? caf::make_message(checkpoint_request{
                 release.tok, std::move(state), release.repeats})
                               : caf::make_message(release);
  closer::ask(
    lease,
    inbox::make(self->system(),
                closer{lease, plan, std::move(release), std::move(then)}),
    std::move(first), self->context());
}

} // namespace leasehold::internal
