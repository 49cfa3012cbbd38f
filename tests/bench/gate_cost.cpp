// SPDX-License-Identifier: Apache-2.0
//
// This program measures the cost of a worker's gate, which checks the lease's
// window before each message. The same actor class handles a full mailbox
// alternately with and without a gate.
#include "leasehold/backend/memory.hpp"
#include "leasehold/leasehold.hpp"

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <future>

using namespace leasehold;

namespace {

constexpr int messages = 100'000;

class sink : public caf::event_based_actor {
public:
  sink(caf::actor_config& cfg, const assignment&, std::promise<double>* result)
    : caf::event_based_actor(cfg), result_(result) {
    // nop
  }

protected:
  caf::behavior make_behavior() override {
    for (int i = 1; i <= messages; ++i)
      post(this, i).send(caf::actor{this});
    return {[this, began = std::chrono::steady_clock::now()](int i) {
      if (i < messages)
        return;
      std::chrono::duration<double, std::nano> took
        = std::chrono::steady_clock::now() - began;
      result_->set_value(took.count() / messages);
      quit();
    }};
  }

private:
  std::promise<double>* result_;
};

double median(std::vector<double> xs) {
  std::ranges::sort(xs);
  return xs[xs.size() / 2];
}

} // namespace

int main() try {
  lease_system sys;
  auto store = spawn_backend(sys, std::make_unique<backend::memory_store>());
  lease_options who;
  who.holder_id = "a";
  auto lease = *spawn_lease(sys, store, who);
  caf::scoped_actor self{sys};
  assignment job;
  post(self, acquire_request{"w"})
    .request(lease, caf::infinite)
    .receive(
      [&](const grant& won) {
        job.hold = won.hold;
        job.window = won.window;
      },
      [](const caf::error& why) { throw std::runtime_error{render(why)}; });
  std::vector<double> plain;
  std::vector<double> extra;
  for (int round = 0; round < 101; ++round) {
    std::promise<double> without;
    self->wait_for(sys.spawn<sink>(job, &without));
    plain.push_back(without.get_future().get());
    std::promise<double> with;
    self->wait_for(internal::spawn_worker<sink>(sys, job, &with));
    extra.push_back(with.get_future().get() - plain.back());
  }
  std::printf(
    "a message takes %.0f ns, and the gate adds %.0f ns (target: 50)\n",
    median(plain), median(extra));
  caf::anon_send_exit(lease, caf::exit_reason::user_shutdown);
  return median(extra) <= 50 ? 0 : 1;

} catch (const std::exception& why) {

  std::fprintf(stderr, "%s\n", why.what());
  return 1;
}
