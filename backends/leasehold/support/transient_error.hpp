// SPDX-License-Identifier: Apache-2.0
//
// Tells temporary errors of the machine from those that somebody must correct.
#pragma once

#include <algorithm>
#include <array>
#include <cerrno>
#include <new>
#include <stdexcept>
#include <string>
#include <system_error>

namespace leasehold::internal {

/// An error after which a later attempt may succeed with the same settings.
struct transient_error : std::runtime_error {
  using std::runtime_error::runtime_error;
};

/// The errno values for a shortage of resources, and for an address that is not
/// up yet.
inline constexpr std::array transient_codes{
  EAGAIN, EMFILE, ENFILE, ENOMEM, ENOBUFS, ENOSPC, EDQUOT, EADDRNOTAVAIL};

inline bool is_transient_error(int code) noexcept {
  return std::ranges::count(transient_codes, code) != 0;
}

inline bool is_transient_error(const std::exception& x) noexcept {
  if (auto* error = dynamic_cast<const std::system_error*>(&x))
    return is_transient_error(error->code().value());
  return dynamic_cast<const transient_error*>(&x) != nullptr
         || dynamic_cast<const std::bad_alloc*>(&x) != nullptr;
}

/// The advice to append to the error EADDRNOTAVAIL.
inline constexpr auto address_remedy
  = "; this machine does not have the address: wait until its network is up, "
    "or correct it";

} // namespace leasehold::internal
