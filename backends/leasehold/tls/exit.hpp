// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <openssl/crypto.h>

namespace leasehold::internal {

/// Keeps `exit` from freeing what threads of the stores still use. Has no
/// effect once the process has used OpenSSL.
inline void keep_tls_through_exit() {
  OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);
}

} // namespace leasehold::internal
