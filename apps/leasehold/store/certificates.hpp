// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/open.hpp"
#include "leasehold/config/options.hpp"
#include "leasehold/tls/certificate_dates.hpp"

#include <string>
#include <string_view>

namespace leasehold::app {

struct certificate_status {
  /// "node" or "store".
  std::string use;
  internal::certificate_term term;
};

/// The CA and the certificate that a store's URL names, if any.
tls_files certificates_of(const backend::store_source& source);

/// Names those that are not valid, unless the store's `error` does.
void explain_certificates(const backend::store_source& source,
                          std::string_view error);

/// Fails unless those of the store and of the node can be used now, and warns
/// of those that expire soon.
void require_certificates(const backend::store_source& source,
                          const config::network_options& network);

} // namespace leasehold::app
