// SPDX-License-Identifier: Apache-2.0
//
// Checks the certificate of a MySQL server where libmariadb does not.
#pragma once

#include <cstddef>
#include <string>

namespace leasehold::internal {

/// The first members of MARIADB_TLS, whose header does not compile on its own.
struct mariadb_tls {
  void* data;
  void* transport;
  void* ssl;
};

/// Returns what is wrong with the server's certificate, or null if it is
/// trusted and names `host` (if given). `find(function, name)` looks up the
/// OpenSSL that libmariadb has loaded, so the stores need not link OpenSSL.
template <class Find>
const char* fault_of_certificate(const mariadb_tls& tls, const char* host,
                                 Find find) {
  void* (*certificate_of)(const void*) = nullptr;
  long (*verdict_of)(const void*) = nullptr;
  const char* (*text_of)(long) = nullptr;
  int (*has_name)(void*, const char*, std::size_t, unsigned, char**) = nullptr;
  int (*has_address)(void*, const char*, unsigned) = nullptr;
  if (!find(certificate_of, "SSL_get0_peer_certificate")
      || !find(verdict_of, "SSL_get_verify_result")
      || !find(text_of, "X509_verify_cert_error_string")
      || !find(has_name, "X509_check_host")
      || !find(has_address, "X509_check_ip_asc"))
    return "cannot check the certificate; use a libmariadb that is linked "
           "with a shared OpenSSL 3 or later";
  auto* certificate = certificate_of(tls.ssl);
  if (certificate == nullptr)
    return "the server has no certificate";
  if (auto verdict = verdict_of(tls.ssl); verdict != 0)
    return text_of(verdict);
  if (host != nullptr && has_name(certificate, host, 0, 0, nullptr) != 1
      && has_address(certificate, host, 0) != 1)
    return "Validation of SSL server certificate failed";
  return nullptr;
}

/// The advice for a certificate that does not name `host`.
inline std::string wrong_name_advice(const std::string& host) {
  return "; the server needs a certificate for " + host
         + ": use a host name that its certificate has, or accept any name "
           "with ssl-mode=verify-ca";
}

inline constexpr const char* missing_tls_text
  = "the URL asks for TLS, but the server does not offer it; give the server "
    "a certificate (ssl_cert and ssl_key), or remove TLS from the URL";

} // namespace leasehold::internal
