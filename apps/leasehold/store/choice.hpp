// SPDX-License-Identifier: Apache-2.0
//
// Chooses the store: --store, then LEASEHOLD_STORE, then the file.
#pragma once

#include "leasehold/backend/open.hpp"
#include "leasehold/config/load.hpp"
#include "leasehold/globals.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace leasehold::app {

/// A store, or the exit code of the message that was printed.
struct store_choice {
  std::optional<backend::store_source> source;
  int exit_code = 0;
};

/// The store of `--store` or LEASEHOLD_STORE, with what else the configuration
/// file says of it, or the store of that file.
store_choice choose_store(const globals& flags);

/// Opens the store that a configuration names.
store_choice open_store(const config::file& settings);

/// The value of `--timeout`, or `otherwise` if it was not given. Nothing if it
/// is no good, which has been said.
std::optional<duration> timeout_of(const globals& flags, duration otherwise);

/// "--store" or "LEASEHOLD_STORE"; empty if neither names a store.
std::string_view giver_of_store(const globals& flags);

/// Whether --config names the file, and not LEASEHOLD_CONFIG.
bool is_file_given(const globals& flags);

/// Puts the store that was given in the place of the file's. Returns whether
/// the variable did that to another store: people forget what they exported.
bool use_given_store(const globals& flags, config::file& settings);

/// What to warn of then; `store` is the one that is used, as it may be shown.
std::string explain_given_store(const globals& flags, std::string_view store);

/// " -c leasehold.yaml": what a command that a message proposes needs to find
/// the same store. Empty if variables name it, or if there is a password in it.
std::string store_flags(const globals& flags);

} // namespace leasehold::app
