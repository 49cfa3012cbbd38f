// SPDX-License-Identifier: Apache-2.0
//
// Named locks for ordinary threads, over any store: one holder at a time among
// all processes that share it.
//
//   leasehold::lock_manager locks{"postgresql:///app"};
//   leasehold::named_lock daily{locks, "reports:daily"};
//   std::scoped_lock guard{daily};
//   while (more_to_do() && daily.locked()) ...
//
// A lock is kept alive behind the scenes until it is released, and expires by
// itself when its process dies. It has no state and no fencing token: work that
// must not be done twice after a long pause of its process wants a lease.
//
// This header includes none of CAF.
#pragma once

#include "leasehold/blocking.hpp"

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>

namespace leasehold {

/// The options of a lock. What is absent is as the manager's options say, and
/// else the default.
struct lock_options {
  /// How long a crash may go unnoticed: from 10 ms to 100 years; default 1 min.
  /// Does not limit how long the lock may be held.
  std::optional<duration> expiration{};

  /// Interval between renewals, below the expiration; default, also for zero, a
  /// third of it.
  std::optional<duration> renew{};

  /// How long `acquire` waits; default, also for zero, without limit.
  std::optional<duration> acquire_timeout{};

  /// Whether `acquire` fails with `locked` instead of waiting; default no.
  std::optional<bool> no_wait{};

  /// Timeout for the store in `release`; above zero; default 5 s.
  std::optional<duration> release_timeout{};

  /// The poll interval; above zero. By default it grows from 50 to 250 ms
  /// behind each holder. What happens in this process, and the end of the
  /// expiration, are seen at once.
  std::optional<duration> poll{};

  /// Called once when the lock is lost without having been released, on a
  /// thread of its own, with a failure that matches ec::lost; `locked` is false
  /// by then. It may call the lock, but must not destroy it, and must not
  /// throw. It is also called for a loss that `unlock` finds, but not for one
  /// that only `release` or the manager's `close` finds and returns.
  std::function<void(const blocking::failure&)> on_lost{};

  /// Only for a manager: the start of its otherwise random holder ID, for a
  /// node that requires one.
  std::string holder_prefix{};
};

/// Keeps the locks of a process on one store. Thread-safe; copies are the same
/// manager. Locks keep it alive. The end of the last copy waits until what was
/// locked to the last is released, as the end of a blocking::client does.
class lock_manager {
public:
  /// Opens what a URL names, or "memory:" for locks within this manager. See
  /// backend::store_source, also for `layout=locks`, a table that other
  /// programs may share. `check` throws unless the table is there, `apply`
  /// creates it. All constructors throw blocking::error with config_invalid if
  /// an option is wrong. Programs that use this one, or the next, link
  /// leasehold::sql or a single store.
  explicit lock_manager(std::string_view url, lock_options defaults = {},
                        backend::schema_policy schema
                        = backend::schema_policy::off);

  explicit lock_manager(const backend::store_source& source,
                        lock_options defaults = {},
                        backend::schema_policy schema
                        = backend::schema_policy::off);

  /// For any other store: makes the one session that is used.
  explicit lock_manager(const blocking::store_factory& open,
                        lock_options defaults = {});

  /// Ends all waits, and releases what is held, each within `limit` (the
  /// release timeout of the lock if absent). The first problem is returned, and
  /// the manager goes on with such releases. From here on locks fail with
  /// `closed`. Does nothing the second time. The store stays as it is.
  blocking::result<void> close(std::optional<duration> limit = std::nullopt);

  bool closed() const noexcept;

private:
  friend class named_lock;

  class impl;

  std::shared_ptr<impl> impl_;
};

/// The manager of locks that are built without one: the one given to
/// `set_default_lock_manager`. Throws blocking::error before that call.
lock_manager default_lock_manager();

/// Sets the default, once. Fails with config_invalid and changes nothing if it
/// was set before. The end of the process
/// waits for releases as the end of a manager does.
blocking::result<void> set_default_lock_manager(lock_manager manager);

/// A lock on a name, among all processes that share the store of its manager.
/// Two objects with one name contend, also in one process.
/// Each time it is locked it gets an owner of its own, so that nothing late of
/// an earlier time can touch a later one. May be locked again after a release
/// and after a loss.
///
/// All members but the destructor may be called from any thread. One call at a
/// time locks or releases: `acquire` fails with `busy` beside another one,
/// `release` ends it.
///
/// Also a standard mutex: for std::unique_lock and std::scoped_lock, and
/// `lock`, `try_lock`, `try_lock_for`. With std::shared_lock it has many
/// readers or one writer. A thread that reads may read again. Any other wait
/// for a name that the thread holds through the same manager fails at once.
class named_lock {
public:
  /// A lock of the default manager: throws blocking::error unless
  /// set_default_lock_manager was called. Otherwise as the next one.
  explicit named_lock(std::string name, lock_options options = {});

