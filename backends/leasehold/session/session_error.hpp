// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/session/store_call.hpp"

#include <stdexcept>
#include <string>

namespace leasehold::internal {

/// A `failure` as an exception.
struct session_error : std::runtime_error {
  session_error(ec what, const std::string& text, ec more = ec::none)
    : std::runtime_error(text), code(what), also(more) {
    // nop
  }

  explicit session_error(const backend::failure& why)
    : session_error(why.code, why.detail, why.also) {
    // nop
  }

  backend::failure why() const {
    return {code, also, what()};
  }

  ec code;
  ec also;
};

} // namespace leasehold::internal
