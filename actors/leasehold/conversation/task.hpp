// SPDX-License-Identifier: Apache-2.0
//
// The one coroutine type (ADR 111). Nothing here is thread-safe: a task_set,
// its tasks and their callbacks belong to one actor.
#pragma once

#include "leasehold/support/immovable.hpp"

#include <cassert>
#include <coroutine>
#include <cstdint>
#include <exception>
#include <map>
#include <memory>
#include <optional>
#include <type_traits>
#include <utility>
#include <variant>

namespace leasehold::internal {

class task_set;

/// The part of a task's promise that does not depend on its result.
struct task_frame {
  std::suspend_always initial_suspend() const noexcept {
    return {};
  }

  std::suspend_always final_suspend() const noexcept {
    return {};
  }

  void unhandled_exception() noexcept {
    thrown = std::current_exception();
  }

  std::coroutine_handle<> handle;
  task_set* owner = nullptr;
  /// The task that awaits this one. A task without a caller is in its owner's
  /// table, under `key`.
  task_frame* caller = nullptr;
  std::uint64_t key = 0;
  std::exception_ptr thrown;
};

template <class T>
struct task_result : task_frame {
  void return_value(T x) {
    value.emplace(std::move(x));
  }

  std::optional<T> value;
};

template <>
struct task_result<void> : task_frame {
  void return_void() const noexcept {
    // nop
  }
};

/// A coroutine that gives a T, or throws. It begins when another task awaits
/// it, or when a task_set starts it. Destroying it destroys its variables and
/// the task that it awaits, and runs none of its further lines.
///
/// Only a task that is awaited at once may take references. Any other outlives
/// its caller's variables, and the captures of a lambda too.
template <class T = void>
class [[nodiscard]] task {
public:
  struct promise_type : task_result<T> {
    task get_return_object() noexcept {
      this->handle = std::coroutine_handle<promise_type>::from_promise(*this);
      return task{this};
    }
  };

  struct awaiter : std::suspend_always {
    /// Runs the task as a plain call. If it ends at once, its caller goes on
    /// without being resumed, so a loop needs no tail calls to keep its stack.
    template <class Promise>
    bool await_suspend(std::coroutine_handle<Promise> caller) {
      assert(callee->owner == nullptr && "a task is awaited only once");
      callee->caller = &caller.promise();
      callee->owner = callee->caller->owner;
      callee->handle.resume();
      return !callee->handle.done();
    }

    T await_resume() {
      if (callee->thrown)
        std::rethrow_exception(callee->thrown);
      if constexpr (!std::is_void_v<T>)
        return std::move(callee->value).value();
    }

    promise_type* callee;
  };

  awaiter operator co_await() && noexcept {
    return {{}, frame_.get()};
  }

private:
  friend class task_set;

  struct destroyer {
    void operator()(promise_type* x) const noexcept {
      x->handle.destroy();
    }
  };

  explicit task(promise_type* frame) noexcept : frame_(frame) {
    // nop
  }

  std::unique_ptr<promise_type, destroyer> frame_;
};

/// The tasks that one actor has started. The actor calls `close` at its end.
/// A task may close its set, but must not destroy it.
///
/// An exception that no task catches ends the started task. It then reaches
/// whoever has called `start`, or the callback that has resumed the task.
class task_set : immovable {
public:
  task_set() = default;

  ~task_set() {
    assert(running_ == 0 && "a task has destroyed its owner");
    close();
  }

  /// Runs `x` until it first waits, and keeps it until it ends. A closed set
  /// only destroys it.
  void start(task<> x) {
    if (is_closed_)
      return;
    auto& frame = *x.frame_;
    frame.owner = this;
    frame.key = ++last_key_;
    started_.emplace(frame.key, std::move(x));
    resume(&frame);
  }

  /// Destroys all tasks, and resumes none from now on. If a task is running,
  /// they are destroyed as soon as it waits or ends.
  void close() noexcept {
    is_closed_ = true;
    if (running_ == 0)
      std::exchange(started_, {}).clear();
  }

  /// The number of started tasks that have not ended.
  std::size_t size() const noexcept {
    return started_.size();
  }

private:
  template <class T>
  friend class awaited;

  /// Resumes `x`, and the caller of each task that ends.
  void resume(task_frame* x) {
    if (is_closed_)
      return;
    ++running_;
    x->handle.resume();
    while (x->handle.done() && x->caller != nullptr && !is_closed_) {
      x = x->caller;
      x->handle.resume();
    }
    --running_;
    // The task that has ended is destroyed last, since its arguments may be
    // what keeps this set alive.
    decltype(started_)::node_type ended;
    if (x->handle.done() && x->caller == nullptr)
      ended = started_.extract(x->key);
    if (is_closed_)
      close();
    if (ended && x->thrown)
      std::rethrow_exception(x->thrown);
  }

  std::map<std::uint64_t, task<>> started_;
  std::uint64_t last_key_ = 0;
  /// One task may start or resume another, so several can be on the stack.
  int running_ = 0;
  bool is_closed_ = false;
};

/// A value that one task awaits, and that a callback delivers.
///
///     awaited<int> answer;
///     ask(question, answer.callback());
///     auto number = co_await answer;
template <class T = std::monostate>
class [[nodiscard]] awaited {
  struct state {
    std::optional<T> value;
    task_frame* waiter = nullptr;
  };

public:
  class awaiter : immovable {
  public:
    explicit awaiter(std::shared_ptr<state> x) noexcept : state_(std::move(x)) {
      // nop
    }

    ~awaiter() {
      state_->waiter = nullptr;
    }

    bool await_ready() const noexcept {
      return state_->value.has_value();
    }

    template <class Promise>
    void await_suspend(std::coroutine_handle<Promise> waiter) noexcept {
      assert(state_->waiter == nullptr && "only one task awaits a value");
      state_->waiter = &waiter.promise();
    }

    T await_resume() {
      return std::move(state_->value).value();
    }

  private:
    std::shared_ptr<state> state_;
  };

  /// Returns a function that makes the value from its arguments, and resumes
  /// the task within that call. It owns nothing. It does nothing the second
  /// time, or after the task was destroyed.
  auto callback() const {
    return [weak = std::weak_ptr{state_}](auto&&... xs) {
      auto own = weak.lock();
      if (!own || own->value)
        return;
      own->value.emplace(std::forward<decltype(xs)>(xs)...);
      if (auto* waiter = std::exchange(own->waiter, nullptr))
        waiter->owner->resume(waiter);
    };
  }

  awaiter operator co_await() const noexcept {
    return awaiter{state_};
  }

private:
  std::shared_ptr<state> state_ = std::make_shared<state>();
};

} // namespace leasehold::internal
