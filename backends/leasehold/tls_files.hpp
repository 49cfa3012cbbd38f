// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

namespace leasehold {

/// The PEM files for mutual TLS: all three, or none. New connections use their
/// current contents, so certificates can be renewed without a restart.
struct tls_files {
  /// The authority that signed the certificate of the other side.
  std::string ca = {};
  std::string certificate = {};
  /// The private key, which must have no passphrase.
  std::string key = {};

  bool empty() const noexcept {
    return ca.empty() && certificate.empty() && key.empty();
  }
};

} // namespace leasehold
