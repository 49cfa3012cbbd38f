// SPDX-License-Identifier: Apache-2.0
#include "leasehold/blocking/host.hpp"

#include "leasehold/backend/store_requests.hpp"
#include "leasehold/backend_actor.hpp"
#include "leasehold/blocking/open_call.hpp"
#include "leasehold/lease_actor.hpp"

namespace leasehold::blocking {

namespace {

// Beyond the store timeout: a LEASE answers by itself within a second of it.
constexpr auto answer_slack = std::chrono::seconds{2};

// The sessions that spawn_backends opens for renewals and sweeps.
constexpr std::size_t extra_sessions = 2;

// Each thread or task that locks needs one LOCK at a time.
constexpr std::size_t most_idle_locks = 256;

thread_local const host* running_host = nullptr;

} // namespace

failure cancelled(std::string detail) {
  return {ec::cancelled, ec::none, std::move(detail)};
}

failure client_is_gone() {
  return cancelled("the client was destroyed");
}

host::config::config() {
  if (auto err
      = apply({"caf.scheduler.policy=sharing", "caf.scheduler.max-threads=1"}))
    throw blocking::error{to_failure(err)};
}

host::host(lease_options options, std::vector<backend::store_ptr> sessions)
  : random(options.random), sys_(cfg_) {
  sys_.spawn([this] { running_host = this; });
  // The order stays, because the first session may be connected already.
  auto next = [pos = sessions.begin()]() mutable { return std::move(*pos++); };
  store_ = sessions.size() > 1 ? leasehold::internal::spawn_backends(
             sys_, next, sessions.size() - extra_sessions)
                               : spawn_backend(sys_, next());
  answer_limit_ = leasehold::internal::timeout_on(store_, options.store_timeout)
                  + answer_slack;
  lease_ = *spawn_lease(sys_, store_, std::move(options));
}

host::~host() {
  const caf_scope scope;
  for (const auto& x : std::exchange(idle_locks_, {}))
    caf::anon_send_exit(x, caf::exit_reason::user_shutdown);
  if (begin_end())
    (void)open_call::for_releases(*this)->wait();
}

void host::destroy(host* whom) {
  if (whom != running_host && whom->process_ == ::getpid())
    delete whom;
}

const host* host::running() noexcept {
  return running_host;
}

bool host::begin_end() {
  if (closed_.exchange(true))
    return false;
  caf_scope scope;
  lease_->attach_functor([store = store_](const caf::error&) {
    caf::anon_send_exit(store, caf::exit_reason::user_shutdown);
  });
  caf::anon_send_exit(lease_, caf::exit_reason::user_shutdown);
  return true;
}

void host::end() {
  if (process_ == ::getpid() && begin_end() && is_worth_awaiting(*this))
    (void)open_call::for_releases(*this)->wait();
}

lock_actor host::take_idle_lock() {
  const std::lock_guard guard{idle_mtx_};
  if (idle_locks_.empty())
    return {};
  auto result = std::move(idle_locks_.back());
  idle_locks_.pop_back();
  return result;
}

bool host::keep_idle_lock(const lock_actor& idle) {
  const std::lock_guard guard{idle_mtx_};
  if (idle_locks_.size() == most_idle_locks)
    return false;
  idle_locks_.push_back(idle);
  return true;
}

void host::stop_renewal(const token& tok) {
  caf_scope scope;
  caf::scoped_actor self{sys_};
  post(self, stop_request{tok})
    .request(lease_, std::chrono::duration_cast<caf::timespan>(answer_limit_))
    .receive([] {}, [](const caf::error&) {});
}

lease_options to_lease_options(client_options& x) {
  lease_options result;
  result.holder_id = std::move(x.holder_id);
  result.contact = std::move(x.contact);
  result.ttl = x.ttl;
  result.renew = x.renew;
  result.margin = x.margin;
  result.warn_below = x.warn_below;
  result.retry = x.retry;
  result.store_timeout = x.store_timeout;
  result.max_state_bytes = x.max_state_bytes;
  result.observer = std::move(x.observer);
  result.clock = x.clock != nullptr
                   ? x.clock
                   : &leasehold::internal::system_window_clock();
  result.random
    = x.random ? std::move(x.random) : leasehold::internal::system_random();
  result.abort_on_overrun = x.abort_on_overrun;
  // No work runs on the scheduler of a host.
  result.own_threads = false;
  return result;
}

std::vector<backend::store_ptr> open_sessions(const store_factory& open,
                                              std::size_t wanted) {
  error no_store{{ec::nil_backend, ec::config_invalid,
                  std::string{explain(ec::nil_backend)}}};
  if (!open)
    throw no_store;
  std::vector<backend::store_ptr> result;
  auto count = wanted > 1 ? wanted + extra_sessions : 1;
  for (std::size_t i = 0; i < count; ++i) {
    result.push_back(open());
    if (!result.back())
      throw no_store;
  }
  return result;
}

} // namespace leasehold::blocking
