// SPDX-License-Identifier: Apache-2.0
#include "leasehold/etcd/login_token.hpp"

#include "leasehold/etcd/errors.hpp"

namespace leasehold::internal::etcd {

std::string login_token::get(login_source& source, const authenticate& ask,
                             duration timeout) {
  auto user = source.current().user;
  std::unique_lock guard{mtx_};
  if (!login_ended_.wait_for(guard, timeout, [this] { return !is_busy_; }))
    throw call_failed{ec::unavailable, "the login takes too long"};
  if (!token_.empty() && used_.user == user)
    return token_;
  token_.clear();
  is_busy_ = true;
  guard.unlock();
  std::exception_ptr error;
  try {
    auto login = source.log_in(
      [&](const credentials& as) { return try_login(as, ask, timeout); },
      [](fallible<>& got) { return got ? nullptr : &got.error().detail; });
    if (!login)
      throw call_failed{login.error().code, login.error().detail};
  } catch (const std::exception&) {
    error = std::current_exception();
  }
  guard.lock();
  is_busy_ = false;
  login_ended_.notify_all();
  if (error)
    std::rethrow_exception(error);
  return token_;
}

fallible<> login_token::try_login(const credentials& as,
                                  const authenticate& ask, duration timeout) {
  constexpr int most_doublings = 3;
  constexpr std::chrono::milliseconds first_pause{500};
  if (as == used_ && limit_clock::now() < refused_until_)
    return fail_with(ec::store_failed, refusal_);
  used_ = as;
  refused_until_ = {};
  // etcd keeps working on a login after we have timed out, so each further
  // attempt gets more time.
  auto factor = 1 << failures_;
  try {
    auto token = ask(as, timeout * factor);
    std::lock_guard guard{mtx_};
    token_ = std::move(token);
    failures_ = 0;
    return {};
  } catch (const call_failed& error) {
    if (error.cure == remedy::no_login)
      return {};
    failures_ = std::min(failures_ + 1, most_doublings);
    if (error.cure != remedy::new_credentials)
      throw;
    refused_until_ = limit_clock::now() + first_pause * factor;
    refusal_ = error.what();
    return fail_with(ec::store_failed, refusal_);
  }
}

void login_token::forget(const std::string& token) {
  std::lock_guard guard{mtx_};
  if (token_ == token)
    token_.clear();
}

} // namespace leasehold::internal::etcd
