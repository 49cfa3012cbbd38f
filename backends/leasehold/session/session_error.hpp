// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/session/store_call.hpp"

#include <stdexcept>
#include <string>

namespace leasehold::internal {

/// A `failure` as an exception.
struct session_error : std::runtime_error {
  session_error(ec what, ec more, const std::string& text)
    : std::runtime_error(text), code(what), also(more) {
    // nop
  }

  explicit session_error(const backend::failure& why)
    : session_error(why.code, why.also, why.detail) {
    // nop
  }

  ec code;
  ec also;
};

} // namespace leasehold::internal
