// SPDX-License-Identifier: Apache-2.0
//
// Makes libpq check the server against the CA that a URL names.
#pragma once

#include "leasehold/identifier.hpp"
#include "leasehold/support/system_authorities.hpp"
#include "leasehold/support/text.hpp"
#include "leasehold/url/url_reader.hpp"

#include <unistd.h>

#include <cstdlib>
#include <string>

namespace leasehold::internal {

/// Refuses a URL with `sslrootcert=ca` if libpq may go on unchecked in `mode`.
/// Returns the `sslmode` to connect with. That of `require` is `verify-ca`,
/// which means the same while the file exists, but fails once it is gone.
inline std::string checking_sslmode(const url_reader& in, const std::string& ca,
                                    const std::string& mode) {
  // Anybody can get a certificate from the system's authorities, so it proves
  // nothing but its name.
  if (ca == "system") {
    if (in.has("sslmode") && mode != "verify-full")
      in.refuse("has sslrootcert=system, but sslmode is " + printable(mode)
                + ", so anybody's certificate may pass; add "
                  "sslmode=verify-full in its place");
    return "verify-full";
  }
  if (is_one_of(mode, {"verify-ca", "verify-full"}))
    return mode;
  if (mode != "require")
    in.refuse("has sslrootcert, but "
              + (mode.empty() ? "no sslmode" : "sslmode is " + printable(mode))
              + ", so the server's certificate may go unchecked; add "
                "sslmode=verify-full, or remove sslrootcert");
  if (::access(ca.c_str(), F_OK) != 0)
    in.refuse("has sslrootcert=" + printable(ca)
              + ", but that file is missing, so the server's certificate "
                "would go unchecked; correct the path, or remove sslrootcert");
  return "verify-ca";
}

/// The `sslrootcert` with which libpq trusts the system's authorities. Before
/// version 16 it takes "system" for a file's name, so it gets their file.
inline std::string system_sslrootcert(const url_reader& in, int libpq_version) {
  constexpr int first_with_system = 160000;
  if (libpq_version >= first_with_system)
    return "system";
  if (const auto* file = ::secure_getenv("SSL_CERT_FILE");
      file != nullptr && *file != '\0')
    return file;
  for (const auto* file : system_authority_files)
    if (::access(file, F_OK) == 0)
      return file;
  in.refuse("has sslrootcert=system, for which libpq before version 16 needs a "
            "file of the system's CA certificates, and there is none; install "
            "those, set SSL_CERT_FILE, or name a file in sslrootcert");
}

} // namespace leasehold::internal
