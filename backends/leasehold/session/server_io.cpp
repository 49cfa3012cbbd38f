// SPDX-License-Identifier: Apache-2.0
#include "leasehold/session/server_io.hpp"

#include <utility>

namespace leasehold::internal {

std::string safe_message(std::string_view text,
                         std::span<const std::string> secrets) {
  std::string result{text.substr(0, text.find('\n'))};
  for (auto& secret : secrets)
    result = without_secret(std::move(result), secret);
  return result;
}

} // namespace leasehold::internal
