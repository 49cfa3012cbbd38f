// SPDX-License-Identifier: Apache-2.0
#include "leasehold/worker/start.hpp"

#include "leasehold/caf_extensions/mailbox.hpp"
#include "leasehold/protocol/invariant.hpp"
#include "leasehold/support/text.hpp"
#include "leasehold/worker/family.hpp"

#include <atomic>
#include <bit>
#include <exception>
#include <utility>

namespace leasehold::internal {

namespace {

std::string runtime_error_text(const caf::error& reason, const char* fallback) {
  const auto& context = reason.context();
  if (context.match_elements<std::string>())
    return context.get_as<std::string>(0);
  return context.empty() ? fallback : caf::to_string(context);
}

void name_remote_worker(const std::string& work_id) {
  static std::atomic<bool> has_told{false};
  if (!has_told.exchange(true))
    log_line(
      "the worker of " + printable(work_id)
      + " runs on another CAF node, where it is unprotected: while this "
        "process is frozen or cut off, it goes on beside its successor; "
        "spawn the lease actor and the pool or runner on that node, on a "
        "store that both reach");
}

} // namespace

caf::actor start_work(const worker_factory& make, caf::actor_system& sys,
                      assignment job, duration grace,
                      std::optional<work_result>& result) {
  auto control = job.control;
  auto tok = job.tok;
  control->family().set_terms(sys, grace);
  // When the lease is lost, its HOLD actor ends with an error. End the children
  // and fire the stop token right on the thread that ends the HOLD. A down
  // message to the actor that started the work would not do, because a busy
  // scheduler may run that actor much later.
  job.hold->attach_functor([control](const caf::error& why) {
    if (!why)
      return;
    control->family().end_children(why);
    control->request_stop();
  });
  try {
    if (auto worker = make(sys, std::move(job))) {
      if (worker.node() != sys.node())
        name_remote_worker(tok.work_id());
      // For a singleton, this function runs twice: for the SHARD, a stand-in
      // for the worker that has no mailbox, and then for the real worker.
      if (detail::has_mailbox(worker))
        control->family().set_worker(worker);
      worker->attach_functor([control](const caf::error& why) {
        control->family().on_worker_end(why);
      });
      return worker;
    }
    result = {ec::work_threw, "the worker factory returned no actor", {}};
  } catch (const std::exception& x) {
    result = {ec::work_threw, x.what(), {}};
  } catch (...) {
    result = {ec::work_threw, "an exception of unknown type", {}};
  }
  // Nobody can wait for a worker that the factory has spawned but not returned.
  if (control->family().has_gated_worker())
    control->family().may_have_remains = true;
  control->family().end_all(fail(result->code, result->detail));
  return nullptr;
}

run_facts end_work(work_control& control, const caf::actor& worker,
                   const caf::error& exit_reason,
                   std::optional<work_result>& result) {
  auto family = control.family().take_summary();
  if (family.result_of_child)
    result = std::move(family.result_of_child);
  auto source = result ? result_source::work : result_source::exit;
  if (!result) {
    auto* own = exit_reason == caf::sec::runtime_error
                  ? detail::gate::of(worker)
                  : nullptr;
    result
      = result_of_exit(exit_reason, own == nullptr || own->may_have_thrown()
                                      || family.child_may_have_thrown);
  }
  auto facts = facts_in(*result);
  facts.source = source;
  facts.is_cut_short = !family.cut_work.empty() && did_not_fail(facts.work);
  facts.stop = control.stop_reason();
  facts.may_have_remains = control.family().may_have_remains;
  if (facts.is_cut_short)
    result->detail = std::move(family.cut_work);
  return facts;
}

void add_child_failures(work_control& control, std::string& text) {
  // The history cuts long texts at their end.
  constexpr std::size_t most_own_bytes = 300;
  if (auto what = control.family().child_failures(); !what.empty())
    text = std::string{utf8_prefix(text, most_own_bytes)}
           + (text.empty() ? "" : "; ") + what;
}

void log_stray_result(std::string_view subject, const work_result& result) {
  log_line(
    "a result for " + printable(subject)
    + (result.detail.empty() ? "" : " (" + printable(result.detail) + ")")
    + " is ignored, because it is late or not the worker's; only a helper from "
      "spawn_worker_child can finish a run");
}

work_result result_of_exit(const caf::error& reason, bool may_have_thrown) {
  if (!reason)
    return {};
  if (auto code = error_as<ec>(reason))
    return {*code, detail_of(reason), std::nullopt};
  if (reason == caf::sec::runtime_error && may_have_thrown)
    return {ec::work_threw,
            runtime_error_text(reason, "the worker threw an exception"),
            std::nullopt};
  if (reason == caf::sec::runtime_error)
    return failed("the worker ended with a runtime_error: "
                  + runtime_error_text(reason, "no detail"));
  if (reason == caf::exit_reason::user_shutdown)
    return {ec::work_failed, "the worker was " + render(reason), std::nullopt};
  return {ec::work_failed, "the worker ended: " + caf::to_string(reason),
          std::nullopt};
}

} // namespace leasehold::internal
