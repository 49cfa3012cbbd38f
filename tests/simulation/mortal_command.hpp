// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/fleet/control.hpp"

#include "simulation/stage.hpp"

#include <memory>
#include <optional>

namespace leasehold::proof {

/// Gives an operator's command, on a simulated machine of its own, access to
/// the store and a way to wait. The command counts as killed after `steps`
/// calls to the store, so all its further calls fail.
class mortal_command : public backend::store {
public:
  mortal_command(stage& world, std::size_t place, std::int64_t steps)
    : world_(world),
      who_(world.outside().join(place, "operator", [](auto&) {})),
      steps_(steps) {
    // nop
  }

  ~mortal_command() override {
    world_.outside().leave(who_);
  }

  std::vector<backend::outcome>
  execute(std::span<const backend::operation> ops) override {
    using outcomes = std::vector<backend::outcome>;
    if (--steps_ < 0)
      return outcomes(ops.size(), unavailable<backend::outcome>());
    return await<outcomes>([&](auto then) {
      world_.outside().send(who_, {ops.begin(), ops.end()}, then);
    });
  }

  backend::listing list(const backend::list_query& query) override {
    if (--steps_ < 0)
      return unavailable<backend::listing>();
    return await<backend::listing>(
      [&](auto then) { world_.outside().list(who_, query, then); });
  }

  backend::sweep_result sweep(const backend::sweep_query&) override {
    return {};
  }

  fleet::waiter waiter() {
    return [this](duration time) {
      pass(time.count() * microsecond);
      return steps_ >= 0;
    };
  }

private:
  template <class Answer>
  static Answer unavailable() {
    Answer result;
    result.code = ec::unavailable;
    return result;
  }

  template <class Answer, class F>
  Answer await(F ask) {
    auto result = std::make_shared<std::optional<Answer>>();
    ask([result](Answer& got) { *result = got; });
    while (!*result)
      pass(2 * millisecond);
    return std::move(**result);
  }

  void pass(ticks time) {
    world_.run_until(world_.outside().now() + time);
  }

  stage& world_;
  std::size_t who_;
  std::int64_t steps_;
};

} // namespace leasehold::proof
