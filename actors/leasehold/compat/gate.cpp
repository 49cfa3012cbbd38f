// SPDX-License-Identifier: Apache-2.0
#include "leasehold/compat/gate.hpp"

#include "leasehold/caf.hpp"
#include "leasehold/errors.hpp"

#include <functional>

namespace leasehold::detail {

namespace {

template <class T>
caf::mailbox_element_ptr anonymous_mail(T what,
                                        caf::message_priority priority
                                        = caf::message_priority::normal) {
  auto id = caf::make_message_id(priority);
#if LEASEHOLD_CAF_017
  return caf::make_mailbox_element(nullptr, id, {}, std::move(what));
#else
  return caf::make_mailbox_element(nullptr, id, std::move(what));
#endif
}

bool is_kill(caf::mailbox_element& x) {
  auto& content = x.content();
  return content.match_elements<caf::exit_msg>()
         && content.get_as<caf::exit_msg>(0).reason == caf::exit_reason::kill;
}

} // namespace

#if LEASEHOLD_CAF_017

caf::invoke_message_result end_now(caf::scheduled_actor* self,
                                   caf::error reason) {
  self->quit(std::move(reason));
  // Only a kill aborts streams. The first reason stays.
  auto kill = anonymous_mail(caf::exit_msg{{}, caf::exit_reason::kill});
  auto* current = self->current_mailbox_element();
  self->caf::scheduled_actor::consume(*kill);
  self->current_mailbox_element(current);
  return caf::invoke_message_result::consumed;
}

#else

thread_local const caf::abstract_actor* ending_actor = nullptr;

namespace {

/// Wraps the mailbox of an actor: urgent messages overtake also those that it
/// has fetched already, and a gate, if there is one, sees each message first.
class gated_mailbox final : public caf::abstract_mailbox {
public:
  /// Wraps the mailbox of `self`, unless that has been done.
  static gated_mailbox& of(caf::scheduled_actor* self) {
    struct access : caf::scheduled_actor {
      static auto mailbox_member() {
        return &access::mailbox_;
      }
    };

    auto& current = self->*access::mailbox_member();
    if (auto* wrapped = dynamic_cast<gated_mailbox*>(current))
      return *wrapped;
    auto* result = new gated_mailbox{self, current};
    // A sender may still take the old one, which is where its message goes.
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
    // The callback of a monitor does not say whose end it is about.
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
      inner_->size(); // Fetches what has arrived.
    auto* own = gate_.load(std::memory_order_relaxed);
    if (own == nullptr)
      return inner_->pop_front();
    while (auto x = inner_->pop_front()) {
      auto verdict = own->enter(*x);
      if (verdict == gate::verdict::end) {
        self_->quit(own->why_closed());
        // CAF ends an actor only after a message.
        return anonymous_mail(caf::exit_msg{{}, caf::exit_reason::kill});
      }
      if (verdict != gate::verdict::refuse)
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
    return inner_->close(reason);
  }

  void push_front(caf::mailbox_element_ptr x) override {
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
    // The default mailbox is a member of its actor.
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
  std::atomic<std::size_t> references_{1};
};

} // namespace

void quit_with(caf::scheduled_actor* self, caf::abstract_actor* whom) {
  if (whom == nullptr)
    return;
  whom->attach_functor([self, addr = self->address(),
                        mailbox = &gated_mailbox::of(self)](caf::error reason) {
    auto alive = caf::actor_cast<caf::strong_actor_ptr>(addr);
    if (!alive)
      return;
    // Behind a gate it must not overtake the actor's other monitors.
    auto priority = mailbox->has_gate() ? caf::message_priority::normal
                                        : caf::message_priority::high;
    auto quit = caf::make_action([self, reason] { self->quit(reason); });
    alive->enqueue(anonymous_mail(std::move(quit), priority), nullptr);
  });
}

#endif

std::shared_ptr<gate> gate::make(caf::strong_actor_ptr hold,
                                 lease_window_ptr window,
                                 std::shared_ptr<std::atomic<bool>> busy) {
  auto result = std::make_shared<gate>();
  result->hold_ = std::move(hold);
  result->window_ = std::move(window);
  result->busy_ = std::move(busy);
  result->busy_->store(true, std::memory_order_relaxed);
  // What is attached first is told last.
  result->hold_->get()->attach_functor(
    [weak = std::weak_ptr{result}](const caf::error& reason) {
      if (auto own = weak.lock())
        own->on_hold_down(reason);
    });
  return result;
}

gate::~gate() {
  leave();
}

void gate::install(caf::scheduled_actor* worker) {
  leave();
#if !LEASEHOLD_CAF_017
  gated_mailbox::of(worker).set_gate(this);
#endif
  std::lock_guard guard{mtx_};
  worker_ = worker->address();
}

caf::error gate::why_closed() {
  if (!hold_failed_.load(std::memory_order_acquire) && window_->held())
    return {};
  std::lock_guard guard{mtx_};
  return reason_ ? reason_ : fail(window_->why_lost());
}

gate::verdict gate::judge(caf::mailbox_element& x) {
  auto is_last = is_kill(x);
  {
    std::lock_guard guard{mtx_};
    is_last = is_last || (last_message_ ? last_message_ == &x : hold_ended_);
  }
  if (!is_last && x.sender == hold_)
    return verdict::farewell;
  caf::detail::sync_request_bouncer{
    caf::make_error(caf::sec::request_receiver_down)}(x);
  return is_last ? verdict::end : verdict::refuse;
}

void gate::on_hold_down(const caf::error& reason) {
  caf::strong_actor_ptr worker;
  caf::mailbox_element_ptr last;
  {
    std::lock_guard guard{mtx_};
    hold_ended_ = true;
    if (!reason)
      return;
    reason_ = reason;
    hold_failed_.store(true, std::memory_order_release);
    worker = caf::actor_cast<caf::strong_actor_ptr>(worker_);
    last = anonymous_mail(caf::exit_msg{hold_->address(), reason});
    if (worker)
      last_message_ = last.get();
  }
  if (worker)
    worker->enqueue(std::move(last), nullptr);
}

} // namespace leasehold::detail
