// SPDX-License-Identifier: Apache-2.0
//
// The store contract; lists and sweeps.
#include "leasehold/kubernetes/store.hpp"

#include "leasehold/backend/catalogue.hpp"
#include "leasehold/backend/overlapping_calls.hpp"
#include "leasehold/kubernetes/batch.hpp"

#include <map>

namespace leasehold::internal::kubernetes {

namespace {

/// The lists and sweeps of one call.
struct lister {
  listing list(const list_query& query) {
    auto began_us = api_.shared.now().running_us;
    reading got;
    // There are no entities, so the API server need not search for them.
    if (!fleet::is_entity_record(start_of(query)))
      read_page(query, got, {}, [] {});
    api_.run(api_.shared.timeout, gives_up_);
    // A lease that lapses while the list is on its way may have been renewed.
    auto end = api_.shared.now();
    const moment at{end.now_us - (end.running_us - began_us), began_us};
    auto result = result_of<listing>(got.why);
    result.now_us = at.now_us;
    for (auto pos = got.leases.lower_bound(first_work_id(query));
         got.why.ok() && pos != got.leases.end()
         && add_row(result, query, pos->first, pos->second.record_at(at));)
      ++pos;
    return result;
  }

  sweep_result sweep(const sweep_query& query) {
    sweep_result result;
    auto on_deletion = [&result](const api_result& got) {
      if (!got.why.ok())
        result = result_of(got.why, result);
      else if (!got.is_stale)
        ++result.deleted;
    };
    reading got;
    const list_query all;
    read_page(all, got, {}, [&] {
      auto at = api_.shared.now();
      for (auto& [work_id, x] : got.leases)
        if (is_swept(work_id, x.record_at(at), query, at.now_us))
          api_.add({verb::erase, name_of(table(), work_id), {}, deletion_of(x)},
                   on_deletion);
    });
    api_.run(api_.shared.timeout, gives_up_);
    return got.why.ok() ? result : result_of<sweep_result>(got.why);
  }

  struct reading {
    /// If it is ok, its detail is about a Lease that was skipped.
    backend::failure why;
    std::map<std::string, seen_lease> leases;
  };

  std::string table() const {
    return api_.shared.options.table.plain();
  }

  /// Reads all Leases that the query may select, from the page `page` on. Calls
  /// `then` if that succeeds. The first two arguments must outlive the run.
  void read_page(const list_query& query, reading& to, const std::string& page,
                 const std::function<void()>& then) {
    api_request request{verb::get, name_of(table(), query.work_id)};
    if (query.work_id.empty())
      request = {verb::list,
                 {},
                 "&limit=200&labelSelector="
                   + percent_encode(selector_of(table(), query.prefix))
                   + (page.empty() ? "" : "&continue=" + percent_encode(page))};
    api_.add(std::move(request), [=, this, &query, &to](api_result& got) {
      if (!got.why.ok()) {
        to.why = got.why;
      } else if (got.is_stale && query.work_id.empty()) {
        to = {};
        read_page(query, to, {}, then);
      } else {
        for (auto& x : got.answer.leases)
          take(std::move(x), query, to);
        got.answer.next_page.empty()
          ? then()
          : read_page(query, to, got.answer.next_page, then);
      }
    });
  }

  void take(lease_object x, const list_query& query, reading& to) {
    if (!x.damage.empty()) {
      // A pause that cannot be read must not count as none.
      auto is_needed = !query.work_id.empty()
                       || (x.work_id.starts_with(wish_prefix)
                           && query.prefix.starts_with(reserved_prefix)
                           && x.work_id.starts_with(query.prefix));
      if (to.why.ok())
        to.why = {is_needed ? ec::store_failed : ec::none, ec::none, x.damage};
      return;
    }
    // A copy that somebody has made under another name is no record.
    if (x.name != name_of(table(), x.work_id))
      return;
    auto seen = take_in(api_.shared, std::move(x));
    to.leases.insert_or_assign(seen.work_id, seen);
  }

  api_session& api_;
  const std::atomic<bool>& gives_up_;
};

/// Gives each call a session of its own, so that calls can overlap.
class lease_store : public backend::store {
  // Before its use, since its result is deduced.
  template <class F>
  auto with_session(F call) {
    std::list<api_session> own;
    std::unique_lock guard{mtx_};
    if (idle_.empty())
      own.emplace_back(on_);
    else
      own.splice(own.end(), idle_, idle_.begin());
    guard.unlock();
    auto result = call(own.front());
    const std::lock_guard again{mtx_};
    if (idle_.size() < most_idle_sessions)
      idle_.splice(idle_.begin(), own);
    return result;
  }

public:
  explicit lease_store(std::shared_ptr<cluster> on)
    : on_(std::move(on)), calls_{on_->timeout} {
    // nop
  }

  std::vector<outcome> execute(std::span<const operation> ops) override {
    return with_session(
      [&](auto& api) { return execute_batch(api, ops, calls_.is_closing); });
  }

  listing list(const list_query& query) override {
    return with_session([&](auto& api) {
      return lister{api, calls_.is_closing}.list(query);
    });
  }

  sweep_result sweep(const sweep_query& query) override {
    return with_session([&](auto& api) {
      return lister{api, calls_.is_closing}.sweep(query);
    });
  }

  overlapping_calls* overlap() noexcept override {
    return &calls_;
  }

private:
  static constexpr std::size_t most_idle_sessions = 4;

  std::shared_ptr<cluster> on_;
  overlapping_calls calls_;
  std::mutex mtx_;
  std::list<api_session> idle_;
};

} // namespace

backend::store_ptr make_store(const std::shared_ptr<cluster>& on) {
  return std::make_unique<lease_store>(on);
}

} // namespace leasehold::internal::kubernetes
