// SPDX-License-Identifier: Apache-2.0
#include "on_demand.hpp"

#include "leasehold/exit_code.hpp"

#include <dlfcn.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>

namespace leasehold::app {

void* load_function(const char* library, const char* name) noexcept {
  // Callers may read it after a call that does not set it.
  auto error = errno;
  // Global, as if it had been linked: its own plug-ins need its symbols.
  if (auto* handle = ::dlopen(library, RTLD_LAZY | RTLD_GLOBAL))
    if (auto* found = ::dlsym(handle, name)) {
      errno = error;
      return found;
    }
  std::fprintf(stderr,
               "leasehold: cannot load a library that this command needs: %s; "
               "install the package that has %s, or reinstall leasehold\n",
               ::dlerror(), library);
  std::_Exit(exit_code::bad_config);
}

} // namespace leasehold::app
