// SPDX-License-Identifier: Apache-2.0
//
// The credentials that a configuration names: `store.url-file`,
// `store.password-file` and `store.password-command`.
#pragma once

#include "leasehold/backend/open.hpp"
#include "leasehold/config/options.hpp"

namespace leasehold::app {

using credentials_reader = std::function<backend::credentials()>;

/// Returns the function for `store_options::get_credentials`. It is empty if
/// the URL contains all credentials.
credentials_reader credentials_from(const config::store_options& store);

/// Calls `read` now, and returns a reader whose first call yields that result
/// or exception. Later calls go to `read`.
credentials_reader read_ahead(credentials_reader read);

} // namespace leasehold::app
