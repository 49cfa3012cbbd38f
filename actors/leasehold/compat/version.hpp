// SPDX-License-Identifier: Apache-2.0
//
// Includes CAF and detects its version.
#pragma once

#include <caf/all.hpp>

#include <string>

#if CAF_MAJOR_VERSION == 0 && CAF_MINOR_VERSION < 18
#  if CAF_MINOR_VERSION < 17
#    error "leasehold needs CAF 0.17.6 or CAF 1.x"
#  endif
#  define LEASEHOLD_CAF_017 1
#elif CAF_MAJOR_VERSION == 0
#  error "leasehold supports CAF 0.17.6 and CAF 1.x, but not 0.18 or 0.19"
#else
#  define LEASEHOLD_CAF_017 0
#  include <caf/default_enum_inspect.hpp>
#  include <caf/init_global_meta_objects.hpp>
#endif
#ifdef LEASEHOLD_WITH_IO
#  include <caf/io/all.hpp>
#endif

namespace leasehold {

namespace detail {

/// CAF's interface for scheduling an actor.
#if LEASEHOLD_CAF_017
using executor = caf::execution_unit;
#else
using executor = caf::scheduler;
#endif

} // namespace detail

namespace internal {

/// The version of CAF that this was compiled with: "0.17.6".
std::string caf_version();

} // namespace internal

} // namespace leasehold
