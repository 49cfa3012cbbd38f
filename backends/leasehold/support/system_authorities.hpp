// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>

namespace leasehold::internal {

/// Where the distributions of Linux keep all CA certificates that they trust.
inline constexpr std::array system_authority_files{
  "/etc/ssl/certs/ca-certificates.crt",
  "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
  "/etc/pki/tls/certs/ca-bundle.crt",
  "/etc/pki/tls/cert.pem",
  "/etc/ssl/ca-bundle.pem",
  "/etc/ssl/cert.pem"};

} // namespace leasehold::internal
