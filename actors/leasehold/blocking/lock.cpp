// SPDX-License-Identifier: Apache-2.0
#include "leasehold/lock.hpp"

#include "leasehold/blocking/host.hpp"
#include "leasehold/lock_actor.hpp"
#include "leasehold/protocol/invariant.hpp"
#include "leasehold/protocol/run_end.hpp"
#include "leasehold/support/text.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <bit>
#include <condition_variable>
#include <cstdlib>
#include <list>
#include <map>
#include <mutex>
#include <ranges>
#include <set>
#include <thread>

namespace leasehold {

namespace {

using blocking::failure;
using blocking::result;

using std::chrono::duration_cast;
using namespace std::chrono_literals;

template <class T>
void fill(std::optional<T>& what, const std::optional<T>& from) {
  if (!what)
    what = from;
}

/// A lock's own options win.
lock_options merged(lock_options own, const lock_options& defaults) {
  fill(own.expiration, defaults.expiration);
  fill(own.renew, defaults.renew);
  fill(own.acquire_timeout, defaults.acquire_timeout);
  fill(own.no_wait, defaults.no_wait);
  fill(own.release_timeout, defaults.release_timeout);
  fill(own.poll, defaults.poll);
  if (!own.on_lost)
    own.on_lost = defaults.on_lost;
  return own;
}

lock_settings to_settings(const lock_options& x, random_source_ptr random) {
  lock_settings result;
  result.expiration = x.expiration.value_or(1min);
  result.renew = x.renew.value_or(result.renew);
  result.acquire_timeout = x.acquire_timeout.value_or(result.acquire_timeout);
  result.no_wait = x.no_wait.value_or(result.no_wait);
  result.release_timeout = x.release_timeout.value_or(result.release_timeout);
  result.poll = x.poll.value_or(result.poll);
  result.polls_sooner_at_first = !x.poll;
  result.random = std::move(random);
  result.ends_with_caller = false;
  return result;
}

// Only helps people tell processes apart; each acquisition has its own owner.
std::string random_holder_id(random_source& random) {
  auto bytes = std::bit_cast<std::array<char, 8>>(random.next());
  return internal::to_hex({bytes.data(), bytes.size()});
}

} // namespace

// -- lock_manager -------------------------------------------------------------

class lock_manager::impl : public blocking::host {
public:
  ~impl() override {
    impl::flush_releases(internal::max_duration);
  }

  impl(lease_options options, std::vector<backend::store_ptr> sessions,
       lock_options for_locks)
    : host(std::move(options), std::move(sessions)),
      defaults(std::move(for_locks)) {
    // nop
  }

  /// Spawns a LOCK that `close` will reach. Throws blocking::error.
  lock_actor add(const std::string& name, lock_settings settings,
                 bool is_reader) {
    blocking::caf_scope scope;
    std::lock_guard guard{mtx_};
    if (closed_)
      throw blocking::error{
        {ec::closed, ec::none,
         "the manager of lock " + internal::printable(name) + " is closed"}};
    auto* spawn = is_reader ? spawn_shared_lock : spawn_lock;
    auto got = spawn(system(), lease(), name, std::move(settings));
    if (!got)
      throw blocking::error{blocking::to_failure(got.error())};
    locks_.insert(*got);
    return *got;
  }

  /// Releases the lock in the background and ends its actor.
  void remove(const lock_actor& what, lock_view_ptr seen) {
    blocking::caf_scope scope;
    internal::ask_then<unlocked>(what, close_lock{true},
                                 [seen = std::move(seen)](const auto& got) {
                                   if (!got && also_of(got.error()) == ec::lost
                                       && seen && seen->report_loss())
                                     internal::log_line(detail_of(got.error()));
                                 });
    std::unique_lock guard{mtx_};
    locks_.erase(what);
    std::erase_if(leaving_, [](const caf::actor_addr& x) {
      return !caf::actor_cast<lock_actor>(x);
    });
    leaving_.push_back(what.address());
    guard.unlock();
    blocking::await_if_exiting();
  }

  /// Those are the releases of destroyed locks.
  bool flush_releases(duration limit) override {
    blocking::caf_scope scope;
    std::vector<lock_actor> all;
    {
      std::lock_guard guard{mtx_};
      for (auto& x : std::exchange(leaving_, {}))
        if (auto still_there = caf::actor_cast<lock_actor>(x))
          all.push_back(std::move(still_there));
    }
    if (all.empty())
      return false;
    // A closed LOCK refuses this at once, even while it waits for the store.
    caf::scoped_actor self{system()};
    auto is_silent = false;
    for (auto pos = all.begin(); pos != all.end() && !is_silent; ++pos)
      post(self, lock_request{})
        .request(*pos, duration_cast<caf::timespan>(limit))
        .receive([](const lock_grant&) {},
                 [&](const caf::error& why) {
                   is_silent = why == caf::sec::request_timeout;
                 });
    return !is_silent;
  }

