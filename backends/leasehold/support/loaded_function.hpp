// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <dlfcn.h>

#include <string>

namespace leasehold::internal {

/// The prefix that the tarball adds to the names of its bundled libraries and
/// of their functions (ADR 72). It is empty in other builds.
inline std::string private_prefix() {
  auto* found = ::dlsym(RTLD_DEFAULT, "leasehold_private_prefix");
  return found != nullptr ? static_cast<const char*>(found) : "";
}

/// Looks up a function of a library that is loaded but that we do not link.
template <class Function>
bool find_loaded(Function*& function, const char* name) {
  function = reinterpret_cast<Function*>(
    ::dlsym(RTLD_DEFAULT, (private_prefix() + name).c_str()));
  return function != nullptr;
}

} // namespace leasehold::internal
