// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/support/loaded_function.hpp"

#include <cstdint>

namespace leasehold::internal {

/// Keeps `exit` from freeing OpenSSL, which a release in an exit handler or in
/// the destructor of a static still needs. It has no effect once the process
/// has used OpenSSL. The function is looked up, since only some stores link it.
inline void keep_openssl_at_exit() {
  constexpr std::uint64_t no_atexit = 0x80000; // OPENSSL_INIT_NO_ATEXIT
  int (*init)(std::uint64_t, const void*) = nullptr;
  if (find_loaded(init, "OPENSSL_init_crypto"))
    init(no_atexit, nullptr);
}

} // namespace leasehold::internal