  result<void> close(std::optional<duration> limit) {
    blocking::caf_scope scope;
    std::unique_lock guard{mtx_};
    closed_ = true;
    auto all = std::exchange(locks_, {});
    guard.unlock();
    failure first;
    // Cancel the waiters first, so that none of them gets a lock that we
    // release.
    for (auto keep : {true, false})
      close_all(all, {false, keep}, limit, first);
    return first;
  }

  bool is_closed() const noexcept {
    std::lock_guard guard{mtx_};
    return closed_;
  }

  const lock_options defaults;

private:
  /// Returns when each LOCK has done it; keeps the first problem.
  void close_all(const std::set<lock_actor>& all, close_lock what,
                 std::optional<duration> limit, failure& first) {
    caf::scoped_actor self{system()};
    auto ask = [&](const lock_actor& x) {
      // Without a limit: each LOCK has its own.
      auto longest = duration_cast<caf::timespan>(
        std::clamp(limit.value_or(internal::max_duration), duration{1},
                   internal::max_duration));
      return post(self, what).request(x, longest);
    };
    auto answers
      = std::ranges::to<std::vector>(std::views::transform(all, ask));
    for (auto& answer : answers)
      // NOLINTNEXTLINE(*-move-const-arg): CAF 1.x needs the move.
      std::move(answer).receive([](const unlocked&) {},
                                [&](const caf::error& err) {
                                  // One that has ended holds nothing.
                                  if (first.code == ec::none
                                      && err != caf::sec::request_receiver_down)
                                    first = blocking::to_failure(err);
                                });
  }

  mutable std::mutex mtx_;
  bool closed_ = false;
  std::set<lock_actor> locks_;
  /// The actors of destroyed locks; each ends after its release.
  std::vector<caf::actor_addr> leaving_;
};

lock_manager::lock_manager(const blocking::store_factory& open,
                           lock_options defaults) {
  blocking::client_options options;
  auto random = internal::system_random();
  options.holder_id = defaults.holder_prefix + random_holder_id(*random);
  options.random = random;
  auto sessions = blocking::open_sessions(open, 1);
  // Report invalid defaults now, not at the first lock.
  if (auto err = check("x", to_settings(defaults, random)))
    throw blocking::error{blocking::to_failure(err)};
  auto real = blocking::to_lease_options(options);
  if (auto err = check(real))
    throw blocking::error{blocking::to_failure(err)};
  impl_ = blocking::make_host<impl>(std::move(real), std::move(sessions),
                                    std::move(defaults));
}

result<void> lock_manager::close(std::optional<duration> limit) {
  return impl_->close(limit);
}

bool lock_manager::closed() const noexcept {
  return impl_->is_closed();
}

namespace {

/// Stays until the process ends: locks may be used in destructors of statics.
std::atomic<const lock_manager*> default_manager{nullptr};

} // namespace

lock_manager default_lock_manager() {
  const auto* known = default_manager.load();
  if (known == nullptr)
    throw blocking::error{
      {ec::config_invalid, ec::none,
       "this lock has no store; give it a lock_manager, or call "
       "set_default_lock_manager first. A lock within one process has the "
       "store \"memory:\""}};
  return *known;
}

result<void> set_default_lock_manager(lock_manager manager) {
  const auto* fresh = new lock_manager(std::move(manager));
  if (const lock_manager* none = nullptr;
      default_manager.compare_exchange_strong(none, fresh))
    return {};
  delete fresh;
  return failure{ec::config_invalid, ec::none,
                 "the default lock manager was already set; set it "
                 "once, first thing in main"};
}

// -- named_lock ---------------------------------------------------------------

namespace internal {

/// Calls on_lost on a thread of its own, so that it may lock and release.
class loss_notifier {
public:
  explicit loss_notifier(std::function<void(const failure&)> on_lost)
    : on_lost_(std::move(on_lost)) {
    // nop
  }

  /// Started before the first lock is taken: when one is lost it may be too
  /// late to get a thread.
  void start() {
    std::lock_guard guard{mtx_};
    if (on_lost_ && !thread_.joinable())
      thread_ = std::jthread{[this](const std::stop_token& end) { run(end); }};
  }

  /// Waits for a call that is running; none follows.
  void end() {
    thread_.request_stop();
    if (thread_.joinable())
      thread_.join();
    // It may own what must not be destroyed by the actor that holds us.
    on_lost_ = nullptr;
  }

