// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/open.hpp"
#include "leasehold/config/options.hpp"
#include "leasehold/tls/certificate_dates.hpp"

#include <string>
#include <string_view>

namespace leasehold::app {

struct certificate_status {
  /// What the certificate is for: "node" or "store".
  std::string use;
  internal::certificate_term term;
};

/// The CA and the certificate that a store's URL names, if any.
tls_files certificates_of(const backend::store_source& source);

/// Prints which of the store's certificates are not valid, unless `error`
/// already names them.
void explain_certificates(const backend::store_source& source,
                          std::string_view error);

/// Fails unless the certificates of the store and of the node can be used now,
/// and warns of those that expire soon.
void require_certificates(const backend::store_source& source,
                          const config::network_options& network);

} // namespace leasehold::app
