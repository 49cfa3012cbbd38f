// SPDX-License-Identifier: Apache-2.0
//
// How a nested `leasehold` gets the store of the one that runs it. The URL may
// hold a password, so it travels through the command's socket, and appears in
// no command line and no variable.
#pragma once

#include "leasehold/backend/open.hpp"
#include "leasehold/config/options.hpp"

#include <optional>
#include <string>

namespace leasehold::app {

/// The URL, the table and the sources of the password, in a form that holds in
/// any working directory. It also has the identity that `source` keeps to.
std::string for_nested_commands(const config::store_options& store,
                                const backend::store_source& source);

/// What `for_nested_commands` has returned in the `leasehold` that runs this
/// process. Nothing if there is none, or if that is a pool. Fails if it does
/// not answer. It is asked once.
const std::optional<config::store_options>& outer_store();

} // namespace leasehold::app
