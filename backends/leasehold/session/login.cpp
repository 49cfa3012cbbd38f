// SPDX-License-Identifier: Apache-2.0
#include "leasehold/session/login.hpp"

#include <utility>

namespace leasehold::internal {

login_source::login_source(credentials of_url,
                           std::function<credentials()> read)
  : of_url_(std::move(of_url)), read_(std::move(read)) {
  // nop
}

credentials login_source::current() {
  std::lock_guard guard{mtx_};
  if (!known_)
    known_ = read_ ? read_() : of_url_;
  if (known_->user.empty())
    known_->user = of_url_.user;
  return *known_;
}

bool login_source::has_changed(const credentials& refused) {
  forget();
  return current() != refused;
}

void login_source::forget() {
  std::lock_guard guard{mtx_};
  known_.reset();
}

} // namespace leasehold::internal
