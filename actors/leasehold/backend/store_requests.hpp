// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/calls.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/messages.hpp"
#include "leasehold/protocol/alarms.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <unordered_map>
#include <utility>
#include <vector>

namespace leasehold::internal {

/// A limit for a request of `self`, as far as both have one clock.
template <class Self>
actor_time limit_for(Self* self, const backend_actor& store, duration limit) {
  if (!store || store.node() != self->system().node())
    return within(limit);
  // Also counts the time until it arrives.
  auto end = self->clock().now() + limit;
  return std::chrono::nanoseconds{end.time_since_epoch()}.count();
}

/// Whether an actor is in another process.
template <class Self, class Handle>
bool is_remote(Self* self, const Handle& whom) {
  auto is_ours = !whom || whom->node() == self->system().node();
  return !is_ours;
}

/// What a BACKEND shares about its store.
struct store_facts {
  bool is_in_memory = false;
  /// How long a call of a healthy store may take; zero if that is not long.
  duration slowest_call{0};
};

inline duration slowest_call_of(const backend_actor& store) {
  auto* facts = shared_by<const store_facts>(store);
  return facts != nullptr ? facts->slowest_call : duration::zero();
}

/// How long to wait for an answer of `store`.
inline duration timeout_on(const backend_actor& store,
                           std::optional<duration> given) {
  constexpr duration usual = std::chrono::seconds{5};
  return std::min(given.value_or(std::max(usual, slowest_call_of(store))),
                  max_duration);
}

/// Whether the store is in this process, so that no other can wait for it.
inline bool is_in_memory(const backend_actor& store) {
  auto* facts = shared_by<const store_facts>(store);
  return facts != nullptr && facts->is_in_memory;
}

/// The answer to another process that asks for a grant.
inline caf::error local_only_error(const std::string& work_id) {
  return fail(ec::invalid_argument,
              printable(work_id)
                + " cannot be acquired for another process, because a window "
                  "depends on the clock of its holder; spawn a lease actor "
                  "there, on a store that both reach");
}

/// The reply to `count` operations that have all failed.
inline store_reply failed_reply(std::size_t count, ec code,
                                std::string_view detail) {
  return {std::vector(count, failed_with<backend::outcome>(code, detail))};
}

/// What the limit of the message that `self` handles is on its own clock.
template <class Self>
actor_time limit_here(Self* self, actor_time given) {
  constexpr auto last_point = within(max_duration) - 1;
  if (given > last_point) {
    auto left = std::numeric_limits<actor_time>::max() - given;
    auto now = self->clock().now().time_since_epoch();
    return std::chrono::nanoseconds{now}.count() + left;
  }
  return is_remote(self, self->current_sender()) ? 0 : given;
}

/// The requests of one actor to its store, each answered once: by the store, or
/// when its time is up.
///
/// Limits are kept here rather than in CAF, whose clock has a thread that every
/// limit of its own wakes twice: once to set it, once to take it back.
class store_requests {
public:
  using on_reply = std::function<void(store_reply&)>;

  /// `limit`: how long the store may take to begin.
  store_requests(backend_actor store, duration limit)
    : store_(std::move(store)), limit_(limit) {
    // nop
  }

  const backend_actor& store() const noexcept {
    return store_;
  }

  /// Asks. `then` gets one outcome for each operation, whatever happens, on a
  /// turn of `self`; `to` is a handle to it, for `wake`.
  template <class Self, class Handle>
  void send(Self* self, const Handle& to, std::vector<backend::operation> ops,
            on_reply then) {
    auto id = ++last_id_;
    auto now = self->clock().now();
    waiting_.emplace(id, waiting{ops.size(), std::move(then)});
    limits_.set(id, now + limit_ + slack);
    limits_.arm(self, to);
    post(self, store_request{std::move(ops), limit_for(self, store_, limit_)})
      .request(store_, caf::infinite)
      .then(
        [this, id](store_reply& reply) {
          auto node = take(id);
          if (node && reply.outcomes.size() != node.mapped().count)
            fail(node.mapped(), ec::unknown_outcome,
                 "the store returned the wrong number of outcomes");
          else if (node)
            node.mapped().then(reply);
        },
        [this, id](const caf::error& err) {
          if (auto node = take(id))
            fail(node.mapped(), code_of(err), render(err));
        });
  }

  /// Part of what `self` does on `wake`.
  template <class Self, class Handle>
  void look(Self* self, const Handle& to) {
    auto now = self->clock().now();
    while (auto id = limits_.pop_due(now))
      if (auto node = take(*id))
        fail(node.mapped(), ec::unknown_outcome,
             "the store did not answer within "
               + format_duration(limit_ + slack));
    limits_.arm(self, to);
  }

  /// Answers all that wait.
  void fail_all(ec code, const std::string& detail) {
    for (auto& [id, x] : std::exchange(waiting_, {}))
      fail(x, code, detail);
    limits_.clear();
  }

  /// For on_exit: nobody is answered any more.
  void clear() {
    store_ = nullptr;
    waiting_.clear();
    limits_.clear();
  }

private:
  // It answers by itself when its time is up.
  static constexpr duration slack = std::chrono::seconds{1};

  struct waiting {
    std::size_t count;
    on_reply then;
  };

  using requests = std::unordered_map<std::uint64_t, waiting>;

  requests::node_type take(std::uint64_t id) {
    limits_.clear(id);
    return waiting_.extract(id);
  }

  static void fail(waiting& x, ec code, const std::string& detail) {
    auto reply = failed_reply(x.count, code, detail);
    x.then(reply);
  }

  backend_actor store_;
  duration limit_;
  std::uint64_t last_id_ = 0;
  requests waiting_;
  alarms<std::uint64_t> limits_;
};

} // namespace leasehold::internal
