// SPDX-License-Identifier: Apache-2.0
#include "leasehold/fleet_actor/actor_store.hpp"

#include "leasehold/backend/calls.hpp"

#include <utility>

namespace leasehold::fleet {

namespace {

class actor_store : public backend::store {
public:
  actor_store(caf::actor_system& sys, backend_actor target, duration timeout)
    : self_(sys), target_(std::move(target)), timeout_(timeout) {
    // nop
  }

  std::vector<backend::outcome>
  execute(std::span<const backend::operation> ops) override {
    std::vector<backend::outcome> result;
    post(self_, store_request{{ops.begin(), ops.end()}, within(timeout_)})
      .request(target_, answer_limit())
      .receive([&](store_reply& x) { result = std::move(x.outcomes); },
               [&](const caf::error& err) {
                 result.assign(ops.size(), no_answer<backend::outcome>(err));
               });
    return result;
  }

  backend::listing list(const backend::list_query& query) override {
    backend::listing result;
    post(self_, list_request{query, within(timeout_)})
      .request(target_, answer_limit())
      .receive([&](backend::listing& x) { result = std::move(x); },
               [&](const caf::error& err) {
                 result = no_answer<backend::listing>(err);
               });
    return result;
  }

  backend::sweep_result sweep(const backend::sweep_query&) override {
    return no_answer<backend::sweep_result>(fail(ec::invalid_argument));
  }

private:
  caf::timespan answer_limit() const {
    return timeout_ + std::chrono::seconds{1};
  }

  template <class Answer>
  static Answer no_answer(const caf::error& err) {
    return internal::failed_with<Answer>(code_of(err), render(err));
  }

  caf::scoped_actor self_;
  backend_actor target_;
  duration timeout_;
};

} // namespace

backend::store_ptr as_store(caf::actor_system& sys, backend_actor target,
                            duration timeout) {
  return std::make_unique<actor_store>(sys, std::move(target), timeout);
}

} // namespace leasehold::fleet
