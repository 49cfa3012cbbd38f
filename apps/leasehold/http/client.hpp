// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/duration.hpp"

#include <cstdint>
#include <optional>
#include <string>

namespace leasehold::app::http {

/// "http://127.0.0.1:9470", or without the scheme.
struct endpoint {
  std::string host;
  std::uint16_t port = 0;
};

/// Nothing if it is no such URL.
std::optional<endpoint> parse_endpoint(const std::string& url);

struct answer {
  /// 0: there was none, and `body` says why.
  int status = 0;
  std::string body;
};

/// Asks for one document. Bodies over 256 MiB are refused.
answer get(const endpoint& where, const std::string& path, duration timeout);

} // namespace leasehold::app::http
