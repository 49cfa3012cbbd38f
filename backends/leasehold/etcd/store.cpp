// SPDX-License-Identifier: Apache-2.0
#include "leasehold/etcd/store.hpp"

#include "leasehold/backend/calls.hpp"
#include "leasehold/etcd/batch.hpp"

#include <algorithm>
#include <ranges>

namespace leasehold::internal::etcd {

namespace {

class etcd_store : public backend::store {
public:
  explicit etcd_store(const std::shared_ptr<table>& on)
    : table_(on), session_(on) {
    // nop
  }

  std::vector<outcome> execute(std::span<const operation> ops) override {
    std::vector<outcome> results;
    for (auto& op : ops)
      results.push_back(check(op, table_->options.max_state_bytes));
    if (std::ranges::none_of(results, &outcome::ok))
      return results;
    auto why = attempt([&] { session_.begin_call(); });
    for (auto& part : split_by_work_id(ops)) {
      std::erase_if(part, [&](auto i) { return !results[i].ok(); });
      for_each_chunk(ops, part, batch_limits, [&](const indexes& chunk) {
        if (why.ok())
          why = run_batch(session_, ops, chunk, results);
        else
          for (auto i : chunk)
            results[i] = result_of(why);
        // The remaining chunks are not sent, so they certainly have no effect.
        if (why.code == ec::unknown_outcome)
          why.code = ec::unavailable;
      });
    }
    return results;
  }

  listing list(const list_query& query) override {
    listing result;
    auto why = attempt([&] {
      session_.begin_call();
      add_rows(query, result);
    });
    return why.ok() ? result : result_of<listing>(why);
  }

  sweep_result sweep(const sweep_query& query) override {
    std::uint64_t deleted = 0;
    auto result = result_of<sweep_result>(attempt([&] {
      session_.begin_call();
      for_each_page({}, [&](page& x) { sweep_page(x, query, deleted); });
    }));
    result.deleted = deleted;
    return result;
  }

  std::unique_ptr<backend::listener> listen(backend::on_freed tell) override {
    return make_listener(table_, std::move(tell));
  }

private:
  template <class Action>
  static backend::failure attempt(Action action) try {
    action();
    return {};

  } catch (const std::exception& error) {

    return failure_of(error);
  }

  /// The keys that a query selects.
  key_range range_of(const list_query& query) const {
    key_range result{table_->keys.lease(first_work_id(query)),
                     table_->keys.lease(start_of(query))};
    // The bytes 0xFF and 0 occur in no work ID, so they can end the range.
    result.end += query.work_id.empty() ? '\xFF' : '\0';
    return result;
  }

  template <class Visit>
  void for_each_page(const list_query& query, Visit visit) {
    auto range = range_of(query);
    std::int64_t wanted = query.limit != 0 ? query.limit : INT64_MAX;
    for (; wanted > 0 && range.key < range.end; wanted -= range.limit) {
      range.limit = std::min<std::int64_t>(wanted, backend::history_page_rows);
      auto next = session_.read_page(range);
      range.key = next.is_full
                    ? table_->keys.lease(next.records.back().work_id) + '\0'
                    : range.end;
      visit(next);
    }
  }

  void add_rows(const list_query& query, listing& to) {
    // The time is taken before the first read. Otherwise a slow listing would
    // show held leases as lapsed.
    auto at = table_->clock.read();
    to.now_us = at.now_us;
    auto state_limit
      = query.only_small_states ? backend::small_state_bytes : INT64_MAX;
    for_each_page(query, [&](page& found) {
      session_.complete(found, query.with_history,
                        query.with_state ? state_limit : 0);
      for (auto& x : found.records)
        add_row(to, query, x.work_id, x.record_at(at));
    });
  }

  void sweep_page(page& found, const sweep_query& query,
                  std::uint64_t& deleted) {
    auto at = table_->clock.read();
    auto& due = found.records;
    std::erase_if(due, [&](auto& x) {
      return !is_swept(x.work_id, x.record_at(at), query, at.now_us);
    });
    for (auto part : due | std::views::chunk(records_per_transaction)) {
      transaction steps;
      for (auto& x : part)
        steps.nest(deletion_of(table_->keys, x.work_id, x.stored.revision));
      // This empty write makes etcd check that we may write. It checks
      // permissions only for steps that are not nested.
      steps.put(table_->keys.freed(), "");
      for (auto& step : session_.write(steps).steps)
        deleted += step.succeeded ? 1 : 0;
    }
  }

  const std::shared_ptr<table> table_;
  table_session session_;
};

} // namespace

backend::store_ptr make_store(const std::shared_ptr<table>& on) {
  return std::make_unique<etcd_store>(on);
}

} // namespace leasehold::internal::etcd
