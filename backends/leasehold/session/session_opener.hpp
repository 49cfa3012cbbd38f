// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/duration.hpp"
#include "leasehold/session/login_watch.hpp"
#include "leasehold/session/session_error.hpp"
#include "leasehold/session/store_threads.hpp"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <exception>
#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <stop_token>
#include <string>
#include <system_error>
#include <type_traits>
#include <utility>

namespace leasehold::internal {

/// What an attempt to make a session is told.
struct opening {
  /// How many attempts have begun since none was under way. Of several servers
  /// another one may do better.
  int others = 0;

  /// Nobody wants the session any more.
  std::stop_token stop;

  /// When the server last sent bytes, if a `login_watch` reports that.
  std::atomic<limit_clock::time_point>& answered_at;
};

/// How long an attempt is the only one, where there is one server.
inline constexpr std::chrono::seconds default_attempt_delay{1};

/// Makes sessions with a server, on threads of its own: a name lookup cannot be
/// interrupted, nor can what some libraries do. An attempt that gets no answer
/// may have fallen into a hole in the network that is closed again, so after a
/// while another one is made beside it, and the first that succeeds counts.
/// An attempt that the server has answered is only slow, and more logins would
/// slow it down further, so each such attempt doubles that delay. After an
/// attempt that was refused there is a pause. Not thread-safe.
template <class Session>
class session_opener {
public:
  /// `open` returns a session, or throws a std::exception if there is none. It
  /// runs on other threads, several at once, maybe for longer than the opener
  /// lives, and may take an `opening`. `limit` is that of the calls. Each of
  /// the `servers` gets an attempt, however the others answer.
  template <class Open>
  session_opener(Open open, duration limit,
                 duration attempt_delay = default_attempt_delay,
                 int servers = 1)
    : limit_(limit), attempt_delay_(attempt_delay), servers_(servers) {
    if constexpr (std::is_invocable_v<Open, const opening&>) {
      open_ = std::move(open);
      heeds_stop_ = true;
    } else {
      open_ = [open = std::move(open)](const opening&) { return open(); };
    }
  }

  session_opener(const session_opener&) = delete;
  session_opener& operator=(const session_opener&) = delete;

  /// Waits for attempts that are under way, but not for ever.
  ~session_opener() {
    std::unique_lock guard{state_->mtx};
    for (auto& x : state_->running)
      x.stop.request_stop();
    // Those that take longer have fallen into a hole, and wait for nothing.
    auto until = heeds_stop_
                   ? limit_clock::now() + default_attempt_delay
                   : begun_ + std::min<duration>(limit_, default_attempt_delay);
    state_->changed.wait_until(guard, until,
                               [this] { return state_->running.empty(); });
  }

  /// Puts a session into `to` that `start`, which returns a reply, made ready
  /// for use. Returns why there is none: the `session_error` of `open`, or
  /// else `unavailable`. Ends at once in a pause.
  template <class Start>
  failure connect(std::unique_ptr<Session>& to, limit_clock::time_point end,
                  Start start) {
    auto is_old = is_under_way();
    auto problem = connect_once(to, end, start);
    // A session that an earlier call asked for may have ended since.
    if (!problem.ok() && is_old && limit_clock::now() < end) {
      next_ = {};
      problem = connect_once(to, end, start);
    }
    return problem;
  }

  /// The next `connect` makes an attempt, even if the last has just failed.
  void end_pause() {
    next_ = {};
  }

private:
  static constexpr duration first_pause = std::chrono::milliseconds{100};
  static constexpr duration longest_pause = std::chrono::seconds{1};

  static constexpr std::size_t most_attempts = 8;

  using open_function = std::function<std::unique_ptr<Session>(const opening&)>;

  struct login {
    /// After a stop, the result of the attempt does not count.
    std::stop_source stop;
    std::atomic<limit_clock::time_point> answered_at{};

    bool is_wanted() const {
      return !stop.stop_requested();
    }
  };

  struct shared {
    std::mutex mtx;
    std::condition_variable changed;
    /// Oldest first.
    std::list<login> running;
    int newest = 0;
    std::unique_ptr<Session> session;
    /// The newest attempt has failed, or an older one for a lasting reason.
    bool is_refused = false;
    failure problem;
  };

  static failure outage(std::string why) {
    return {ec::unavailable, ec::none, std::move(why)};
  }

  /// Whether an earlier call left an attempt, or what came of it.
  bool is_under_way() const {
    std::lock_guard guard{state_->mtx};
    return has_wanted_attempt() || state_->session;
  }

  bool has_wanted_attempt() const {
    return std::ranges::any_of(state_->running, &login::is_wanted);
  }

