// SPDX-License-Identifier: Apache-2.0
//
// Actors without a mailbox, and timers that do not keep their receiver alive.
// On CAF 0.17, such a timer is built from such an actor.
#pragma once

#include "leasehold/compat/version.hpp"

#include <caf/detail/sync_request_bouncer.hpp>

#include <utility>

namespace leasehold {

namespace detail {

#if LEASEHOLD_CAF_017
using passive_base = caf::monitorable_actor;
#else
using passive_base = caf::abstract_actor;

/// The passive actor for which this thread is sending down messages.
extern thread_local const caf::abstract_actor* ending_actor;
#endif

/// Whether `x` only says that a linked actor has ended normally.
bool is_end_of_link(const caf::exit_msg& x);

} // namespace detail

namespace internal {

/// The base of an actor that exists to be monitored. Any exit message ends it,
/// except one that reports the normal end of a linked actor. It may answer one
/// kind of request.
///
/// It is a tenth of the size of an event-based actor, because it has no mailbox
/// and is never scheduled: a message is handled on the thread of its sender. So
/// `answer` must be safe to call from any thread.
template <class Question, class Answer>
class passive_actor : public detail::passive_base {
public:
  explicit passive_actor(caf::actor_config& cfg) : detail::passive_base(cfg) {
    // nop
  }

#if LEASEHOLD_CAF_017
  void enqueue(caf::mailbox_element_ptr what,
               caf::execution_unit* host) override {
    if (what->content().template match_elements<caf::exit_msg>()) {
      auto msg = what->content().template get_as<caf::exit_msg>(0);
      if (!detail::is_end_of_link(msg))
        cleanup(std::move(msg.reason), host);
    } else if (getf(is_cleaned_up_flag)) {
      caf::detail::sync_request_bouncer{
        caf::make_error(caf::sec::request_receiver_down)}(*what);
    } else if (what->content().template match_elements<Question>()) {
      if (what->sender && what->mid.is_request())
        what->sender->enqueue(caf::make_mailbox_element(
                                nullptr, what->mid.response_id(), {}, answer()),
                              host);
    } else {
      caf::detail::sync_request_bouncer{
        caf::make_error(caf::sec::unexpected_message)}(*what);
    }
  }

  void on_destroy() override {
    if (!getf(is_cleaned_up_flag))
      cleanup(caf::exit_reason::unreachable, nullptr);
    caf::monitorable_actor::on_destroy();
  }
#else
  bool enqueue(caf::mailbox_element_ptr what, caf::scheduler* host) override {
    if (what->payload.match_elements<caf::exit_msg>()) {
      auto msg = what->payload.get_as<caf::exit_msg>(0);
      if (detail::is_end_of_link(msg))
        return true;
      auto* outer = std::exchange(detail::ending_actor, this);
      cleanup(std::move(msg.reason), host);
      detail::ending_actor = outer;
      return true;
    }
    if (is_terminated()) {
      caf::detail::sync_request_bouncer{
        caf::make_error(caf::sec::request_receiver_down)}(*what);
      return false;
    }
    if (!what->payload.match_elements<Question>()) {
      caf::detail::sync_request_bouncer{
        caf::make_error(caf::sec::unexpected_message)}(*what);
    } else if (what->sender && what->mid.is_request()) {
      what->sender->enqueue(
        caf::make_mailbox_element(nullptr, what->mid.response_id(), answer()),
        host);
    }
    return true;
  }

  void setup_metrics() {
    // CAF requires this function of every actor that it makes.
  }
#endif

  /// Whether `whom` has more than one monitor or attached function. Monitors
  /// that have ended count too. True for an actor of another class, whose
  /// monitors are unknown.
  template <class Handle>
  static bool has_many_monitors(const Handle& whom) {
    auto* x = dynamic_cast<passive_actor*>(
      caf::actor_cast<caf::abstract_actor*>(whom));
    return x == nullptr || x->has_many_monitors();
  }

  bool has_many_monitors() {
    return locked(
      [this] { return attachables_head_ && attachables_head_->next; });
  }

protected:
  virtual Answer answer() const = 0;

  /// Calls `fn` under the mutex of this actor.
  template <class F>
  auto locked(F fn) {
    return exclusive_critical_section(fn);
  }

#if !LEASEHOLD_CAF_017
private:
  void force_close_mailbox() override {
    // A passive actor has no mailbox.
  }
#endif
};

/// Creates a passive actor. The system does not wait for it at shutdown.
template <class Impl, class Handle, class... Ts>
Handle make_passive(caf::actor_system& sys, Ts&&... xs) {
  caf::actor_config cfg;
  return caf::actor_cast<Handle>(caf::make_actor<Impl, caf::strong_actor_ptr>(
    sys.next_actor_id(), sys.node(), &sys, cfg, std::forward<Ts>(xs)...));
}

/// The object behind a handle; null unless that is a `Class` in this process.
template <class Class, class Handle>
Class* object_of(const Handle& whom) {
  return dynamic_cast<Class*>(caf::actor_cast<caf::abstract_actor*>(whom));
}

/// A base for an actor that shares a value with everybody who has its handle.
/// The value must be constant or thread-safe, since it is read without a
/// message.
template <class T>
struct shares {
  T shared;
};

/// Null unless `whom` is in this process and shares a `T`.
template <class T, class Handle>
T* shared_by(const Handle& whom) {
  auto* base = object_of<shares<T>>(whom);
  return base != nullptr ? &base->shared : nullptr;
}

/// The address of `self`. This also works for a typed actor view, which has no
/// `address` on CAF 0.17.
template <class Self>
caf::actor_addr address_of_actor(Self* self) {
  return self->ctrl()->address();
}

/// Whether an actor has ended. False for null, which is the sender of an
/// anonymous message.
inline bool is_gone(const caf::strong_actor_ptr& whom) {
  return whom && whom->get()->getf(caf::abstract_actor::is_terminated_flag);
}

/// How many handles and messages keep an actor alive.
template <class Handle>
std::size_t references_to(const Handle& whom) {
  return caf::actor_cast<caf::abstract_actor*>(whom)->ctrl()->strong_refs;
}

/// Sends delayed messages to one actor without keeping it alive.
class reminder {
public:
  template <class Self, class Handle, class T>
  void send(Self* self, const Handle& to, caf::actor_clock::duration_type after,
            T what) {
#if LEASEHOLD_CAF_017
    if (!relay_)
      relay_ = make_relay(self->system(), to.address());
    caf::delayed_anon_send(relay_, after, std::move(what));
#else
    self->mail(std::move(what))
      .delay(after)
      .send(to, caf::weak_ref, caf::weak_self_ref);
#endif
  }

private:
  // Makes an actor that forwards messages to `to` without keeping it alive.
  // Only CAF 0.17 needs it.
  static caf::actor make_relay(caf::actor_system& sys, caf::actor_addr to);

  caf::actor relay_;
};

} // namespace internal

} // namespace leasehold