  void deliver(failure why) {
    std::lock_guard guard{mtx_};
    waiting_.push_back(std::move(why));
    changed_.notify_all();
  }

private:
  void run(const std::stop_token& end) {
    std::unique_lock lock{mtx_};
    while (changed_.wait(lock, end, [this] { return !waiting_.empty(); })) {
      auto next = std::move(waiting_.front());
      waiting_.pop_front();
      lock.unlock();
      blocking::prompt_exit scope;
      on_lost_(next);
      lock.lock();
    }
  }

  std::function<void(const failure&)> on_lost_;
  std::mutex mtx_;
  std::condition_variable_any changed_;
  std::list<failure> waiting_;
  std::jthread thread_;
};

} // namespace internal

namespace {

/// The result of a `try_lock`. Throws unless the lock was taken, or in use.
bool is_taken(const result<void>& got) {
  if (got.ok())
    return true;
  for (auto code :
       {ec::locked, ec::deadline_exceeded, ec::busy, ec::already_locked})
    if (got.why().code == code)
      return false;
  throw blocking::error{got.why()};
}

} // namespace

class named_lock::impl {
public:
  impl(std::shared_ptr<lock_manager::impl> manager, std::string lock_name,
       lock_options own)
    : owner(std::move(manager)), name(std::move(lock_name)) {
    auto options = merged(std::move(own), owner->defaults);
    if (options.on_lost)
      notifier
        = std::make_shared<internal::loss_notifier>(std::move(options.on_lost));
    settings_ = to_settings(options, owner->random);
    actor = owner->add(name, settings_, false);
  }

  /// Makes one reader of the lock `parent`.
  explicit impl(const impl* parent)
    : owner(parent->owner), name(parent->name), is_reader_(true),
      actor(owner->add(name, parent->settings_, true)),
      notifier(parent->notifier) {
    // nop
  }

  ~impl() {
    readers_.clear();
    if (auto seen = view.load())
      seen->give_up();
    owner->remove(actor, view.load());
    if (notifier && !is_reader_)
      notifier->end();
  }

  result<void> take(std::optional<duration> wait, const std::stop_token& stop) {
    if (stop.stop_requested())
      return blocking::cancelled("stopped before it began");
    if (auto own = own_reader(); own && own->is_held())
      return held_by_this_thread();
    if (notifier)
      notifier->start();
    const blocking::caf_scope scope;
    const lock_request request{wait, owner->new_ticket(),
                               owner->holds->has(name)};
    // No timeout: the LOCK answers each call.
    auto won = owner->call<lock_grant>(actor, request, stop, [&] {
      post_anon(actor, cancel_lock{request.ticket});
    });
    if (won.ok())
      keep(*won);
    return won.why();
  }

  void keep(const lock_grant& won) {
    {
      std::lock_guard guard{mtx_};
      to_unlock_[std::this_thread::get_id()] = {
        won.view,
        owner->holds->add(name, [seen = won.view] { return seen->locked(); })};
    }
    // Another thread may have released it and taken it again meanwhile.
    auto last = view.load();
    while ((!last || last->number() < won.view->number())
           && !view.compare_exchange_weak(last, won.view))
      ;
    if (notifier)
      watch_for_loss(won);
  }

  /// Releases the lock, and reports a loss to `on_lost` or else to the log.
  void unlock() {
    std::unique_lock guard{mtx_};
    auto mine = to_unlock_.extract(std::this_thread::get_id());
    guard.unlock();
    auto latest = view.load();
    auto seen = mine ? mine.mapped().view : latest;
    // If this thread has lost the lock and another has acquired it since, that
    // later acquisition must stay.
    auto why
      = seen == latest
          ? give_back().why()
          : failure{seen->why_lost(), ec::lost,
                    "the lock " + internal::printable(name) + " was lost"};
    if (why.also != ec::lost || !seen->report_loss())
      return;
    if (notifier)
      notifier->deliver(std::move(why));
    else
      internal::log_line(why.detail);
  }

  result<void> give_back() {
    if (auto seen = view.load()) {
      seen->give_up();
      // Perhaps it was locked by another thread.
      std::lock_guard guard{mtx_};
      std::erase_if(to_unlock_, [&](auto& x) { return x.second.view == seen; });
    }
    return owner->call<unlocked>(actor, unlock_request{}).why();
  }

  result<void> take_share(std::optional<duration> wait,
                          const std::stop_token& stop) {
    if (is_own_writer())
      return held_by_this_thread();
    std::shared_ptr<impl> reader;
    try {
      reader = std::make_shared<impl>(this);
    } catch (const blocking::error& refusal) {
      return refusal.why();
    }
    auto got = reader->take(wait, stop);
    // A thread may lock again after a loss, without a release in between.
    auto last = own_reader();
    if (got.ok() && last && !last->is_held())
      take_reader();
    std::lock_guard guard{mtx_};
    if (got.ok())
      readers_.emplace(std::this_thread::get_id(), std::move(reader));
    return got;
  }

