// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/entities/task.hpp"

#include <atomic>
#include <chrono>
#include <functional>
#include <utility>
#include <vector>

namespace leasehold::app {

/// Sends many requests for an actor that accepts tasks, and wakes it once, when
/// all are answered. CAF 0.17 would search all its open requests for each
/// reply, at a cost that would be taken for the store's.
class burst {
public:
  struct answer {
    /// A grant, an error, or empty for a confirmation.
    caf::message content;
    std::chrono::steady_clock::time_point at;
  };

  using on_answers = std::function<void(std::vector<answer>&)>;

  /// `self` must keep this object until `then` has begun, which gets the
  /// answers in the order of `requests`. There must be at least one.
  void send(caf::event_based_actor* self, const lease_actor& to,
            std::vector<caf::message> requests, on_answers then) {
    if (!replies_)
      replies_ = internal::inbox::make(self->system(),
                                       std::bind_front(&burst::take, this));
    waiter_ = caf::actor_cast<caf::strong_actor_ptr>(self);
    then_ = std::move(then);
    answers_.resize(requests.size());
    missing_ = requests.size();
    auto receiver = caf::actor_cast<caf::strong_actor_ptr>(to);
    for (std::uint64_t id = 0; auto& each : requests)
      internal::deliver(receiver,
                        {replies_, caf::make_message_id(++id), std::move(each)},
                        self->context());
  }

private:
  /// Runs on the thread that answers.
  void take(internal::inbox&, internal::envelope& got,
            internal::executor* from) {
    if (!got.id.is_response())
      return;
    auto& slot = answers_[internal::answered_request(got.id) - 1];
    slot.at = std::chrono::steady_clock::now();
    if (!got.content.match_elements<confirmation>())
      slot.content = std::move(got.content);
    if (--missing_ == 0)
      internal::deliver(std::exchange(waiter_, nullptr), nullptr,
                        internal::task{[this] { finish(); }}, from);
  }

  void finish() {
    auto all = std::exchange(answers_, {});
    std::exchange(then_, nullptr)(all);
  }

  caf::strong_actor_ptr replies_;
  caf::strong_actor_ptr waiter_;
  on_answers then_;
  std::vector<answer> answers_;
  std::atomic<std::size_t> missing_ = 0;
};

} // namespace leasehold::app
