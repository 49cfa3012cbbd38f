// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/open.hpp"

#include <pthread.h>

#include <mutex>
#include <set>

namespace leasehold::internal {

/// A session that is closed before each fork, and reopened by its next call.
/// Otherwise SQLite in the child would take the parent's locks for its own, and
/// the parent could delete the log that the child writes to. Including this
/// header installs the fork handlers.
class fork_safe_store : public backend::store {
public:
  explicit fork_safe_store(backend::store_source source)
    : source_(std::move(source)) {
    std::lock_guard guard{all_mtx_};
    all_->insert(this);
  }

  ~fork_safe_store() override {
    std::lock_guard guard{all_mtx_};
    session_.reset();
    all_->erase(this);
  }

  prepared_store prepare(std::optional<backend::schema_policy> how) {
    auto guard = enter();
    auto result = prepare_store(source_, how);
    result.open
      = [x = source_] { return std::make_unique<fork_safe_store>(x); };
    return result;
  }

  std::vector<backend::outcome>
  execute(std::span<const backend::operation> ops) override {
    auto guard = enter();
    return session_->execute(ops);
  }

  backend::listing list(const backend::list_query& query) override {
    auto guard = enter();
    return session_->list(query);
  }

  backend::sweep_result sweep(const backend::sweep_query& query) override {
    auto guard = enter();
    return session_->sweep(query);
  }

private:
  std::unique_lock<std::mutex> enter() {
    // Taking `all_mtx_` first lets a waiting fork go ahead. Busy sessions would
    // otherwise starve it.
    std::lock_guard turn{all_mtx_};
    std::unique_lock guard{mtx_};
    if (!session_)
      session_ = source_.open();
    return guard;
  }

  static void before_fork() {
    all_mtx_.lock();
    for (auto* x : *all_) {
      std::lock_guard guard{x->mtx_};
      x->session_.reset();
    }
  }

  static std::set<fork_safe_store*>* watch_forks() {
    auto after_fork = [] { all_mtx_.unlock(); };
    ::pthread_atfork(before_fork, after_fork, after_fork);
    ::pthread_atfork(nullptr, nullptr, [] { all_->clear(); });
    return new std::set<fork_safe_store*>;
  }

  static inline std::mutex all_mtx_;
  static inline auto* const all_ = watch_forks();

  backend::store_source source_;
  std::mutex mtx_;
  backend::store_ptr session_;
};

} // namespace leasehold::internal
