// SPDX-License-Identifier: Apache-2.0
#include "leasehold/caf_extensions/mailbox.hpp"

#include "leasehold/caf.hpp"
#include "leasehold/caf_extensions/inbox.hpp"

#include <functional>
#include <vector>

namespace leasehold::detail {

bool is_end_of_link(const caf::exit_msg& x) {
  if (x.reason || !x.source)
    return false;
  auto source = caf::actor_cast<caf::strong_actor_ptr>(x.source);
  return !source || internal::is_gone(source);
}

bool is_mail(const caf::mailbox_element& x) {
  const auto& content = x.content();
#if !LEASEHOLD_CAF_017
  if (content.match_elements<caf::action>())
    return false;
#endif
  return !x.mid.is_response() && !content.match_elements<caf::exit_msg>()
         && !content.match_elements<caf::down_msg>()
         && !content.match_elements<caf::timeout_msg>();
}

void send_marker(const caf::strong_actor_ptr& whom,
                 std::function<void()> then) {
  std::shared_ptr<void> on_drop{nullptr,
                                [fn = std::move(then)](void*) { fn(); }};
  // Send a dummy response whose sender is a new inbox, to which nothing else
  // refers. When `whom` drops the response, that inbox is destroyed, and with
  // it `on_drop`, which calls `then`.
  internal::deliver(
    whom, {internal::inbox::make(*whom->home_system,
                                 [kept = std::move(on_drop)](auto&&...) {}),
           marker_id(), caf::make_message(true)});
}

#if !LEASEHOLD_CAF_017

thread_local const caf::abstract_actor* ending_actor = nullptr;

namespace {

/// Wraps the mailbox of an actor. Urgent messages then also overtake those that
/// the actor has fetched already, and a gate, if there is one, checks each
/// message first.
class gated_mailbox final : public caf::abstract_mailbox {
  struct access : caf::scheduled_actor {
    static auto mailbox_member() {
      return &access::mailbox_;
    }

    static auto awaited_member() {
      return &access::awaited_responses_;
    }
  };

public:
  /// Wraps the mailbox of `self`, unless that has been done.
  static gated_mailbox& of(caf::scheduled_actor* self) {
    auto& current = self->*access::mailbox_member();
    if (auto* wrapped = dynamic_cast<gated_mailbox*>(current))
      return *wrapped;
    auto* result = new gated_mailbox{self, current};
    // A concurrent sender may still enqueue into the old mailbox. That is safe,
    // because the wrapper takes its messages from the old mailbox.
    std::atomic_ref{current}.store(result, std::memory_order_release);
    return *result;
  }

  void set_gate(gate* own) {
    gate_.store(own, std::memory_order_release);
  }

  bool has_gate() const {
    return gate_.load(std::memory_order_acquire) != nullptr;
  }

  caf::intrusive::inbox_result push_back(caf::mailbox_element_ptr x) override {
    // On CAF 1.x, a monitor's callback arrives without a sender. If it reports
    // the end of the lease's HOLD actor, set that actor as its sender, so that
    // the gate recognizes it as the down message and lets it pass.
    auto* own = gate_.load(std::memory_order_acquire);
    if (own != nullptr && ending_actor == own->hold()->get() && !x->sender
        && x->mid.is_async())
      x->sender = own->hold();
    auto is_urgent = x->mid.is_urgent_message();
    auto result = inner_->push_back(std::move(x));
    if (is_urgent)
      has_urgent_.store(true, std::memory_order_release);
    return result;
  }

