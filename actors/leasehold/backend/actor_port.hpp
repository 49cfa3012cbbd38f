// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/calls.hpp"
#include "leasehold/backend/snapshot_reader.hpp"
#include "leasehold/backend/store_requests.hpp"
#include "leasehold/fleet/port.hpp"
#include "leasehold/peers.hpp"

#include <string>
#include <unordered_map>
#include <utility>

namespace leasehold::fleet {

/// The settings of a LEASE actor that its users, such as pools, need. They
/// never change, so any thread may read them.
struct lease_facts {
  /// A weak reference, because the LEASE drops its store when it ends.
  caf::actor_addr store_address;
  duration store_timeout;
  duration ttl;
  std::string holder_id;
  std::string contact;
  peers_ptr peers;
};

/// The settings of `lease`. Null unless it is the library's own LEASE actor and
/// runs in this process.
const lease_facts* facts_of(const lease_actor& lease);

/// Implements `port`, the interface to the store and the clock, for the actor
/// `self`. That actor must accept `wake` messages, and call `on_wake` for each.
template <class Handle>
class actor_port final : public port {
public:
  actor_port(typename Handle::base* self, backend_actor store, duration limit)
    : self_(self), limit_(limit), requests_(std::move(store), limit) {
    // nop
  }

  actor_port(typename Handle::base* self, const lease_facts& facts)
    : actor_port(self, caf::actor_cast<backend_actor>(facts.store_address),
                 facts.store_timeout) {
    // nop
  }

  /// Called after each callback that delivers an answer of the store. May be
  /// null.
  std::function<void()> after_answer;

  const backend_actor& store() const {
    return requests_.store();
  }

  moment now() override {
    return std::chrono::floor<moment>(self_->clock().now().time_since_epoch());
  }

  void wake_at(moment when) override {
    if (when < tick_at_) {
      tick_at_ = when;
      set_alarm(tick, when);
    }
  }

  void list(backend::list_query query, on_listing then) override {
    auto id = ++last_id_;
    lists_.emplace(id, std::move(then));
    // This timer is a fallback: the store normally reports its own timeout
    // first.
    set_alarm(id, now() + limit_ + std::chrono::seconds{1});
    post(self_, list_request{std::move(query),
                             internal::limit_for(self_, store(), limit_)})
      .request(store(), caf::infinite)
      .then([this, id](backend::listing& got) { answer(id, got); },
            [this, id](const caf::error& err) { give_up(id, render(err)); });
  }

  void execute(std::vector<backend::operation> ops, on_outcomes then) override {
    requests_.send(self_, Handle{self_}, std::move(ops),
                   [this, fn = std::move(then)](store_reply& x) {
                     pass_on(fn, x.outcomes);
                   });
  }

  void get_snapshot(internal::look_request terms, on_snapshot then) override {
    post(self_, terms)
      .request(reader().actor, caf::infinite)
      .then([this,
             then](const internal::look_reply& reply) { pass_on(then, reply); },
            [this, then](const caf::error& why) {
              pass_on(then, failed_snapshot(why, now()));
            });
  }

  moment next_poll(duration interval) override {
    auto start = reader().first_poll;
    return start + ((now() - start) / interval + 1) * interval;
  }

  /// The actor calls this on each `wake` message. Returns whether the time that
  /// `wake_at` has asked for has come.
  bool on_wake() {
    auto is_due = false;
    requests_.look(self_, Handle{self_});
    while (auto id = alarms_.pop_due(self_->clock().now())) {
      if (*id == tick) {
        is_due = true;
        tick_at_ = not_planned;
      } else {
        give_up(*id, "the store did not answer within "
                       + internal::format_duration(limit_));
      }
    }
    alarms_.arm(self_, Handle{self_});
    return is_due;
  }

  /// Drops the store, and the callbacks of `list` and `execute`.
  void close() {
    requests_.clear();
    lists_.clear();
  }

private:
  static constexpr std::uint64_t tick = 0;

  template <class F, class Answer>
  void pass_on(const F& then, Answer&& got) {
    then(std::forward<Answer>(got));
    if (after_answer)
      after_answer();
  }

  const snapshot_reader& reader() {
    if (!snapshot_reader_)
      snapshot_reader_ = snapshot_reader_for(self_->system(), store(), limit_);
    return *snapshot_reader_;
  }

  void set_alarm(std::uint64_t id, moment when) {
    alarms_.set(id, caf::actor_clock::time_point{when});
    alarms_.arm(self_, Handle{self_});
  }

  void answer(std::uint64_t id, backend::listing& got) {
    alarms_.clear(id);
    if (auto node = lists_.extract(id))
      pass_on(node.mapped(), got);
  }

  void give_up(std::uint64_t id, std::string_view detail) {
    auto none
      = internal::failed_with<backend::listing>(ec::unavailable, detail);
    answer(id, none);
  }

  typename Handle::base* self_;
  duration limit_;
  internal::store_requests requests_;
  std::unordered_map<std::uint64_t, on_listing> lists_;
  std::shared_ptr<const snapshot_reader> snapshot_reader_;
  std::uint64_t last_id_ = tick;
  moment tick_at_ = not_planned;
  internal::alarms<std::uint64_t> alarms_;
};

} // namespace leasehold::fleet
