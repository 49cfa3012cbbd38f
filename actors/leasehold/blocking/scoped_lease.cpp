// SPDX-License-Identifier: Apache-2.0
#include "leasehold/blocking.hpp"

#include <exception>
#include <utility>

namespace leasehold::blocking {

scoped_lease::scoped_lease(held_lease lease) noexcept
  : held_lease(std::move(lease)), exceptions_(std::uncaught_exceptions()) {
  // nop
}

scoped_lease::scoped_lease(scoped_lease&& other) noexcept
  : scoped_lease(static_cast<held_lease&&>(other)) {
  // nop
}

scoped_lease& scoped_lease::operator=(scoped_lease&& other) noexcept {
  if (this != &other) {
    end();
    held_lease::operator=(std::move(other));
  }
  return *this;
}

scoped_lease::~scoped_lease() {
  end();
}

void scoped_lease::end() noexcept {
  if (!held())
    return;
  auto is_cut_short
    = std::uncaught_exceptions() > exceptions_ || stop_requested();
  auto mode = is_cut_short ? exit_mode::abandoned : exit_mode::finished;
  try {
    (void)release(mode);
  } catch (const std::exception&) {
    // Out of memory: the lease lapses.
  }
}

} // namespace leasehold::blocking
