// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/support/no_fork.hpp"

#include <openssl/crypto.h>

namespace leasehold::internal {

/// Prepares TLS and the stores for a process that may fork or exit at any time.
inline void prepare_for_foreign_host() {
  no_fork::enforce();
  // Without this flag, `exit` frees parts of OpenSSL that our threads still
  // use. It has no effect once the process has used OpenSSL.
  OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);
}

} // namespace leasehold::internal
