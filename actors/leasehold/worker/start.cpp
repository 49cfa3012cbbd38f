// SPDX-License-Identifier: Apache-2.0
#include "leasehold/worker/start.hpp"

#include <exception>
#include <utility>

namespace leasehold::internal {

caf::actor start_work(const worker_factory& make, caf::actor_system& sys,
                      assignment job, std::optional<work_result>& result) {
  // On the thread that ends the HOLD: the caller's turn may come much later.
  job.hold->attach_functor([control = job.control](const caf::error& why) {
    if (why)
      control->request_stop();
  });
  try {
    if (auto worker = make(sys, std::move(job)))
      return worker;
    result = {ec::work_threw, "the worker factory returned no actor", {}};
  } catch (const std::exception& x) {
    result = {ec::work_threw, x.what(), {}};
  } catch (...) {
    result = {ec::work_threw, "an exception of unknown type", {}};
  }
  return nullptr;
}

work_result result_of_exit(const caf::error& reason) {
  if (!reason)
    return {};
  if (auto code = error_as<ec>(reason))
    return {*code, detail_of(reason), std::nullopt};
  if (reason == caf::sec::runtime_error)
    return {ec::work_threw, "the worker threw an exception", std::nullopt};
  return {ec::work_failed, "the worker ended: " + caf::to_string(reason),
          std::nullopt};
}

} // namespace leasehold::internal
