// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/config/internal/document.hpp"
#include "leasehold/config/internal/keys.hpp"

#include <string_view>

namespace leasehold::config::internal {

/// Matches the keys of a file to the declared options and reads their values.
/// The document is empty if the text is not YAML.
document read_document(std::string_view text, const environment& env,
                       const key_filter& wanted, diagnostics& report);

} // namespace leasehold::config::internal
