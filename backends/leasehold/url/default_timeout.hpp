// SPDX-License-Identifier: Apache-2.0
//
// The default timeout on Kubernetes, where each write may wait for an admission
// webhook. One that is dead takes its whole time limit, by default 10 s.
#pragma once

#include "leasehold/url/drivers.hpp"
#include "leasehold/url/url_reader.hpp"

#include <algorithm>

namespace leasehold::internal {

inline bool has_webhooks(std::string_view url) {
  const auto* driver = find_driver(url_scheme(url));
  return driver != nullptr && driver->scheme == "kubernetes";
}

/// 12 s, or less if a renewal has only `slack` from when it is due until its
/// lease ends. A second attempt then gets 3 s, or half of the slack.
constexpr duration webhook_timeout(duration slack = max_duration) {
  using namespace std::chrono_literals;
  return std::clamp<duration>(std::max<duration>(slack - 3s, slack / 2), 100ms,
                              12s);
}

} // namespace leasehold::internal
