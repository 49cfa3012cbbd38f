// SPDX-License-Identifier: Apache-2.0
//
// The table of all kinds of store that have a URL.
#pragma once

#include "leasehold/session/source_parts.hpp"

#include <atomic>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold::internal {

/// The entry points of a store. A program has them only if it links that
/// store's library.
struct store_client {
  /// Reads a URL of this store. Connects to nothing. Throws
  /// `invalid_input`.
  source_parts (*configure)(const std::string&, const backend::store_options&);

  /// The client library, if there is one.
  std::string_view library = {};
  std::string (*library_version)() = nullptr;

  /// Returns the store URL for the database that a SOCI session is connected
  /// to. The URL ends with `?` or `&`. Throws `invalid_input`, or SOCI's
  /// exceptions.
  std::string (*url_of)(soci::session&) = nullptr;
};

struct store_driver {
  std::string_view scheme;

  /// Other schemes that mean the same.
  std::vector<std::string_view> aliases;

  /// The server's default port. Empty if its URL has no hosts.
  std::string_view port;

  /// Tells the user how to enable this store in a program that lacks it.
  std::string advice;

  mutable std::atomic<const store_client*> client{nullptr};
};

/// Makes URLs of `scheme` usable.
void link_client(std::string_view scheme, const store_client& client);

/// Begins the definition of the function in which a store's library calls
/// `link_client`. It runs before the constructors of a program's global
/// objects, which may open a store. The macro also defines the empty function
/// leasehold_link_NAME. The linker is told to keep that symbol, and so links
/// the file that uses the macro (ADR 44).
#define LEASEHOLD_STORE_LINK(name)                                             \
  extern "C" void leasehold_link_##name() {                                    \
  }                                                                            \
  [[gnu::constructor(101)]] static void link_##name()

std::span<const store_driver> store_drivers();

/// Finds a driver by scheme or alias; null if there is none.
const store_driver* find_driver(std::string_view scheme);

/// Throws `invalid_input` if this program has not linked the driver's store.
const store_client& client_of(const store_driver& driver);

} // namespace leasehold::internal
