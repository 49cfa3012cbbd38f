// SPDX-License-Identifier: Apache-2.0
#include "leasehold/support/lent_call.hpp"

#include <utility>

namespace leasehold::internal {

namespace {

thread_local lent_call* current_lent_call = nullptr;

} // namespace

lent_call::lent_call(std::chrono::nanoseconds limit) noexcept
  : reply_by(socket_deadline::clock::now() + limit) {
  current_lent_call = this;
}

lent_call::~lent_call() {
  current_lent_call = nullptr;
}

lent_call* lent_call::current() noexcept {
  return current_lent_call;
}

bool lent_call::leave() noexcept {
  if (current_lent_call != nullptr)
    current_lent_call->is_left_ = true;
  return was_left();
}

bool lent_call::leave_unless_first() noexcept {
  return current_lent_call != nullptr
         && (std::exchange(current_lent_call->has_sent_, true) || was_left())
         && leave();
}

bool lent_call::was_left() noexcept {
  return current_lent_call != nullptr && current_lent_call->is_left_;
}

} // namespace leasehold::internal
