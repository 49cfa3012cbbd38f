// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/duration.hpp"
#include "leasehold/session/login_turn.hpp"
#include "leasehold/session/login_watch.hpp"
#include "leasehold/session/session_error.hpp"
#include "leasehold/session/store_threads.hpp"
#include "leasehold/support/immovable.hpp"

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
#include <utility>

namespace leasehold::internal {

/// Makes sessions with a server, on threads of its own: a name lookup cannot be
/// interrupted, nor can what some libraries do. An attempt that gets no answer
/// may have fallen into a hole in the network that is closed again, so after a
/// while another one is made beside it, and the first that succeeds counts.
/// An attempt that the server has answered is only slow, and more logins would
/// slow it down further, so each such attempt doubles that delay. After an
/// attempt that was refused there is a pause. Not thread-safe.
template <class Session>
class session_opener : immovable {
public:
  using open_function = std::function<std::unique_ptr<Session>(const opening&)>;

  /// `open` returns a session, or throws a std::exception if there is none. It
  /// runs on other threads, several at once, maybe for longer than the opener
  /// lives. `limit` is that of the calls. Each of the `servers` gets an
  /// attempt, however the others answer.
  session_opener(open_function open, duration limit,
                 duration attempt_delay = default_attempt_delay,
                 int servers = 1)
    : open_(std::move(open)), limit_(limit), attempt_delay_(attempt_delay),
      servers_(servers) {
    // nop
  }

  /// Waits for attempts that are under way, but not for ever.
  ~session_opener() {
    std::unique_lock guard{state_->mtx};
    for (auto& x : state_->running)
      x.stop.request_stop();
    auto stopped_at = limit_clock::now();
    // Those that take longer have fallen into a hole, and wait for nothing.
    auto until = [&] {
      limit_clock::time_point result{};
      for (auto& x : state_->running)
        result = std::max(
          result,
          x.progress->ignores_stop
            ? x.begun + std::min<duration>(limit_, default_attempt_delay)
            : stopped_at + default_attempt_delay);
      return result;
    };
    while (limit_clock::now() < until())
      state_->changed.wait_until(guard, until());
  }

  /// Puts a session into `to` that `start`, which returns a reply, made ready
  /// for use. Returns why there is none: the `session_error` of `open`, or
  /// else `unavailable`. Ends at once in a pause.
  template <class Start>
  backend::failure connect(std::unique_ptr<Session>& to,
                           limit_clock::time_point end, Start start) {
    auto is_old = is_under_way();
    auto problem = connect_once(to, end, start);
    // A session that an earlier call asked for may have ended since.
    if (!problem.ok() && !is_mistake(problem) && is_old
        && limit_clock::now() < end) {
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

  static constexpr std::ptrdiff_t most_attempts = 8;

  struct login {
    /// After a stop, the result of the attempt does not count.
    std::stop_source stop;
    limit_clock::time_point begun = limit_clock::now();
    std::shared_ptr<login_progress> progress
      = std::make_shared<login_progress>();

    bool is_wanted() const {
      return !stop.stop_requested();
    }

    /// Whether it counts toward `most_attempts`.
    bool is_limited() const {
      return !progress->awaits_greeting;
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
    backend::failure problem;
  };

  static backend::failure outage(std::string why) {
    return {ec::unavailable, ec::none, std::move(why)};
  }

  /// Such a refusal counts however old its attempt is. A pooler may queue each
  /// login for longer than a call lasts, before it refuses it.
  static bool is_mistake(const backend::failure& problem) {
    return problem.also == ec::config_invalid;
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
  backend::failure connect_once(std::unique_ptr<Session>& to,
                                limit_clock::time_point end, Start& start) {
    auto opened = open(end);
    if (!opened) {
      to.reset();
      return result_of<backend::failure>(opened.error());
    }
    to = *std::move(opened);
    auto started = start();
    if (started.ok()) {
      pause_ = duration{0};
      return {};
    }
    to.reset();
    auto problem
      = outage(started.message.empty() ? "no answer" : started.message);
    rest(problem);
    return problem;
  }

  fallible<std::unique_ptr<Session>> open(limit_clock::time_point end) {
    std::unique_lock guard{state_->mtx};
    // Of an attempt that an earlier call began: the server may be back.
    state_->is_refused = state_->is_refused && is_mistake(state_->problem);
    for (;;) {
      if (state_->session) {
        next_ = {};
        return std::exchange(state_->session, nullptr);
      }
      if (std::exchange(state_->is_refused, false))
        rest(state_->problem);
      auto now = limit_clock::now();
      if (!last_problem_.ok() && now < next_)
        return std::unexpected{to_failure(last_problem_)};
      if (now >= end)
        return std::unexpected{to_failure(outage(explain_timeout()))};
      auto next = std::max(next_, end_of_patience());
      auto count = std::ranges::count_if(state_->running, &login::is_limited);
      if (now >= next && count < most_attempts) {
        if (!start_attempt())
          return std::unexpected{to_failure(last_problem_)};
        begun_ = now;
        next = next_ = now + attempt_delay_;
      } else if (now >= next) {
        stop_second_attempt();
        next = end;
      }
      // An attempt may meanwhile move on to a server that does not answer.
      state_->changed.wait_until(guard,
                                 std::min({next, now + attempt_delay_, end}));
    }
  }

  /// The very first attempt stays, or a server or name lookup that takes longer
  /// than all attempts last would never be reached.
  void stop_second_attempt() {
    auto seen = 0;
    for (auto& x : state_->running)
      if (x.is_limited() && ++seen == 2)
        x.stop.request_stop();
  }

  /// The error of the attempt that has heard most from the servers.
  std::string explain_timeout() const {
    std::string result = login_too_late;
    for (auto& x : state_->running)
      if (auto text = x.progress->explain_timeout();
          x.is_wanted() && text.size() > result.size())
        result = std::move(text);
    return result;
  }

  /// Until then, the attempts that the server has answered get no rival.
  limit_clock::time_point end_of_patience() const {
    limit_clock::time_point last{};
    auto delay = attempt_delay_;
    for (auto& x : state_->running)
      if (auto at = x.progress->answered_at.load();
          x.is_wanted() && at != limit_clock::time_point{}) {
        last = std::max(last, at);
        delay *= 2;
      }
    if (turns_ < servers_ || delay == attempt_delay_)
      return {};
    return std::min(last + delay, begun_ + longest_login_silence);
  }

  void rest(backend::failure problem) {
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
    backend::failure problem;
    try {
      made = open({turn, own->stop.get_token(), own->progress});
    } catch (const login_put_off&) {
      // The call goes on waiting for the logins that have begun.
    } catch (const session_error& e) {
      problem = e.why();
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
    } else if (problem.code == ec::unavailable ? number == state->newest
                                               : !problem.ok()) {
      state->is_refused = true;
      state->problem = std::move(problem);
    }
    state->running.erase(own);
    state->changed.notify_all();
  }

  const open_function open_;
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
  backend::failure last_problem_;
};

/// Stands at the begin of each call of a connection. An exception, of missing
/// memory say, leaves what the two sides were saying in the midst, where nobody
/// can take it up again: the connection is dropped.
template <class Connection>
class conversation : immovable {
public:
  explicit conversation(Connection& x) : x_(x) {
    // nop
  }

  ~conversation() {
    if (std::uncaught_exceptions() > before_)
      x_.drop();
  }

private:
  Connection& x_;
  const int before_ = std::uncaught_exceptions();
};

} // namespace leasehold::internal
