// SPDX-License-Identifier: Apache-2.0
#include "on_demand.hpp"

#include "leasehold/exit_code.hpp"
#include "leasehold/support/loaded_function.hpp"
#include "leasehold/support/transient_error.hpp"
#include "leasehold/text/output.hpp"

#include <dlfcn.h>

#include <cerrno>
#include <cstring>
#include <utility>

namespace leasehold::app {

namespace {

/// Whether dlopen has failed for lack of memory or descriptors. It gives its
/// reason only as text.
bool is_shortage(const std::string& why) {
  return why.find("failed to map segment") != why.npos
         || std::ranges::any_of(internal::transient_codes, [&](int code) {
              return why.ends_with(std::generic_category().message(code));
            });
}

} // namespace

library_function::library_function(const char* library,
                                   const char* name) noexcept
  : library_(library), name_(name), next_(std::exchange(first_, this)) {
  // nop
}

void* library_function::address() noexcept {
  if (address_ == nullptr) {
    // Preserve errno: callers may read it after a function that does not set
    // it.
    auto error = errno;
    if (auto loaded = load_library(); !loaded) {
      const auto& why = loaded.error().detail;
      fail_at_once(is_shortage(why) ? exit_code::shortage
                                    : exit_code::bad_config,
                   "cannot load a library that this command needs: " + why);
    }
    errno = error;
  }
  return address_;
}

bool library_function::is_usable() const {
  auto loaded = load_library();
  if (!loaded)
    print_diagnostic(loaded.error().detail);
  return loaded.has_value();
}

internal::fallible<> library_function::load_library() const {
  auto prefix = internal::private_prefix();
  // RTLD_GLOBAL makes the library behave as if it were linked, since its own
  // plug-ins need its symbols.
  auto* handle = ::dlopen((prefix + library_).c_str(), RTLD_LAZY | RTLD_GLOBAL);
  if (handle == nullptr) {
    std::string why = ::dlerror();
    if (is_shortage(why))
      return internal::fail_with(ec::config_invalid, why);
    if (!prefix.empty())
      return internal::fail_with(
        ec::config_invalid,
        why + "; unpack the whole tarball of leasehold again");
    return internal::fail_with(ec::config_invalid,
                               why + "; install the package that has "
                                 + library_ + ", or reinstall leasehold");
  }
  for (auto* x = first_; x != nullptr; x = x->next_) {
    if (std::strcmp(x->library_, library_) != 0)
      continue;
    x->address_ = ::dlsym(handle, (prefix + x->name_).c_str());
    if (x->address_ == nullptr)
      return internal::fail_with(
        ec::config_invalid, std::string{library_} + " is too old: it lacks "
                              + x->name_ + "; upgrade the package that has it");
  }
  return {};
}

} // namespace leasehold::app
