// SPDX-License-Identifier: Apache-2.0
//
// Chooses the store: --store, then LEASEHOLD_STORE and the file, which must
// agree, then that of the `leasehold` that runs this one.
#pragma once

#include "leasehold/backend/open.hpp"
#include "leasehold/config/load.hpp"
#include "leasehold/globals.hpp"
#include "leasehold/session/source_parts.hpp"

#include <string>
#include <string_view>

namespace leasehold::app {

/// Whether the caller will connect to the store or only describe it. For
/// `connect`, a `store.password-command` runs in advance, because it may take
/// longer than the timeout of a call to the store.
enum class store_use : std::uint8_t { connect, describe };

/// The `store` section of the file, if there is one, with `--timeout`.
config::file store_settings(const globals& flags);

/// The store for a one-off command. The file's other store options apply even
/// if `--store` or LEASEHOLD_STORE overrides its URL. Fails if there is none.
backend::store_source choose_store(const globals& flags,
                                   store_use use = store_use::connect);

/// Opens the store that a configuration names.
backend::store_source open_store(const config::file& settings,
                                 store_use use = store_use::connect);

/// Returns the highest state size limit of the file's pools and elections, or
/// `at_least` if that is higher. Each pool also enforces its own limit.
std::size_t largest_state(const config::file& settings, std::size_t at_least);

/// The value of `--timeout`, or `otherwise` by default. Fails if it is invalid.
duration timeout_of(const globals& flags, duration otherwise);

/// Where the store's URL comes from: "--store" or "LEASEHOLD_STORE". Empty if
/// neither names a store.
std::string_view store_origin(const globals& flags);

/// Whether --config names the file, and not LEASEHOLD_CONFIG.
bool is_file_given(const globals& flags);

/// Puts the URL of --store or LEASEHOLD_STORE into `settings`, or that of the
/// outer `leasehold` if nothing names one. Fails if there is no store.
void use_given_store(const globals& flags, config::file& settings);

/// As `use_given_store`, but fails if LEASEHOLD_STORE and the file name
/// different stores. To compare them, it waits out an outage for `patience`.
void settle_store(const globals& flags, config::file& settings,
                  duration patience = {});

/// Returns the flags that a suggested command needs to reach the same store,
/// each with a space before it. The result is empty if none are needed, or if
/// they contain a password.
std::string store_flags(const globals& flags);

/// Whether the store's tokens grow, so that they reveal a late write. Those of
/// plain locks do not.
using internal::has_fencing_tokens;

/// Whether the store's tokens follow its clock.
bool has_clock_tokens(const backend::store_source& source);

} // namespace leasehold::app
