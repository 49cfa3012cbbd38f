// SPDX-License-Identifier: Apache-2.0
//
// Actors that look at a lease window before each of their handlers.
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

/// Stands between a worker and its mailbox. It closes for good when the window
/// is lost, the HOLD fails or the grace period ends. From then on only the
/// HOLD's own down message passes, and the worker ends right after it.
class gate {
public:
  enum class verdict : std::uint8_t {
    handle,
    /// The HOLD's down message: handle it, whatever the worker awaits.
    deliver_down,
    /// Drop it. A request has been answered as by an actor that is down.
    refuse,
    /// As `refuse`, and the worker must quit.
    end,
  };

  /// `busy` is true while the constructor or a handler runs. `to_error` makes
  /// the error of a lost window.
  static std::shared_ptr<gate> make(caf::strong_actor_ptr hold,
                                    lease_window_ptr window,
                                    std::shared_ptr<std::atomic<bool>> busy,
                                    caf::error (*to_error)(ec));

  /// Makes a failure of the HOLD close the gate of a worker. Call it before the
  /// worker is constructed, so that the gate hears after all its monitors.
  static void watch_hold(const std::shared_ptr<gate>& own);

  ~gate();

  /// For the constructor of the worker.
  void install(caf::scheduled_actor* worker,
               caf::scheduled_actor::exception_handler& on_exception);

  /// For a worker that has ended. Also true if it has replaced its exception
  /// handler, since the gate then sees no exception.
  bool may_have_thrown() const;

  /// From now on, a message passes only if `admits` it. Call it once.
  void set_filter(std::function<bool(const caf::mailbox_element&)> admits);

  /// For a worker that ends with `x` in its mailbox.
  void note_dropped(const caf::mailbox_element& x);

#if LEASEHOLD_CAF_017
  /// The same for all that is there.
  void note_dropped(caf::scheduled_actor* worker);
#endif

  /// Whether a worker with a filter has ended while this was open, and has left
  /// a message from another actor behind. Answers do not count.
  bool has_dropped_mail() const noexcept {
    return has_dropped_mail_.load();
  }

  /// Whether a handler is running.
  bool is_busy() const noexcept {
    return busy_->load(std::memory_order_relaxed);
  }

  /// No error while it is open.
  caf::error why_closed();

  /// Whether code of the worker may begin; if so, it runs until `leave`.
  bool enter() noexcept {
    auto open = !hold_failed_.load(std::memory_order_acquire)
                && window_->held_cheaply(safe_tick_);
    busy_->store(open, std::memory_order_relaxed);
    return open;
  }

  verdict enter(caf::mailbox_element& x) {
    if (!enter())
      return judge(x);
    if (has_filter_.load(std::memory_order_acquire) && !filter_(x)) {
      leave();
      return verdict::refuse;
    }
    is_in_plain_message.store(x.mid.is_async(), std::memory_order_relaxed);
    if (auto id = x.mid.integer_value(); (id & tracked) != 0)
      last_tracked_.store(id & caf::message_id::request_id_mask,
                          std::memory_order_release);
    return verdict::handle;
  }

  /// A bit in the number of a request, beyond those that CAF counts up to.
  static constexpr std::uint64_t tracked = std::uint64_t{1} << 59;

  /// The last such request that passed. CAF's error for a request does not say
  /// whether its receiver ended before it, or had passed it on.
  std::uint64_t last_tracked() const noexcept {
    return last_tracked_.load(std::memory_order_acquire);
  }

  /// Somebody else will answer this request, even if the worker ends first.
  void promise(caf::message_id request) noexcept {
    if (auto id = request.integer_value(); (id & tracked) != 0)
      last_promised_.store(id & caf::message_id::request_id_mask,
                           std::memory_order_release);
  }

  std::uint64_t last_promised() const noexcept {
    return last_promised_.load(std::memory_order_acquire);
  }

  /// When the caller of the current request stops waiting for its answer. It is
  /// in the past while the worker handles none.
  std::atomic<caf::actor_clock::time_point> caller_deadline{};

  /// Whether the last message that passed was neither a request nor a response.
  std::atomic<bool> is_in_plain_message{false};

  /// Null if `worker` is not behind one.
  static gate* of(const caf::actor& worker);

  /// From any thread. A kill then ends the worker with `reason`.
  void close(const caf::error& reason);

  /// Closes it, and sends that kill.
  void end_worker(const caf::error& reason);

  void leave() noexcept {
    busy_->store(false, std::memory_order_relaxed);
  }

  const caf::strong_actor_ptr& hold() const noexcept {
    return hold_;
  }

private:
  verdict judge(caf::mailbox_element& x);

  void on_hold_down(const caf::error& reason);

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
  std::atomic<bool> has_filter_{false};
  std::atomic<bool> has_dropped_mail_{false};
  std::function<bool(const caf::mailbox_element&)> filter_;
  /// Belongs to the exception handler.
  std::weak_ptr<bool> has_thrown_;
  caf::error reason_;
  /// The exit message queued after the down message. Never dereferenced.
  const caf::mailbox_element* last_message_ = nullptr;
};

#if LEASEHOLD_CAF_017
/// Makes `self` quit after this call of its `consume`, streams or not.
caf::invoke_message_result end_now(caf::scheduled_actor* self,
                                   caf::error reason);
#endif

/// Lets gate::of find the gate of any `gated` class.
struct gate_owner {
  gate* leasehold_gate;
};

/// `Impl` behind a gate.
template <class Impl>
class gated final : public Impl, public gate_owner {
  // `Impl` may hide any name of CAF's.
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
    // A class may override CAF's function, or hide it by one of its own.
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
  // The gate is in the mailbox. Scheduled actions bypass it.
  void delay(caf::action what) override {
    base::delay(caf::make_action([this, what]() mutable {
      if (gate_->enter())
        what.run();
      else
        what.dispose();
    }));
  }

  // CAF calls it after each handler, before it looks whether the actor lives.
  void run_actions() override {
    base::run_actions();
    if (!base::alive())
      if (auto why = gate_->why_closed())
        base::fail_state_ = std::move(why);
  }
#endif

private:
  /// Returns whether the actor lives on.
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
/// Whether `T` has a virtual base with data, whose constructor a derived class
/// would have to call in its place. Only g++ can tell.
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
