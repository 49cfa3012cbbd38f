// SPDX-License-Identifier: Apache-2.0
//
// Actors that check before each handler that their lease is still held.
#pragma once

#include "leasehold/compat/version.hpp"
#include "leasehold/lease_window.hpp"

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <type_traits>
#include <utility>

namespace leasehold::detail {

/// Checks each message before a worker handles it. The gate closes for good
/// when the lease's window (the time for which it is surely held) ends, when
/// the lease's HOLD actor fails, or when the worker's time to stop is up. The
/// HOLD lives as long as the lease is held. A closed gate lets only the HOLD's
/// down message pass, and the worker ends right after that message.
class gate {
public:
  enum class verdict : std::uint8_t {
    handle,
    /// The message is the HOLD's down message. The worker handles it even while
    /// it awaits a response.
    deliver_down,
    /// Drop the message. If it is a request, the gate has already answered it
    /// with `request_receiver_down`.
    refuse,
    /// Drop the message as for `refuse`, and make the worker quit.
    end,
  };

  /// Makes a gate. It keeps `*busy` true while the worker's constructor or one
  /// of its handlers runs. `to_error` turns the code of a lost lease into the
  /// worker's exit reason.
  static std::shared_ptr<gate> make(caf::strong_actor_ptr hold,
                                    lease_window_ptr window,
                                    std::shared_ptr<std::atomic<bool>> busy,
                                    caf::error (*to_error)(ec));

  /// Makes a failure of the HOLD close the gate `own`. Call it before the
  /// worker is constructed: CAF notifies in reverse order, so the gate then
  /// learns of the failure after the worker's monitors have got their down
  /// messages.
  static void watch_hold(const std::shared_ptr<gate>& own);

  ~gate();

  /// Connects the gate to its worker. The worker's constructor calls it.
  void install(caf::scheduled_actor* worker,
               caf::scheduled_actor::exception_handler& on_exception);

  /// Whether a worker that has ended may have thrown an exception. Also true if
  /// it has replaced its exception handler, since the gate then sees none.
  bool may_have_thrown() const;

  /// From now on, `tell` is called before each message. For a marker (see
  /// `send_marker`) that happens only if the worker has a request open. Call
  /// this function once at most.
  void set_watcher(std::function<void(bool is_marker)> tell);

  /// Call it for each message `x` that is still in the mailbox when the worker
  /// ends. It updates `has_dropped_mail` and `unfinished`.
  void note_dropped(const caf::mailbox_element& x);

#if LEASEHOLD_CAF_017
  /// Calls `note_dropped` for each message in the worker's mailbox.
  void note_dropped(caf::scheduled_actor* worker);
#endif

  /// Whether the worker has ended and left a message from another actor
  /// unhandled, after `set_watcher` and before the gate was closed. Responses
  /// and CAF's system messages do not count.
  bool has_dropped_mail() const noexcept {
    return has_dropped_mail_.load();
  }

  /// What the gate has kept the worker from completing, such as "a request
  /// open"; null if nothing.
  const char* unfinished() const noexcept {
    return unfinished_.load();
  }

  /// Whether the worker's constructor or one of its handlers is running.
  bool is_busy() const noexcept {
    return busy_->load(std::memory_order_relaxed);
  }

  /// Why the gate is closed; no error while it is open.
  caf::error why_closed();

  /// Returns whether code of the worker may begin. If so, the worker counts as
  /// busy until `leave`.
  bool enter() noexcept {
    auto open = !hold_failed_.load(std::memory_order_acquire)
                && window_->held_cheaply(safe_tick_);
    busy_->store(open, std::memory_order_relaxed);
    return open;
  }

  verdict enter(caf::mailbox_element& x) {
    if (!enter())
      return judge(x);
    if (has_watcher_.load(std::memory_order_acquire))
      tell_watcher(x);
    is_in_plain_message.store(x.mid.is_async(), std::memory_order_relaxed);
    if (auto id = x.mid.integer_value(); (id & tracked) != 0)
      last_tracked_.store(id & caf::message_id::request_id_mask,
                          std::memory_order_release);
    return verdict::handle;
  }

