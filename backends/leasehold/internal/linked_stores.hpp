// SPDX-License-Identifier: Apache-2.0
//
// The library of each store adds it to the table of drivers before `main`. No
// program calls into that library, so a linker would drop it. Its CMake target
// and its pkg-config file therefore define a macro that makes a reference here.
#pragma once

/// Heads the function that adds a store. It runs before the constructors of a
/// program's global objects, which may open a store.
#define LEASEHOLD_STORE_LINK(name)                                             \
  extern "C" void leasehold_link_##name() {                                    \
  }                                                                            \
  [[gnu::constructor(101)]] static void link_##name()

#define LEASEHOLD_KEEP_STORE(name)                                             \
  extern "C" void leasehold_link_##name();                                     \
  [[gnu::used]] inline constexpr auto keeps_##name = &leasehold_link_##name;

namespace leasehold::internal {

#ifdef LEASEHOLD_LINKS_SQLITE
LEASEHOLD_KEEP_STORE(sqlite)
#endif
#ifdef LEASEHOLD_LINKS_POSTGRESQL
LEASEHOLD_KEEP_STORE(postgresql)
#endif
#ifdef LEASEHOLD_LINKS_MYSQL
LEASEHOLD_KEEP_STORE(mysql)
#endif
#ifdef LEASEHOLD_LINKS_REDIS
LEASEHOLD_KEEP_STORE(redis)
#endif

} // namespace leasehold::internal

#undef LEASEHOLD_KEEP_STORE
