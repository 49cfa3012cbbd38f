// SPDX-License-Identifier: Apache-2.0
#include "leasehold/caf_extensions/gate.hpp"
#include "leasehold/caf_extensions/inbox.hpp"
#include "leasehold/entities.hpp"
#include "leasehold/entities/delivery.hpp"
#include "leasehold/protocol/run_end.hpp"
#include "leasehold/worker/family.hpp"

namespace leasehold {

namespace {

caf::error not_stored(const token& tok, const caf::error& why) {
  auto code = code_of(why);
  if (!is_outage(code) && !internal::is_loss(code) && code != ec::lease_expired)
    return why;
  return internal::perhaps_handled(
    internal::entity_name(tok.work_id()),
    "the store did not confirm its state: " + render(why), code);
}

/// Kills a worker. If it has a gate, the check that precedes each of its
/// handlers, that gate is closed first so that no further handler begins.
void end_worker(const caf::actor& worker, const caf::error& why) {
  if (auto* own = detail::gate::of(worker))
    own->close(why);
  caf::anon_send_exit(worker, caf::exit_reason::kill);
}

/// Stores `state`, and then sends `reply` to the sender of `request`. If
/// `request` is absent, the calling handler has no message to answer. That is a
/// misuse, so the worker is ended with an error.
void store_and_answer(caf::local_actor* self, const assignment& job,
                      std::optional<internal::envelope> request,
                      std::optional<std::string> state, caf::message reply) {
  using namespace internal;
  // If `self` is a child of the worker, it stores on the worker's behalf, and a
  // failure ends both.
  auto control = job.control && job.control->family().has_had_children()
                   ? job.control
                   : nullptr;
  auto worker = control ? control->family().worker() : nullptr;
  if (!worker)
    worker = caf::actor_cast<caf::actor>(self);
  if (!request)
    return end_worker(
      worker, fail(ec::invalid_argument,
                   "store_then has no message to answer; in a continuation, "
                   "pass it the promise of the request, before the state"));
  if (auto* own = detail::gate::of(worker))
    own->promise(request->id);
  // This callback receives the LEASE's answer to the checkpoint and replies to
  // the sender of the request, so the worker need not handle another message.
  auto on_stored = inbox::make(
    self->system(),
    [worker, control, tok = job.tok, asked = std::move(*request),
     answer = std::move(reply)](inbox&, envelope& got, executor* from) mutable {
      if (auto* why = content_as<caf::error>(got.content)) {
        end_worker(worker, *why);
        if (control) {
          control->family().end_all(*why);
          control->request_stop();
        }
        answer = caf::make_message(not_stored(tok, *why));
      }
      answer_once(asked, caf::actor_cast<caf::strong_actor_ptr>(worker),
                  std::move(answer), from);
    });
  auto receiver = detail::checkpoint_receiver(job, state);
  deliver(caf::actor_cast<caf::strong_actor_ptr>(std::move(receiver)),
          {std::move(on_stored), caf::make_message_id(1),
           caf::make_message(
             checkpoint_request{job.tok, std::move(state), make_repeats()})},
          self->context());
}

} // namespace

void detail::store_then_reply(caf::local_actor* self, const assignment& job,
                              std::optional<std::string> state,
                              caf::message reply) {
  store_and_answer(self, job, internal::take_request(self), std::move(state),
                   std::move(reply));
}

caf::actor detail::store_then_receiver(caf::local_actor* self,
                                       const assignment& job,
                                       std::optional<std::string> state,
                                       caf::message reply) {
  // The inbox runs once, before store_then returns, so it may refer to `job`.
  return caf::actor_cast<caf::actor>(internal::inbox::make(
    self->system(),
    [self, &job, bytes = std::move(state), answer = std::move(reply)](
      auto&, internal::envelope& request, executor*) mutable {
      store_and_answer(self, job, std::move(request), std::move(bytes),
                       std::move(answer));
    }));
}

} // namespace leasehold
