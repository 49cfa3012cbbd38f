// SPDX-License-Identifier: Apache-2.0
#include "leasehold/worker/start.hpp"

#include "leasehold/compat/mailbox.hpp"
#include "leasehold/protocol/invariant.hpp"
#include "leasehold/worker/family.hpp"

#include <exception>
#include <utility>

namespace leasehold::internal {

namespace {

void end_children(work_control& control, const caf::error& why) {
  control.family().end_children(why);
  // Only the stop token reaches a handler that is running.
  if (control.family().has_children())
    control.request_stop();
}

std::string runtime_error_text(const caf::error& reason) {
  const auto& context = reason.context();
  if (context.match_elements<std::string>())
    return context.get_as<std::string>(0);
  return context.empty() ? "the worker threw an exception"
                         : caf::to_string(context);
}

} // namespace

caf::actor start_work(const worker_factory& make, caf::actor_system& sys,
                      assignment job, std::optional<work_result>& result) {
  auto control = job.control;
  // On the thread that ends the HOLD: the caller's turn may come much later.
  job.hold->attach_functor([control](const caf::error& why) {
    if (!why)
      return;
    control->family().end_children(why);
    control->request_stop();
  });
  try {
    if (auto worker = make(sys, std::move(job))) {
      // A singleton comes here twice: as its SHARD, and as the real worker.
      if (detail::has_mailbox(worker))
        control->family().set_worker(worker);
      worker->attach_functor(
        [control](const caf::error& why) { end_children(*control, why); });
      return worker;
    }
    result = {ec::work_threw, "the worker factory returned no actor", {}};
  } catch (const std::exception& x) {
    result = {ec::work_threw, x.what(), {}};
  } catch (...) {
    result = {ec::work_threw, "an exception of unknown type", {}};
  }
  end_children(*control, fail(result->code, result->detail));
  return nullptr;
}

void log_stray_result(std::string_view subject, const work_result& result) {
  log_line(
    "a result for " + printable(subject)
    + (result.detail.empty() ? "" : " (" + printable(result.detail) + ")")
    + " is ignored, because it is late or not the worker's; only a helper from "
      "spawn_worker_child can finish a run");
}

work_result result_of_exit(const caf::error& reason) {
  if (!reason)
    return {};
  if (auto code = error_as<ec>(reason))
    return {*code, detail_of(reason), std::nullopt};
  if (reason == caf::sec::runtime_error)
    return {ec::work_threw, runtime_error_text(reason), std::nullopt};
  if (reason == caf::exit_reason::user_shutdown)
    return {ec::work_failed, "the worker was " + render(reason), std::nullopt};
  return {ec::work_failed, "the worker ended: " + caf::to_string(reason),
          std::nullopt};
}

} // namespace leasehold::internal
