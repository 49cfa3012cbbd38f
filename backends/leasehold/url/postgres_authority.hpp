// SPDX-License-Identifier: Apache-2.0
//
// Keeps libpq from ignoring the CA that a URL names.
#pragma once

#include "leasehold/identifier.hpp"
#include "leasehold/support/text.hpp"
#include "leasehold/url/url_reader.hpp"

#include <unistd.h>

#include <string>

namespace leasehold::internal {

/// Refuses a URL with `sslrootcert=ca` if libpq may go on unchecked in `mode`.
/// Returns the `sslmode` to connect with. That of `require` is `verify-ca`,
/// which means the same while the file exists, but fails once it is gone.
inline std::string checking_sslmode(const url_reader& in, const std::string& ca,
                                    const std::string& mode) {
  if (is_one_of(mode, {"verify-ca", "verify-full"}))
    return mode;
  if (mode != "require" || ca == "system")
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

} // namespace leasehold::internal
