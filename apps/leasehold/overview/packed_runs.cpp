// SPDX-License-Identifier: Apache-2.0
#include "leasehold/overview/packed_runs.hpp"

#include "leasehold/text/runs.hpp"

#include <algorithm>

namespace leasehold::app {

void pack_runs(fleet::unit_report& x) {
  if (!x.record || !x.record->history)
    return;
  const auto* failure = x.last_failure();
  const auto* trouble = trouble_run(x);
  std::vector<run_record> kept;
  for (auto& run : x.runs)
    if (&run == failure || &run == trouble
        || (failure != nullptr && &run == &x.runs.front()))
      kept.push_back(std::move(run));
  x.runs = std::move(kept);
}

fleet::unit_report unpacked(const fleet::unit_report& x, std::int64_t now_us) {
  auto result = x;
  if (auto& record = result.record; record && record->history) {
    // A lease that was held when it was listed has not lapsed since.
    result.runs = runs_of(*record, x.holder_id.empty()
                                     ? now_us
                                     : std::min(now_us, record->expires_us));
    record->history.reset();
  }
  return result;
}

} // namespace leasehold::app
