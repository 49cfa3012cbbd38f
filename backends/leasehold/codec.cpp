// SPDX-License-Identifier: Apache-2.0
#include "leasehold/codec.hpp"

namespace leasehold {

// Defined here, because a definition in the header would instantiate
// `codec_result`, a variant, in each file that includes it.
codec_result<std::string> codec::raw::encode(const std::string& value) const {
  return value;
}

} // namespace leasehold
