// SPDX-License-Identifier: Apache-2.0
//
// Tells what a machine lacks for the moment from what somebody must correct.
#pragma once

#include <algorithm>
#include <array>
#include <cerrno>
#include <new>
#include <stdexcept>
#include <string>
#include <system_error>

namespace leasehold::internal {

/// A later attempt may succeed with the same settings.
struct passing_error : std::runtime_error {
  using std::runtime_error::runtime_error;
};

/// Shortages, and an address that is not up yet.
inline constexpr std::array passing_codes{
  EAGAIN, EMFILE, ENFILE, ENOMEM, ENOBUFS, ENOSPC, EDQUOT, EADDRNOTAVAIL};

inline bool may_pass(int code) noexcept {
  return std::ranges::count(passing_codes, code) != 0;
}

inline bool may_pass(const std::exception& x) noexcept {
  if (auto* error = dynamic_cast<const std::system_error*>(&x))
    return may_pass(error->code().value());
  return dynamic_cast<const passing_error*>(&x) != nullptr
         || dynamic_cast<const std::bad_alloc*>(&x) != nullptr;
}

/// The next step after EADDRNOTAVAIL.
inline constexpr auto address_remedy
  = "; this machine does not have the address: wait until its network is up, "
    "or correct it";

} // namespace leasehold::internal
