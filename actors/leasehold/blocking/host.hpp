// SPDX-License-Identifier: Apache-2.0
//
// The private actor system behind blocking::client and lock_manager.
#pragma once

#include "leasehold/blocking.hpp"
#include "leasehold/blocking/answer_slot.hpp"
#include "leasehold/blocking/exit_wait.hpp"
#include "leasehold/blocking/thread_holds.hpp"
#include "leasehold/caf_extensions/callbacks.hpp"
#include "leasehold/caf_extensions/lent_thread.hpp"
#include "leasehold/errors.hpp"
#include "leasehold/lease_actor.hpp"
#include "leasehold/messages.hpp"
#include "leasehold/support/immovable.hpp"

#include <unistd.h>

#include <atomic>
#include <experimental/scope>
#include <functional>
#include <future>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

namespace leasehold::blocking {

using leasehold::internal::to_failure;

failure cancelled(std::string detail);

failure client_is_gone();

using std::experimental::scope_exit;

/// Needed wherever a user's thread uses actors, because the thread may outlive
/// the actor system: see forget_system.
class caf_scope : leasehold::internal::immovable {
public:
  ~caf_scope() {
    leasehold::internal::forget_system();
  }
};

/// An actor system with a LEASE and its store. Its last owner destroys it.
class host {
public:
  /// `sessions` has either one store session, or the several that
  /// `open_sessions` returns.
  host(lease_options options, std::vector<backend::store_ptr> sessions);

  virtual ~host();

  /// Deletes a host, or leaks it if its threads could never be joined. That
  /// happens when `exit` destroys a static client in a callback or a forked
  /// child.
  static void destroy(host* whom);

  /// The host whose scheduler runs on the calling thread, or null.
  static const host* running() noexcept;

  /// Begins the shutdown: held leases are left to lapse, and all calls are
  /// answered. The LEASE completes its releases, and then the store ends.
  /// Returns false if the shutdown had begun before.
  bool begin_end();

  /// Calls `begin_end`, and waits for the releases unless the shutdown had
  /// begun before.
  void end();

  /// Waits until the releases that a subclass runs in the background have
  /// reached the LEASE. Returns false if there certainly were none.
  virtual bool flush_releases(duration /*limit*/) {
    return false;
  }

  bool closed() const noexcept {
    return closed_.load(std::memory_order_acquire);
  }

  caf::actor_system& system() {
    return sys_;
  }

  const lease_actor& lease() const {
    return lease_;
  }

  const backend_actor& store() const {
    return store_;
  }

  /// Sends a request, lends the calling thread to the actors that work on it,
  /// and waits for the answer. Meanwhile, `stop` triggers `cancel`. The `limit`
  /// is not a CAF timeout, because that would wake CAF's clock thread twice.
  template <class Answer, class Handle, class Request>
  result<Answer>
  call(const Handle& whom, Request request, const std::stop_token& stop = {},
       const std::function<void()>& cancel = {},
       duration limit = leasehold::internal::max_duration) const {
    const caf_scope scope;
    auto slot = std::make_shared<answer_slot<caf::expected<Answer>>>();
    {
      const leasehold::internal::lent_thread lent;
      leasehold::internal::ask_then<Answer>(
        whom, std::move(request),
        [slot](auto answer) { slot->set(std::move(answer)); });
    }
    // This must follow the request, or there would be nothing to cancel.
    const std::stop_callback on_stop{stop, [&cancel] {
                                       const caf_scope callback_scope;
                                       cancel();
                                     }};
    auto got = slot->take(limit, caf::error{caf::sec::request_timeout});
    if (!got)
      return closed() ? client_is_gone() : to_failure(got.error());
    return std::move(*got);
  }

  /// Sends a request to the LEASE, and waits for its answer.
  template <class Answer, class Request>
  result<Answer> ask(Request request) {
    return call<Answer>(lease_, std::move(request), {}, {}, answer_limit_);
  }

  using later = std::shared_future<result<prior>>;

  /// Sends a request without a timeout, and returns a future for its answer.
  /// Triggers `answered` once that future is ready.
  template <class Request>
  later send(Request request,
             std::stop_source answered = std::stop_source{std::nostopstate}) {
    using namespace leasehold::internal;
    constexpr auto reads = std::is_same_v<Request, read_request>;
    caf_scope scope;
    auto promise = std::make_shared<std::promise<result<prior>>>();
    auto answer = promise->get_future().share();
    ask_then<std::conditional_t<reads, prior, confirmation>>(
      caf::actor_cast<lease_actor::extend_with<release_waiter>>(lease_),
      std::move(request), [promise, answered](auto got) mutable {
        if (!got)
          promise->set_value(to_failure(got.error()));
        else if constexpr (reads)
          promise->set_value(std::move(*got));
        else
          promise->set_value(prior{});
        answered.request_stop();
      });
    return answer;
  }

  std::uint64_t new_ticket() {
    return random->next() | 1;
  }

  /// Returns once the LEASE has stopped renewing.
  void stop_renewal(const token& tok);

  /// Returns a LOCK that `keep_idle_lock` has got, or else null.
  lock_actor take_idle_lock();

  /// Keeps a LOCK that holds nothing, so that the next lock spawns none.
  /// Returns false if there are enough.
  bool keep_idle_lock(const lock_actor& idle);

  const random_source_ptr random;
  const std::shared_ptr<thread_holds> holds = std::make_shared<thread_holds>();

private:
  /// One scheduler thread: its actors never block, and waking a second thread
  /// would cost more than it gains.
  struct config : leasehold::internal::config_base<caf::id_block::leasehold> {
    config();
  };

  pid_t process_ = ::getpid();
  duration answer_limit_{};
  std::atomic<bool> closed_{false};
  config cfg_;
  caf::actor_system sys_;
  backend_actor store_;
  lease_actor lease_;
  std::mutex idle_mtx_;
  std::vector<lock_actor> idle_locks_;
};

class client::impl : public host {
public:
  using host::host;

  event_stream_ptr sweep_observer;
};

/// Creates a host on a short-lived thread: CAF 0.17 ties an actor system to the
/// thread that created it, and its destructor waits for that thread to end.
template <class Host, class... Ts>
std::shared_ptr<Host> make_host(Ts... xs) {
  auto create = [&] {
    return std::shared_ptr<Host>{new Host(std::move(xs)...), host::destroy};
  };
  auto result = std::async(std::launch::async, create).get();
  await_at_exit(result);
  return result;
}

/// Converts the options of a client for its LEASE, moving from `x`.
lease_options to_lease_options(client_options& x);

/// Opens one store session, or if `wanted` is above 1, that many plus the extra
/// ones for renewals and for deleting old records. Throws `error`.
std::vector<backend::store_ptr> open_sessions(const store_factory& open,
                                              std::size_t wanted);

} // namespace leasehold::blocking
