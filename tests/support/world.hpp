// SPDX-License-Identifier: Apache-2.0
//
// Step-by-step execution with virtual time.
#pragma once

#include "leasehold/caf.hpp"
#include "leasehold/caf_extensions/virtual_time.hpp"

#include <boost/test/unit_test.hpp>

namespace leasehold::test {

/// Hosts an actor system on which nothing happens unless the test says so.
/// Spawn the actors under test without caf::detached.
template <class... Blocks>
class world : public detail::virtual_time<Blocks...> {
public:
  using clock = caf::actor_clock;
  using detail::virtual_time<Blocks...>::run;

  world() : self(this->sys, true) {
    // nop
  }

  ~world() {
    end_all();
  }

  /// Ends all actors, since the system waits for them and they may refer to
  /// each other. A fixture that they look at calls it in its own destructor.
  void end_all() {
    for (auto& addr : spawned_)
      self->send_exit(addr, caf::exit_reason::kill);
    run();
    this->drop_timers();
    run();
  }

  /// Spawns an actor that ends with the test.
  template <class Impl, class... Ts>
  auto spawn(Ts&&... xs) {
    auto hdl = this->sys.template spawn<Impl>(std::forward<Ts>(xs)...);
    spawned_.push_back(hdl.address());
    return hdl;
  }

  /// Ends an actor that somebody else spawned with the test.
  template <class Handle>
  Handle track(Handle hdl) {
    spawned_.push_back(hdl.address());
    return hdl;
  }

  template <class F, class... Ts>
  auto spawn_fn(F f, Ts&&... xs) {
    auto hdl = this->sys.spawn(std::move(f), std::forward<Ts>(xs)...);
    spawned_.push_back(hdl.address());
    return hdl;
  }

  /// As `advance`, but no actor runs: for use inside a message handler.
  void stall(clock::duration_type delta) {
    auto target = this->now() + delta;
    for (auto due = this->next_timer(); due && *due <= target;
         due = this->next_timer())
      this->fire_next_timer();
    this->set_time(target);
  }

  /// Sends a request, processes messages, returns the response or fails.
  template <class R, class Handle, class... Ts>
  R ask(const Handle& to, Ts... xs) {
    std::optional<R> result;
    auto hdl = post(self, std::move(xs)...).request(to, caf::infinite);
    run();
    std::move(hdl).receive(
      [&](R& x) { result = std::move(x); },
      [&](caf::error& e) { BOOST_FAIL("unexpected error: " << to_string(e)); });
    return std::move(*result);
  }

  /// As ask, for requests that must fail.
  template <class R, class Handle, class... Ts>
  caf::error ask_error(const Handle& to, Ts... xs) {
    caf::error result;
    auto hdl = post(self, std::move(xs)...).request(to, caf::infinite);
    run();
    if (error_delay.count() > 0)
      this->advance(error_delay);
    std::move(hdl).receive(
      [&](R& x) {
        BOOST_FAIL("unexpected result: " << caf::deep_to_string(x));
      },
      [&](caf::error& e) { result = std::move(e); });
    return result;
  }

  caf::scoped_actor self;

  /// The time that ask_error lets pass.
  duration error_delay{0};

private:
  std::vector<caf::actor_addr> spawned_;
};

} // namespace leasehold::test