  /// Takes the calling thread's reader out of this lock; null if it has none.
  std::shared_ptr<impl> take_reader() {
    std::lock_guard guard{mtx_};
    auto [first, last] = readers_.equal_range(std::this_thread::get_id());
    if (first != last)
      return std::move(readers_.extract(std::prev(last)).mapped());
    // A std::shared_lock may have been moved to another thread.
    return readers_.size() == 1
             ? std::move(readers_.extract(readers_.begin()).mapped())
             : nullptr;
  }

  /// A thread that is a reader asks about its own grant; others about any hold.
  bool is_held() const {
    if (auto seen = view.load(); seen && seen->locked())
      return true;
    if (auto own = own_reader())
      return own->is_held();
    std::lock_guard guard{mtx_};
    return std::ranges::any_of(readers_,
                               [](auto& x) { return x.second->is_held(); });
  }

  const std::shared_ptr<lock_manager::impl> owner;
  const std::string name;
  /// The view of the latest acquisition.
  std::atomic<lock_view_ptr> view;

private:
  struct acquisition {
    lock_view_ptr view;
    blocking::thread_holds::entry own_hold;
  };

  std::shared_ptr<impl> own_reader() const {
    std::lock_guard guard{mtx_};
    auto [first, last] = readers_.equal_range(std::this_thread::get_id());
    return first != last ? std::prev(last)->second : nullptr;
  }

  bool is_own_writer() const {
    std::lock_guard guard{mtx_};
    auto pos = to_unlock_.find(std::this_thread::get_id());
    return pos != to_unlock_.end() && pos->second.view->locked();
  }

  failure held_by_this_thread() const {
    return {ec::already_locked, ec::none,
            "this thread already holds " + internal::printable(name)
              + " through this object; release that first"};
  }

  void watch_for_loss(const lock_grant& won) {
    won.hold->attach_functor(
      [to = notifier, seen = won.view](const caf::error& reason) {
        if (internal::is_loss(code_of(reason)) && !seen->given_up()
            && seen->report_loss())
          to->deliver(
            {code_of(reason), ec::lost, blocking::to_failure(reason).detail});
      });
  }

  const bool is_reader_ = false;
  lock_settings settings_;
  mutable std::mutex mtx_;
  /// For each thread, the readers that it has yet to unlock, the latest last.
  std::multimap<std::thread::id, std::shared_ptr<impl>> readers_;
  /// For each thread, the acquisition that it has yet to unlock.
  std::map<std::thread::id, acquisition> to_unlock_;
  lock_actor actor;
  /// Null without a callback.
  std::shared_ptr<internal::loss_notifier> notifier;
};

named_lock::named_lock(std::string name, lock_options options)
  : named_lock(default_lock_manager(), std::move(name), std::move(options)) {
  // nop
}

named_lock::named_lock(const lock_manager& manager, std::string name,
                       lock_options options)
  : impl_(std::make_unique<impl>(manager.impl_, std::move(name),
                                 std::move(options))) {
  // nop
}

named_lock::~named_lock() = default;

result<void> named_lock::acquire(std::stop_token stop) {
  return impl_->take(std::nullopt, stop);
}

result<void> named_lock::release() {
  return impl_->give_back();
}

bool named_lock::locked() const noexcept {
  return impl_->is_held();
}

const std::string& named_lock::name() const noexcept {
  return impl_->name;
}

void named_lock::lock() {
  acquire().value();
}

bool named_lock::try_lock() {
  return try_lock_for(duration::zero());
}

bool named_lock::try_lock_for(duration limit) {
  return is_taken(impl_->take(std::max(limit, duration::zero()), {}));
}

void named_lock::unlock() noexcept {
  impl_->unlock();
}

result<void> named_lock::acquire_shared(std::stop_token stop) {
  return impl_->take_share(std::nullopt, stop);
}

result<void> named_lock::release_shared() {
  auto reader = impl_->take_reader();
  return reader ? reader->give_back() : result<void>{};
}

void named_lock::lock_shared() {
  acquire_shared().value();
}

bool named_lock::try_lock_shared() {
  return try_lock_shared_for(duration::zero());
}

bool named_lock::try_lock_shared_for(duration limit) {
  return is_taken(impl_->take_share(std::max(limit, duration::zero()), {}));
}

void named_lock::unlock_shared() noexcept {
  if (auto reader = impl_->take_reader())
    reader->unlock();
}

} // namespace leasehold
