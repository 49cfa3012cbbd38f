// SPDX-License-Identifier: Apache-2.0
//
// The failures of calls that wait. Calls to the fleet return them too, so they
// are not in blocking/, which a program links as a whole.
#include "leasehold/blocking/result.hpp"
#include "leasehold/errors.hpp"

namespace leasehold::blocking {

std::string render(const failure& x) {
  return x.code == ec::none ? "none"
                            : leasehold::render(x.code, x.also, x.detail);
}

error::error(failure why)
  : std::runtime_error(blocking::render(why)),
    why_(std::make_shared<const failure>(std::move(why))) {
  // nop
}

} // namespace leasehold::blocking