  /// Takes nothing, asks no store. Throws blocking::error: config_invalid for
  /// wrong options, `closed`.
  named_lock(const lock_manager& manager, std::string name,
             lock_options options = {});

  named_lock(const named_lock&) = delete;
  named_lock& operator=(const named_lock&) = delete;

  /// Releases without waiting for the store. Waits for an on_lost callback that
  /// is running. Logs a loss that nobody has been told of.
  ~named_lock();

  /// Waits for the lock, and keeps it from then on. `stop` ends the wait at
  /// once, with `cancelled`. Errors: locked (no_wait), deadline_exceeded,
  /// already_locked (it still is), busy, released, cancelled, closed, and store
  /// errors.
  blocking::result<void> acquire(std::stop_token stop = {});

  /// Gives the lock back, or ends an `acquire` that waits: that one fails with
  /// `released`. Succeeds if there is nothing to release. After an error the
  /// lock is no longer held, and after an outage the manager goes on trying
  /// until it expires; call it again to learn the result. Errors: one that
  /// matches ec::lost if the lock was lost, deadline_exceeded, the store's.
  blocking::result<void> release();

  /// Whether the lock is held at this very moment. Compares a clock: never
  /// blocks, and is right at the first look after a pause. A thread that is a
  /// reader learns of its own share.
  bool locked() const noexcept;

  const std::string& name() const noexcept;

  // -- as a standard mutex ----------------------------------------------------

  /// As `acquire`; throws blocking::error.
  void lock();

  /// As `acquire` without waiting; false if somebody else has it or a call is
  /// in progress. Throws other errors.
  bool try_lock();

  /// Waits for at most `limit`.
  bool try_lock_for(duration limit);

  template <class Rep, class Period>
  bool try_lock_for(std::chrono::duration<Rep, Period> limit) {
    return try_lock_for(std::chrono::ceil<duration>(limit));
  }

  template <class Clock, class Duration>
  bool try_lock_until(std::chrono::time_point<Clock, Duration> limit) {
    return try_lock_for(limit - Clock::now());
  }

  /// As `release`, but reports only a loss: to `on_lost`, or else to the log.
  void unlock() noexcept;

  // -- as a standard shared mutex ---------------------------------------------

  /// As `acquire`, but makes the calling thread one of the lock's readers. Any
  /// number of threads and processes may read together, but none beside a
  /// holder that is no reader. A new reader waits behind a writer that waits.
  /// A reader cannot become the writer, nor the reverse: through one object,
  /// that fails with already_locked. Only `stop` and the
  /// manager's `close` end the wait.
  blocking::result<void> acquire_shared(std::stop_token stop = {});

  /// Ends the calling thread's latest share. Succeeds if it has none.
  blocking::result<void> release_shared();

  /// As `acquire_shared`; throws blocking::error.
  void lock_shared();

  bool try_lock_shared();

  bool try_lock_shared_for(duration limit);

  template <class Rep, class Period>
  bool try_lock_shared_for(std::chrono::duration<Rep, Period> limit) {
    return try_lock_shared_for(std::chrono::ceil<duration>(limit));
  }

  template <class Clock, class Duration>
  bool try_lock_shared_until(std::chrono::time_point<Clock, Duration> limit) {
    return try_lock_shared_for(limit - Clock::now());
  }

  /// As `release_shared`, and reports a loss as `unlock` does.
  void unlock_shared() noexcept;

private:
  class impl;

  std::unique_ptr<impl> impl_;
};

// -- inline: only those who open a store by URL link a store ------------------

inline lock_manager::lock_manager(std::string_view url, lock_options defaults,
                                  backend::schema_policy schema)
  : lock_manager(blocking::internal::open_url(url, {}), std::move(defaults),
                 schema) {
  // nop
}

inline lock_manager::lock_manager(const backend::store_source& source,
                                  lock_options defaults,
                                  backend::schema_policy schema)
  : lock_manager(
    blocking::internal::factory_of(internal::prepare_store(source, schema)),
    std::move(defaults)) {
  // nop
}

} // namespace leasehold
