// SPDX-License-Identifier: Apache-2.0
#include "leasehold/metrics/session_board.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::app {

namespace {

bool has_failed(const std::vector<backend::outcome>& all) {
  return std::any_of(all.begin(), all.end(),
                     [](auto& x) { return is_outage(x.code); });
}

template <class Result>
bool has_failed(const Result& x) {
  return is_outage(x.code);
}

} // namespace

class session_board::watched_session final : public backend::store {
  // Before its use, since its result is deduced.
  template <class F>
  auto count(F call) {
    enter(session_state::busy);
    auto result = call();
    enter(has_failed(result) ? session_state::down : session_state::idle);
    return result;
  }

public:
  watched_session(backend::store_ptr session, session_board& board)
    : session_(std::move(session)), board_(board) {
    const std::lock_guard guard{board_.mtx_};
    board_.all_.push_back(&state_);
  }

  ~watched_session() override {
    const std::lock_guard guard{board_.mtx_};
    std::erase(board_.all_, &state_);
  }

  std::vector<backend::outcome>
  execute(std::span<const backend::operation> ops) override {
    return count([&] { return session_->execute(ops); });
  }

  backend::listing list(const backend::list_query& query) override {
    return count([&] { return session_->list(query); });
  }

  backend::sweep_result sweep(const backend::sweep_query& query) override {
    return count([&] { return session_->sweep(query); });
  }

  std::unique_ptr<backend::listener> listen(backend::on_freed tell) override {
    return session_->listen(std::move(tell));
  }

  bool may_wait() const noexcept override {
    return session_->may_wait();
  }

  internal::overlapping_calls* overlap() noexcept override {
    return session_->overlap();
  }

private:
  void enter(session_state next) {
    const std::lock_guard guard{board_.mtx_};
    state_ = next;
    // The store is back. A session that failed is only closed, and may not be
    // needed again for a long time.
    if (next == session_state::idle)
      for (auto* x : board_.all_)
        if (*x == session_state::down)
          *x = session_state::idle;
  }

  backend::store_ptr session_;
  session_board& board_;
  session_state state_ = session_state::idle;
};

backend::store_ptr session_board::watch(backend::store_ptr session) {
  return std::make_unique<watched_session>(std::move(session), *this);
}

session_board::counts session_board::count() const {
  counts result{};
  const std::lock_guard guard{mtx_};
  for (const auto* x : all_)
    ++result.at(static_cast<std::size_t>(*x));
  return result;
}

} // namespace leasehold::app