  template <class Start>
  failure connect_once(std::unique_ptr<Session>& to,
                       limit_clock::time_point end, Start& start) {
    failure problem;
    to = open(end, problem);
    if (!to)
      return problem;
    auto started = start();
    if (started.ok()) {
      pause_ = duration{0};
      return {};
    }
    to.reset();
    problem = outage(started.message.empty() ? "no answer" : started.message);
    rest(problem);
    return problem;
  }

  /// Returns a session, or nothing and why.
  std::unique_ptr<Session> open(limit_clock::time_point end, failure& problem) {
    std::unique_lock guard{state_->mtx};
    // Of an attempt that an earlier call began: the server may be back.
    state_->is_refused = false;
    for (;;) {
      if (state_->session) {
        next_ = {};
        return std::exchange(state_->session, nullptr);
      }
      if (std::exchange(state_->is_refused, false))
        rest(state_->problem);
      auto now = limit_clock::now();
      if (!last_problem_.ok() && now < next_) {
        problem = last_problem_;
        return nullptr;
      }
      if (now >= end) {
        problem = outage(login_too_late);
        return nullptr;
      }
      auto next = std::max(next_, end_of_patience());
      if (now >= next && state_->running.size() < most_attempts) {
        if (!start_attempt()) {
          problem = last_problem_;
          return nullptr;
        }
        begun_ = now;
        next = next_ = now + attempt_delay_;
      } else if (now >= next) {
        // The very first attempt stays, or a server or name lookup that takes
        // longer than all attempts last would never be reached.
        std::next(state_->running.begin())->stop.request_stop();
        next = end;
      }
      // An attempt may meanwhile move on to a server that does not answer.
      state_->changed.wait_until(guard,
                                 std::min({next, now + attempt_delay_, end}));
    }
  }

  /// Until then, the attempts that the server has answered get no rival.
  limit_clock::time_point end_of_patience() const {
    limit_clock::time_point last{};
    auto delay = attempt_delay_;
    for (auto& x : state_->running)
      if (auto at = x.answered_at.load();
          x.is_wanted() && at != limit_clock::time_point{}) {
        last = std::max(last, at);
        delay *= 2;
      }
    if (turns_ < servers_ || delay == attempt_delay_)
      return {};
    return std::min(last + delay, begun_ + longest_login_silence);
  }

  void rest(failure problem) {
    pause_ = std::clamp(pause_ * 2, first_pause, longest_pause);
    next_ = limit_clock::now() + pause_;
    last_problem_ = std::move(problem);
  }

  bool start_attempt() {
    last_problem_ = {};
    if (!has_wanted_attempt())
      turns_ = 0;
    // The entry joins the others only once its thread exists.
    std::list<login> added(1);
    try {
      start_thread(attempt, state_, open_, ++state_->newest, turns_++,
                   added.begin())
        .detach();
      state_->running.splice(state_->running.end(), added);
      return true;
    } catch (const std::system_error&) {
      rest(outage("cannot start a thread to connect"));
      return false;
    }
  }

  static void attempt(std::shared_ptr<shared> state, open_function open,
                      int number, int turn,
                      typename std::list<login>::iterator own) {
    std::unique_ptr<Session> made;
    failure problem;
    try {
      made = open({turn, own->stop.get_token(), own->answered_at});
    } catch (const session_error& e) {
      problem = {e.code, e.also, e.what()};
    } catch (const std::exception& e) {
      problem = outage(e.what());
    }
    std::unique_lock guard{state->mtx};
    if (!own->is_wanted()) {
      guard.unlock();
      made.reset();
      guard.lock();
    } else if (made) {
      state->session = std::move(made);
      for (auto& x : state->running)
        if (&x != &*own)
          x.stop.request_stop();
    } else if (number == state->newest || problem.code != ec::unavailable) {
      state->is_refused = true;
      state->problem = std::move(problem);
    }
    state->running.erase(own);
    state->changed.notify_all();
  }

  open_function open_;
  bool heeds_stop_ = false;
  const duration limit_;
  const duration attempt_delay_;
  const int servers_;
  const std::shared_ptr<shared> state_ = std::make_shared<shared>();

  /// The `opening::others` of the next attempt.
  int turns_ = 0;

  /// When the newest attempt was made.
  limit_clock::time_point begun_{};

  /// Until then no other attempt is made.
  limit_clock::time_point next_{};

  duration pause_{0};

  /// Empty unless the last attempt was refused.
  failure last_problem_;
};

/// Stands at the begin of each call of a connection. An exception, of missing
/// memory say, leaves what the two sides were saying in the midst, where nobody
/// can take it up again: the connection is dropped.
template <class Connection>
class conversation {
public:
  explicit conversation(Connection& x) : x_(x) {
    // nop
  }

  conversation(const conversation&) = delete;
  conversation& operator=(const conversation&) = delete;

  ~conversation() {
    if (std::uncaught_exceptions() > before_)
      x_.drop();
  }

private:
  Connection& x_;
  const int before_ = std::uncaught_exceptions();
};

} // namespace leasehold::internal
