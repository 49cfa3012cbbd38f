// SPDX-License-Identifier: Apache-2.0
//
// The calls of a client that inspect and control the work of all processes that
// share its store.
#include "leasehold/backend/actor_port.hpp"
#include "leasehold/blocking.hpp"
#include "leasehold/blocking/host.hpp"
#include "leasehold/fleet/control.hpp"
#include "leasehold/fleet_actor.hpp"
#include "leasehold/fleet_actor/actor_store.hpp"

#include <utility>

namespace leasehold::blocking {

namespace {

duration timeout_of(const host& owner) {
  return fleet::facts_of(owner.lease())->store_timeout;
}

template <class F>
auto with_store(const std::shared_ptr<host>& owner, F call) {
  caf_scope scope;
  auto got = call(
    *fleet::as_store(owner->system(), owner->store(), timeout_of(*owner)));
  if (!got.ok() && owner->closed())
    got = client_is_gone();
  return got;
}

} // namespace

result<fleet::holder_info> client::find_holder(std::string_view work_id) {
  return with_store(
    impl_, [&](auto& store) { return fleet::read_holder(store, work_id); });
}

result<std::optional<std::string>> client::holder_of(std::string_view work_id) {
  auto got = find_holder(work_id);
  if (!got.ok())
    return got.why();
  return got->held() ? std::optional{std::move(got->holder_id)} : std::nullopt;
}

result<void> client::watch_holder(
  std::string_view work_id,
  const std::function<void(const fleet::holder_info&)>& changed,
  std::stop_token stop) {
  auto owner = impl_;
  // Look the holder up once first, so that an error other than an outage
  // reaches the caller. The watch would retry after such an error for ever.
  if (auto got = find_holder(work_id); !got.ok() && !is_outage(got.why().code))
    return got.why();
  caf_scope scope;
  auto directory
    = *spawn_fleet(owner->system(), owner->store(), timeout_of(*owner));
  scope_exit end_fleet{
    [&] { caf::anon_send_exit(directory, caf::exit_reason::user_shutdown); }};
  caf::scoped_actor self{owner->system()};
  auto me = caf::actor_cast<caf::actor>(self);
  self->monitor(owner->lease());
  post_anon(directory, fleet::watch_holder{std::string{work_id}, me});
  std::stop_callback on_stop{stop, [&] {
                               caf_scope callback_scope;
                               post_anon(me, leasehold::internal::wake{});
                             }};
  while (!stop.stop_requested()) {
    if (owner->closed())
      return client_is_gone();
    self->receive([&](const fleet::holder_info& x) { changed(x); },
                  [](const leasehold::internal::wake&) {},
                  [](const caf::down_msg&) {});
  }
  return {};
}

result<fleet::view> client::read_view() {
  return with_store(impl_, fleet::read_view);
}

result<std::vector<run_record>> client::read_history(std::string_view work_id) {
  return with_store(
    impl_, [&](auto& store) { return fleet::read_history(store, work_id); });
}

result<fleet::pause_report> client::pause(const fleet::pause_request& request,
                                          std::stop_token stop) {
  return with_store(impl_, [&](auto& store) {
    return fleet::pause(store, request, fleet::wait_unless(std::move(stop)));
  });
}

result<fleet::resume_report>
client::resume(const fleet::resume_request& request) {
  return with_store(impl_,
                    [&](auto& store) { return fleet::resume(store, request); });
}

result<fleet::trigger_report>
client::trigger(const fleet::trigger_request& request, std::stop_token stop) {
  return with_store(impl_, [&](auto& store) {
    return fleet::trigger(store, request, fleet::wait_unless(std::move(stop)));
  });
}

result<fleet::reset_report> client::reset(const fleet::reset_request& request) {
  return with_store(impl_,
                    [&](auto& store) { return fleet::reset(store, request); });
}

result<fleet::handover_report>
client::hand_over(const fleet::handover_request& request,
                  std::stop_token stop) {
  return with_store(impl_, [&](auto& store) {
    return fleet::hand_over(store, request,
                            fleet::wait_unless(std::move(stop)));
  });
}

} // namespace leasehold::blocking
