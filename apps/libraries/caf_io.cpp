// SPDX-License-Identifier: Apache-2.0
//
// The network layer of CAF 0.17.6, which only nodes and their clients use.
// Constructors have no address in C++, so these stand-ins go by symbol. In the
// 64-bit ABIs that on_demand.cmake allows, each of the functions takes at most
// nine words, and returns at most one.
#include "on_demand.hpp"

#include <cxxabi.h>

#include <cstdint>

namespace leasehold::app::caf_io {

using word = std::uint64_t;
using function = word(word, word, word, word, word, word, word, word, word);

#define LEASEHOLD_FORWARD_SYMBOL(f, symbol)                                    \
  static library_function real_##f{LEASEHOLD_CAF_IO_FILE, symbol};             \
  function f asm(symbol);                                                      \
  word f(LEASEHOLD_EACH_8(LEASEHOLD_PARAMETER, f), word last) {                \
    return LEASEHOLD_LOAD(f)(LEASEHOLD_EACH_8(LEASEHOLD_ARGUMENT, f), last);   \
  }

#include "../../actors/leasehold/compat/network/io_symbols.inc"

// The type information of a base class of ours. Types are compared by name.
abi::__class_type_info callee_type asm("_ZTIN3caf2io4basp8instance6calleeE"){
  "N3caf2io4basp8instance6calleeE"};

} // namespace leasehold::app::caf_io
