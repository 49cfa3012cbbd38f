// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/duration.hpp"
#include "leasehold/session/session_error.hpp"
#include "leasehold/session/store_threads.hpp"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <exception>
#include <functional>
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
  /// How many earlier attempts still wait for an answer. Of several servers
  /// another one may do better.
  int others = 0;

  /// Nobody wants the session any more.
  std::stop_token stop;
};

/// How long an attempt is the only one, where there is one server.
inline constexpr std::chrono::seconds default_attempt_delay{1};

/// Makes sessions with a server, on threads of its own: a name lookup cannot be
/// interrupted, nor can what some libraries do. An attempt that gets no answer
/// may have fallen into a hole in the network that is closed again, so after a
/// while another one is made beside it, and the first that succeeds counts.
/// After an attempt that was refused there is a pause. Not thread-safe.
template <class Session>
class session_opener {
public:
  /// `open` returns a session, or throws a std::exception if there is none. It
  /// runs on other threads, several at once, maybe for longer than the opener
  /// lives, and may take an `opening`. `limit` is that of the calls.
  template <class Open>
  session_opener(Open open, duration limit,
                 duration attempt_delay = default_attempt_delay)
    : limit_(limit), attempt_delay_(attempt_delay) {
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
    state_->stop.request_stop();
    std::unique_lock guard{state_->mtx};
    state_->is_wanted = false;
    // Those that take longer have fallen into a hole, and wait for nothing.
    auto until = heeds_stop_
                   ? limit_clock::now() + default_attempt_delay
                   : begun_ + std::min<duration>(limit_, default_attempt_delay);
    state_->changed.wait_until(guard, until,
                               [this] { return state_->running == 0; });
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

  static constexpr int most_attempts = 8;

  using open_function = std::function<std::unique_ptr<Session>(const opening&)>;

  struct shared {
    std::stop_source stop;
    std::mutex mtx;
    std::condition_variable changed;
    int running = 0;
    int newest = 0;
    /// Else a session that comes late is closed.
    bool is_wanted = false;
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
    return state_->running > 0 || state_->session;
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
    state_->is_wanted = true;
    // Of an attempt that an earlier call began: the server may be back.
    state_->is_refused = false;
    for (;;) {
      if (state_->session) {
        state_->is_wanted = false;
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
        problem = outage("no connection within the time limit");
        return nullptr;
      }
      if (now >= next_ && state_->running < most_attempts) {
        if (!start_attempt()) {
          problem = last_problem_;
          return nullptr;
        }
        begun_ = now;
        next_ = now + attempt_delay_;
      }
      state_->changed.wait_until(
        guard, state_->running < most_attempts ? std::min(next_, end) : end);
    }
  }

  void rest(failure problem) {
    pause_ = std::clamp(pause_ * 2, first_pause, longest_pause);
    next_ = limit_clock::now() + pause_;
    last_problem_ = std::move(problem);
  }

  bool start_attempt() {
    last_problem_ = {};
    try {
      start_thread(attempt, state_, open_, ++state_->newest,
                   opening{state_->running, state_->stop.get_token()})
        .detach();
      ++state_->running;
      return true;
    } catch (const std::system_error&) {
      rest(outage("cannot start a thread to connect"));
      return false;
    }
  }

  static void attempt(std::shared_ptr<shared> state, open_function open,
                      int number, const opening& how) {
    std::unique_ptr<Session> made;
    failure problem;
    try {
      made = open(how);
    } catch (const session_error& e) {
      problem = {e.code, e.also, e.what()};
    } catch (const std::exception& e) {
      problem = outage(e.what());
    }
    {
      std::lock_guard guard{state->mtx};
      if (made && state->is_wanted && !state->session) {
        state->session = std::move(made);
      } else if (!made
                 && (number == state->newest
                     || problem.code != ec::unavailable)) {
        state->is_refused = true;
        state->problem = std::move(problem);
      }
      state->changed.notify_all();
    }
    made.reset();
    std::lock_guard guard{state->mtx};
    --state->running;
    state->changed.notify_all();
  }

  open_function open_;
  bool heeds_stop_ = false;
  const duration limit_;
  const duration attempt_delay_;
  const std::shared_ptr<shared> state_ = std::make_shared<shared>();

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
