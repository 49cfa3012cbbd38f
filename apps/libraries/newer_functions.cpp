// SPDX-License-Identifier: Apache-2.0
// Two functions that GCC 16 expects of libstdc++, and that the system's may
// lack. Those in libstdc++.a would bring a second std::cout and a second
// terminate handler along. See cmake/LeaseholdRuntime.cmake.
#include <cxxabi.h>

#include <exception>
#include <ios>

// NOLINTBEGIN(bugprone-reserved-identifier): the ABI prescribes the names.
extern "C" {

/// <iostream> refers to `std::ios_base_library_init()` to demand a libstdc++
/// that constructs the standard streams by itself. Here we construct them,
/// before any other static object.
[[gnu::visibility("hidden"), gnu::constructor(101)]] void
_ZSt21ios_base_library_initv() {
  static const std::ios_base::Init streams;
}

/// The compiler calls this when an exception leaves a noexcept function.
[[noreturn]] void __cxa_call_terminate(void* exception) noexcept {
  if (exception != nullptr)
    abi::__cxa_begin_catch(exception);
  std::terminate();
}

} // extern "C"
// NOLINTEND(bugprone-reserved-identifier)