  /// A sender sets this bit in a request ID to have the gate record that
  /// request in `last_tracked`. CAF's own request IDs never get this high.
  static constexpr std::uint64_t tracked = std::uint64_t{1} << 59;

  /// The ID of the last tracked request that the gate has let pass. It tells
  /// whether a worker that has ended had begun a request. CAF's error for the
  /// request is the same whether the worker never saw it or had delegated it.
  std::uint64_t last_tracked() const noexcept {
    return last_tracked_.load(std::memory_order_acquire);
  }

  /// Records that another actor will answer `request`, even if the worker ends
  /// first. Does nothing unless the request has the bit `tracked`.
  void promise(caf::message_id request) noexcept {
    if (auto id = request.integer_value(); (id & tracked) != 0)
      last_promised_.store(id & caf::message_id::request_id_mask,
                           std::memory_order_release);
  }

  std::uint64_t last_promised() const noexcept {
    return last_promised_.load(std::memory_order_acquire);
  }

  /// The time at which the sender of the worker's current request stops waiting
  /// for the answer. It is in the past while the worker handles no request.
  std::atomic<caf::actor_clock::time_point> caller_deadline{};

  /// Whether the last message that passed was neither a request nor a response.
  std::atomic<bool> is_in_plain_message{false};

  /// The gate of `worker`, or null if it has none.
  static gate* of(const caf::actor& worker);

  /// Closes the gate; any thread may call it. A later kill message then ends
  /// the worker with `reason`.
  void close(const caf::error& reason);

  /// Closes the gate, and sends the kill message that ends the worker.
  void end_worker(const caf::error& reason);

  void leave() noexcept {
    busy_->store(false, std::memory_order_relaxed);
  }

  const caf::strong_actor_ptr& hold() const noexcept {
    return hold_;
  }

private:
  void tell_watcher(const caf::mailbox_element& x);

  verdict judge(caf::mailbox_element& x);

  void on_hold_down(const caf::error& reason);

  /// The worker, for use on its own thread only.
  caf::scheduled_actor* self_ = nullptr;
  caf::strong_actor_ptr hold_;
  lease_window_ptr window_;
  caf::error (*to_error_)(ec) = nullptr;
  std::int64_t safe_tick_ = 0;
  std::shared_ptr<std::atomic<bool>> busy_;
  std::atomic<std::uint64_t> last_tracked_{0};
  std::atomic<std::uint64_t> last_promised_{0};

  std::mutex mtx_;
  caf::actor_addr worker_;
  bool hold_ended_ = false;
  std::atomic<bool> hold_failed_{false};
  std::atomic<bool> has_watcher_{false};
  std::atomic<bool> has_dropped_mail_{false};
  std::atomic<const char*> unfinished_{nullptr};
  std::function<void(bool)> watcher_;
  /// The worker's exception handler owns this flag, so the pointer expires if
  /// the worker replaces that handler.
  std::weak_ptr<bool> has_thrown_;
  caf::error reason_;
  /// The exit message that `on_hold_down` queues behind the down message.
  /// `judge` only compares this address, to end the worker at that message.
  const caf::mailbox_element* last_message_ = nullptr;
};

#if LEASEHOLD_CAF_017
/// Makes `self` quit when the current call of its `consume` returns, even if it
/// has open streams.
caf::invoke_message_result end_now(caf::scheduled_actor* self,
                                   caf::error reason);
#endif

/// Lets gate::of find the gate of any `gated` class.
struct gate_owner {
  gate* leasehold_gate;
};

/// The actor class `Impl`, with a gate that checks each of its messages.
template <class Impl>
class gated final : public Impl, public gate_owner {
  // Calls are qualified with `base`, because `Impl` may hide CAF's members.
  using base = caf::scheduled_actor;

public:
  template <class... Ts>
  gated(caf::actor_config& cfg, std::shared_ptr<gate> own, Ts&&... xs)
    : Impl(cfg, std::forward<Ts>(xs)...), gate_owner{own.get()},
      gate_(std::move(own)) {
    gate_->install(this, base::exception_handler_);
    is_new_.store(true, std::memory_order_release);
  }

