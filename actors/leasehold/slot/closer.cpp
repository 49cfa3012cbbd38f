// SPDX-License-Identifier: Apache-2.0
#include "leasehold/slot/closer.hpp"

#include "leasehold/compat/placement.hpp"

#include <utility>

namespace leasehold::internal {

namespace {

class closer : public closer_actor::base {
public:
  closer(caf::actor_config& cfg, lease_actor lease, checkpoint_request state,
         release_request release)
    : closer_actor::base(cfg), lease_(std::move(lease)),
      state_(std::move(state)), release_(std::move(release)) {
    // nop
  }

protected:
  behavior_type make_behavior() override {
    return {[this](const close_run&) -> caf::result<run_report> {
      promise_ = make_response_promise<run_report>();
      auto result = promise_;
      post(this, std::move(state_))
        .request(lease_, caf::infinite)
        .then([this](const confirmation&) { release(); },
              [this](caf::error& err) { answer(std::move(err)); });
      return result;
    }};
  }

private:
  void release() {
    post(this, std::move(release_))
      .request(lease_, caf::infinite)
      .then([this](const confirmation&) { answer(run_report{}); },
            [this](const caf::error& err) {
              answer(failed_run(cleanup_code(err), render(err)));
            });
  }

  template <class T>
  void answer(T what) {
    promise_.deliver(std::move(what));
    quit();
  }

  void on_exit() override {
    // The promise holds a reference to this actor.
    promise_ = {};
  }

  lease_actor lease_;
  checkpoint_request state_;
  release_request release_;
  caf::typed_response_promise<run_report> promise_;
};

} // namespace

closer_actor spawn_closer(caf::actor_system& sys, lease_actor lease,
                          checkpoint_request state, release_request release) {
  return spawn_placed<closer>(sys, senders_thread, std::move(lease),
                              std::move(state), std::move(release));
}

ec cleanup_code(const caf::error& err) {
  return err == caf::sec::request_timeout ? ec::deadline_exceeded
                                          : code_of(err);
}

} // namespace leasehold::internal
