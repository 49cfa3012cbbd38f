// SPDX-License-Identifier: Apache-2.0
//
// Stand-ins for the functions of C libraries that most runs never call. Each
// loads its library at its first call. The linker then finds no use for that
// library, and the program starts without it (ADR 47).
#pragma once

#include "leasehold/failure.hpp"

#include <atomic>
#include <cstddef>
#include <string>
#include <tuple>

namespace leasehold::app {

/// A function of a library that is loaded on demand. Objects of this class must
/// be global. The first use of one resolves all functions of its library, so
/// that a library that is too old fails at once.
class library_function {
public:
  library_function(const char* library, const char* name) noexcept;

  /// Returns the address of the function. Ends the program if the library
  /// cannot be used.
  void* address() noexcept;

  /// Returns whether the library can be used, and prints why if it cannot.
  bool is_usable() const;

private:
  internal::fallible<> load_library() const;

  static inline library_function* first_ = nullptr;

  const char* library_;
  const char* name_;
  library_function* next_;
  std::atomic<void*> address_{nullptr};
};

template <class Function>
struct signature;

template <class Result, class... Parameters>
struct signature<Result(Parameters...)> {
  using result = Result;

  template <std::size_t Index>
  using parameter = std::tuple_element_t<Index, std::tuple<Parameters...>>;
};

} // namespace leasehold::app

#define LEASEHOLD_PARAMETER(f, i)                                              \
  leasehold::app::signature<decltype(f)>::parameter<i> x##i
#define LEASEHOLD_ARGUMENT(f, i) x##i

#define LEASEHOLD_EACH_0(form, f)
#define LEASEHOLD_EACH_1(form, f) form(f, 0)
#define LEASEHOLD_EACH_2(form, f) LEASEHOLD_EACH_1(form, f), form(f, 1)
#define LEASEHOLD_EACH_3(form, f) LEASEHOLD_EACH_2(form, f), form(f, 2)
#define LEASEHOLD_EACH_4(form, f) LEASEHOLD_EACH_3(form, f), form(f, 3)
#define LEASEHOLD_EACH_5(form, f) LEASEHOLD_EACH_4(form, f), form(f, 4)
#define LEASEHOLD_EACH_6(form, f) LEASEHOLD_EACH_5(form, f), form(f, 5)
#define LEASEHOLD_EACH_7(form, f) LEASEHOLD_EACH_6(form, f), form(f, 6)
#define LEASEHOLD_EACH_8(form, f) LEASEHOLD_EACH_7(form, f), form(f, 7)

/// Declares `real_f`: the function `f` of the file LEASEHOLD_LIBRARY.
#define LEASEHOLD_NEED(f)                                                      \
  static leasehold::app::library_function real_##f{LEASEHOLD_LIBRARY, #f};

#define LEASEHOLD_LOAD(f) reinterpret_cast<decltype(&(f))>(real_##f.address())

/// Defines the stand-in for `f`, which is declared with `count` parameters.
#define LEASEHOLD_FORWARD(f, count)                                            \
  LEASEHOLD_NEED(f)                                                            \
  extern "C" leasehold::app::signature<decltype(f)>::result f(                 \
    LEASEHOLD_EACH_##count(LEASEHOLD_PARAMETER, f)) {                          \
    return LEASEHOLD_LOAD(f)(LEASEHOLD_EACH_##count(LEASEHOLD_ARGUMENT, f));   \
  }
