// SPDX-License-Identifier: Apache-2.0
//
// The lifetime of a client, and the calls that hold no lease.
#include "leasehold/blocking.hpp"
#include "leasehold/blocking/host.hpp"
#include "leasehold/vacuum.hpp"

#include <utility>

namespace leasehold::blocking {

client::client(const store_factory& open, client_options options) {
  auto real = to_lease_options(options);
  auto sessions = open_sessions(open, options.sessions);
  if (auto err = check(real))
    throw error{to_failure(err)};
  impl_ = make_host<impl>(std::move(real), std::move(sessions));
  impl_->sweep_observer = std::move(options.sweep_observer);
}

client::client(client&&) noexcept = default;

client& client::operator=(client&& other) noexcept {
  if (impl_ && impl_ != other.impl_)
    impl_->end();
  impl_ = std::move(other.impl_);
  return *this;
}

client::~client() {
  // Shut the client's actors down explicitly, because calls on other threads
  // may still keep `impl_` alive.
  if (impl_)
    impl_->end();
}

result<prior> client::read(const token& tok) {
  auto owner = impl_;
  return owner->ask<prior>(read_request{tok});
}

result<std::uint64_t> client::sweep(duration retention, bool include_expired) {
  auto owner = impl_;
  vacuum_options options;
  options.store = owner->store();
  options.retention = retention;
  options.include_expired = include_expired;
  options.observer = owner->sweep_observer;
  caf_scope scope;
  auto vacuum = spawn_vacuum(owner->system(), std::move(options));
  if (!vacuum)
    return to_failure(vacuum.error());
  // The request needs no timeout, because the `vacuum` actor has one of its
  // own.
  auto got = owner->call<swept>(*vacuum, sweep_now{});
  caf::anon_send_exit(*vacuum, caf::exit_reason::user_shutdown);
  if (!got.ok())
    return got.why();
  return got->deleted;
}

} // namespace leasehold::blocking
