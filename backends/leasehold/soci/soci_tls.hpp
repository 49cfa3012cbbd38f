// SPDX-License-Identifier: Apache-2.0
//
// Makes sure that TLS which a soci: URL asks for is used and verified.
#pragma once

#include "leasehold/url/url_reader.hpp"

#include <soci/soci.h>

#include <string>

namespace leasehold::internal {

/// What is left to check after a login, which SOCI does not let us watch.
struct soci_tls {
  bool is_required = false;

  /// The host that the certificate must name; empty if any will do.
  std::string name;

  /// Checks that `sql` meets these demands.
  fallible<> check(soci::session& sql) const;
};

/// Checks that the files that the URL's TLS needs can be read.
fallible<> check_soci_files(const url& where);

/// Reads the URL's parameters for TLS, and refuses those that are unsafe.
/// `libpq_version` is called only if the URL depends on it.
soci_tls take_soci_tls(url_reader& in, int (*libpq_version)());

} // namespace leasehold::internal
