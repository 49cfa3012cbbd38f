// SPDX-License-Identifier: Apache-2.0
//
// What the metrics of a store's requests and of a node's have in common.
#pragma once

#include "leasehold/error.hpp"

#include <vector>

namespace leasehold::app {

/// The bounds of the latency histograms, in seconds.
inline std::vector<double> request_buckets() {
  return {0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05,
          0.1,    0.25,  0.5,    1,     2.5,  5,     10};
}

/// Returns the value of the metric label `outcome` for a request. "refused"
/// means that the store has answered, and the state of the lease did not allow
/// the request.
inline const char* outcome_label(ec code) {
  auto is_refusal = code == ec::lease_held || code == ec::not_due
                    || code == ec::fenced || code == ec::lease_expired
                    || code == ec::lease_window_exhausted;
  return code == ec::none ? "ok" : is_refusal ? "refused" : "error";
}

} // namespace leasehold::app