  caf::mailbox_element_ptr pop_front() override {
    if (has_urgent_.load(std::memory_order_relaxed)
        && has_urgent_.exchange(false))
      inner_->size(); // As a side effect, this fetches the new messages.
    auto* own = gate_.load(std::memory_order_relaxed);
    if (own == nullptr)
      return inner_->pop_front();
    while (auto x = inner_->pop_front()) {
      auto verdict = own->enter(*x);
      if (verdict == gate::verdict::end) {
        self_->quit(own->why_closed());
        // CAF ends an actor only after it has handled a message, so give it
        // one.
        return anonymous_mail(caf::exit_msg{{}, caf::exit_reason::kill});
      }
      if (verdict == gate::verdict::refuse)
        continue;
      // An actor that awaits a response puts other messages aside, where
      // `close` cannot see them.
      if (!(self_->*access::awaited_member()).empty()
          && is_mail_for(self_->id(), *x))
        has_set_mail_aside_ = true;
      return x;
    }
    return nullptr;
  }

  bool try_block() override {
    leave();
    return inner_->try_block();
  }

  std::size_t close(const caf::error& reason) override {
    leave();
    auto* own = gate_.load(std::memory_order_relaxed);
    if (own == nullptr || inner_->closed())
      return inner_->close(reason);
    // A blocked mailbox must not be read, so unblock it first.
    inner_->try_unblock();
    if (has_set_mail_aside_)
      own->note_dropped(*anonymous_mail(true));
    std::vector<caf::mailbox_element_ptr> left;
    while (auto x = inner_->pop_front())
      own->note_dropped(*left.emplace_back(std::move(x)));
    for (; !left.empty(); left.pop_back())
      inner_->push_front(std::move(left.back()));
    return inner_->close(reason);
  }

  void push_front(caf::mailbox_element_ptr x) override {
    has_set_mail_aside_ = false;
    inner_->push_front(std::move(x));
  }

  bool closed() const noexcept override {
    return inner_->closed();
  }

  bool blocked() const noexcept override {
    return inner_->blocked();
  }

  bool try_unblock() override {
    return inner_->try_unblock();
  }

  std::size_t size() override {
    return inner_->size();
  }

  caf::mailbox_element* peek(caf::message_id id) override {
    return inner_->peek(id);
  }

  void ref_mailbox() noexcept override {
    ++references_;
  }

  void deref_mailbox() noexcept override {
    if (--references_ > 0)
      return;
    // CAF's default mailbox is a member of its actor, so it must only be
    // destroyed and not deleted. Its address tells whether `inner_` is such a
    // member.
    std::less<const void*> before;
    if (!before(inner_, self_) && before(inner_, self_ + 1))
      inner_->~abstract_mailbox();
    else
      inner_->deref_mailbox();
    delete this;
  }

private:
  gated_mailbox(caf::scheduled_actor* self, caf::abstract_mailbox* inner)
    : self_(self), inner_(inner) {
    // nop
  }

  void leave() {
    if (auto* own = gate_.load(std::memory_order_relaxed))
      own->leave();
  }

  caf::scheduled_actor* self_;
  caf::abstract_mailbox* inner_;
  std::atomic<gate*> gate_{nullptr};
  std::atomic<bool> has_urgent_{false};
  bool has_set_mail_aside_ = false;
  std::atomic<std::size_t> references_{1};
};

} // namespace

void put_in_mailbox(caf::scheduled_actor* self, gate* own) {
  gated_mailbox::of(self).set_gate(own);
}

void quit_with(caf::scheduled_actor* self, caf::abstract_actor* whom) {
  if (whom == nullptr)
    return;
  whom->attach_functor([self, addr = self->address(),
                        mailbox = &gated_mailbox::of(self)](caf::error reason) {
    auto alive = caf::actor_cast<caf::strong_actor_ptr>(addr);
    if (!alive)
      return;
    // `quit` normally overtakes the waiting messages. But an actor with a gate
    // must first get the callbacks of its other monitors, and its gate already
    // drops other messages once the lease is lost.
    auto priority = mailbox->has_gate() ? caf::message_priority::normal
                                        : caf::message_priority::high;
    auto quit = caf::make_action([self, reason] { self->quit(reason); });
    alive->enqueue(anonymous_mail(std::move(quit), priority), nullptr);
  });
}

#endif

} // namespace leasehold::detail
