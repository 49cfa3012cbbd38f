// SPDX-License-Identifier: Apache-2.0
#include "leasehold/process/base64.hpp"

#include <boost/beast/core/detail/base64.hpp>

namespace leasehold::process {

namespace base64 = boost::beast::detail::base64;

std::string encode_base64(std::string_view bytes) {
  std::string result(base64::encoded_size(bytes.size()), '\0');
  base64::encode(result.data(), bytes.data(), bytes.size());
  return result;
}

std::optional<std::string> decode_base64(std::string_view text) {
  if (text.size() % 4 != 0)
    return std::nullopt;
  std::string result(text.size() / 4 * 3, '\0');
  result.resize(base64::decode(result.data(), text.data(), text.size()).first);
  // Boost just stops at the first character outside of the alphabet. The rest
  // must be what the bytes of an incomplete last group are encoded as.
  auto groups = result.size() / 3;
  if (text.substr(4 * groups) != encode_base64(result.substr(3 * groups)))
    return std::nullopt;
  return result;
}

} // namespace leasehold::process