  caf::resumable::resume_result resume(executor* unit,
                                       std::size_t most) override {
    if (is_new_.load(std::memory_order_acquire) && !start(unit))
      return caf::resumable::done;
    // `Impl` may override CAF's `resume`, or hide it by an unrelated function
    // of that name.
    if constexpr (requires { this->Impl::resume(unit, most); })
      return Impl::resume(unit, most);
    else
      return base::resume(unit, most);
  }

#if LEASEHOLD_CAF_017
  caf::invoke_message_result consume(caf::mailbox_element& x) override {
    switch (gate_->enter(x)) {
      case gate::verdict::handle:
        break;
      case gate::verdict::deliver_down:
        base::awaited_responses_.clear();
        break;
      case gate::verdict::refuse:
        return caf::invoke_message_result::dropped;
      case gate::verdict::end:
        return end_now(this, gate_->why_closed());
    }
    auto result = caf::invoke_message_result::dropped;
    if constexpr (requires { result = this->Impl::consume(x); })
      result = Impl::consume(x);
    else
      result = base::consume(x);
    gate_->leave();
    return result;
  }

  bool cleanup(caf::error&& reason, caf::execution_unit* host) override {
    gate_->leave();
    gate_->note_dropped(static_cast<base*>(this));
    if (auto why = gate_->why_closed())
      reason = std::move(why);
    if constexpr (requires { this->Impl::cleanup(std::move(reason), host); })
      return Impl::cleanup(std::move(reason), host);
    else
      return base::cleanup(std::move(reason), host); // NOLINT(*-virtual-call)
  }
#else
  // On CAF 1.x the worker's mailbox asks the gate about each message. Delayed
  // actions bypass the mailbox, so they are checked here.
  void delay(caf::action what) override {
    base::delay(caf::make_action([this, what]() mutable {
      if (gate_->enter())
        what.run();
      else
        what.dispose();
    }));
  }

  // CAF calls this after each handler, before it checks whether the actor is
  // alive. So a closed gate can still set the exit reason here.
  void run_actions() override {
    base::run_actions();
    if (!base::alive())
      if (auto why = gate_->why_closed())
        base::fail_state_ = std::move(why);
  }
#endif

private:
  /// Initializes the actor, or ends it if the gate is closed already. Returns
  /// whether the actor lives on.
  bool start(executor* unit) {
    is_new_.store(false, std::memory_order_relaxed);
    if (!gate_->enter()) {
      base::context(unit);
      base::quit(gate_->why_closed());
      base::finalize();
      return false;
    }
    auto lives = base::activate(unit);
    gate_->leave();
    return lives;
  }

  std::shared_ptr<gate> gate_;
  std::atomic<bool> is_new_{false};
};

// clang-format off
/// `has_virtual_data` says whether `T` has a virtual base with data, whose
/// constructor a derived class would have to call itself. Only g++ can tell.
#if defined(__GNUC__) && !defined(__clang__)
template <class T, class Base>
inline constexpr bool is_plain_base
  = sizeof(Base) <= sizeof(void*) || requires(Base* x) { (T*)x; };

template <class T, class... Bases>
inline constexpr bool are_plain_bases = (is_plain_base<T, Bases> && ...);

template <class T>
inline constexpr bool has_virtual_data = !are_plain_bases<T, __bases(T)...>;
#else
template <class T>
inline constexpr bool has_virtual_data = false;
#endif

/// Whether `gated<Impl>` can be built from `Ts`.
template <class Impl, class... Ts>
inline constexpr bool gateable
  = std::is_base_of_v<caf::scheduled_actor, Impl>
    && !std::is_final_v<Impl> && !has_virtual_data<Impl>
    && std::is_constructible_v<Impl, caf::actor_config&, Ts...>;
// clang-format on

} // namespace leasehold::detail
