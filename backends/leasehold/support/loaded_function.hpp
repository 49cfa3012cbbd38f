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

/// Looks up a symbol in the library that contains `address`, or in those that
/// it needs. That also finds libraries that were loaded privately.
inline void* symbol_beside(const void* address, const std::string& name) {
  Dl_info place{};
  auto* library = ::dladdr(address, &place) == 0
                    ? nullptr
                    : ::dlopen(place.dli_fname, RTLD_LAZY | RTLD_NOLOAD);
  if (library == nullptr)
    return nullptr;
  auto* result = ::dlsym(library, name.c_str());
  ::dlclose(library);
  return result;
}

} // namespace leasehold::internal
