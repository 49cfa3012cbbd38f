// SPDX-License-Identifier: Apache-2.0
#include "leasehold/vacuum/record_sweep.hpp"

#include "leasehold/backend/calls.hpp"
#include "leasehold/backend/rules.hpp"
#include "leasehold/entity_records/entity_records.hpp"
#include "leasehold/fleet/key_values.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/fleet/roster.hpp"
#include "leasehold/fleet/row_finder.hpp"
#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/unit/border.hpp"
#include "leasehold/unit/removal.hpp"

#include <algorithm>
#include <memory>
#include <utility>

namespace leasehold::fleet {

namespace {

class record_sweep : public std::enable_shared_from_this<record_sweep> {
public:
  record_sweep(sweep_calls calls, sweep_plan plan,
               std::function<void(backend::sweep_result)> then)
    : calls_(std::move(calls)), plan_(std::move(plan)), then_(std::move(then)) {
    // nop
  }

  /// Reads the next page of records. Histories are read only for a page that
  /// needs them, and for the page after it.
  void read_page() {
    if (expects_histories_)
      return read_whole_page();
    list(page_query(false), [this](backend::listing& page) {
      needs_histories(page) ? read_whole_page() : take(page);
    });
  }

private:
  /// Reads a page with its histories. The members are read again first, since
  /// one may have joined since the last page.
  void read_whole_page() {
    list(view_query(), [this](backend::listing& records) {
      members_ = to_view(records).members;
      list(page_query(true), [this](backend::listing& page) {
        expects_histories_ = needs_histories(page);
        take(page);
      });
    });
  }

  backend::list_query page_query(bool is_whole) const {
    return {.prefix = plan_.prefix,
            .after = cursor_,
            .limit = page_rows,
            .with_state = is_whole,
            .with_details = true,
            .with_history = is_whole,
            .only_small_states = is_whole};
  }

  template <class Answer>
  void end_with(const Answer& why) {
    auto result = internal::result_of<backend::sweep_result>(why);
    result.deleted = deleted_;
    then_(std::move(result));
  }

  void list(backend::list_query query, port::on_listing then) {
    calls_.list(std::move(query),
                [self = shared_from_this(), then = std::move(then)](auto& got) {
                  got.code == ec::none ? then(got) : self->end_with(got);
                });
  }

  void execute(std::vector<backend::operation> ops, port::on_outcomes then) {
    if (std::vector<backend::outcome> none; ops.empty())
      return then(none);
    calls_.execute(std::move(ops),
                   [self = shared_from_this(),
                    then = std::move(then)](auto& got) { then(got); });
  }

  // -- choosing the records to delete -----------------------------------------

  bool is_old(const backend::row& x, std::int64_t now_us) const {
    return !is_held(x, now_us)
           && duration{now_us - x.updated_us} > plan_.query.retention;
  }

  bool is_under_prefix(const backend::row& x) const {
    return kind_of(x.work_id) == record_kind::work
           && std::ranges::any_of(plan_.all_under, [&x](auto& prefix) {
                return x.work_id.starts_with(prefix);
              });
  }

  bool needs_histories(const backend::listing& page) const {
    return std::ranges::any_of(page.rows, [&](const backend::row& x) {
      return is_old(x, page.now_us)
             && (is_under_prefix(x) || is_pool_record(x.work_id)
                 || (!x.state_bytes && place_in(x.work_id).number != 0));
    });
  }

  bool is_taken_by_store(const backend::row& x, std::int64_t now_us) const {
    backend::record rec;
    rec.exit = x.exit;
    rec.previous_exit = x.previous_exit;
    rec.details.reason = x.details.reason;
    rec.expires_us = x.expires_us;
    rec.updated_us = x.updated_us;
    return !is_fleet_record(x.work_id)
           && is_swept(x.work_id, rec, plan_.query, now_us);
  }

  /// Whether `x` is one of leasehold's own records (a semaphore's place or
  /// waiter, a reader's beacon, or an entity's alarm) and holds no checkpoint,
  /// run or alarm.
  static bool is_empty(const backend::row& x, std::int64_t now_us) {
    auto kind = kind_of(x);
    if (kind == record_kind::place && !x.state_bytes)
      return std::ranges::all_of(internal::entries_of(x, now_us),
                                 [](auto& entry) {
                                   return entry.ending == run_ending::crashed
                                          || entry.ending == run_ending::lost;
                                 });
    return kind == record_kind::place_waiter || is_beacon(x)
           || (kind == record_kind::alarm && !x.state_bytes);
  }

  bool is_named(const backend::row& x) const {
    return std::ranges::any_of(members_, [&x](auto& who) {
      return is_in_roster(who.roster, x.work_id);
    });
  }

  /// Whether `x` is the record of a pool that runs, or that one runs after.
  bool is_of_running_pool(const backend::row& x) const {
    return std::ranges::any_of(members_, [&x](const member& who) {
      return x.work_id.starts_with(pool_work_id(who.pool))
             || x.work_id.starts_with(pool_work_id(who.after));
    });
  }

  /// Such a pool may never run again, so nobody would write its record anew.
  static bool says_work_is_over(const backend::row& x) {
    if (!x.state)
      return x.state_bytes.has_value();
    auto is_over = false;
    for (key_value_reader in{*x.state}; in.next();)
      in("over", is_over);
    return is_over;
  }

  /// Whether no running pool publishes the record's work ID as one of its
  /// units, and the record either never belonged to a pool or was removed from
  /// it.
  bool is_unclaimed(const backend::row& x, std::int64_t now_us) const {
    auto entries = internal::history_of(x, internal::to_time(now_us));
    // Keep shards, and records that have a state but no history. Without a
    // history, the record shows only its last grant. If that grant was unused,
    // nothing tells whether a pool wrote the state.
    if (kind_of(x) == record_kind::shard || (entries.empty() && x.state_bytes))
      return false;
    auto status = internal::list_status_of(entries);
    return (!status.is_of_pool || status.is_removed) && !is_named(x);
  }

  bool should_delete(const backend::row& x, std::int64_t now_us) const {
    if (!is_old(x, now_us))
      return false;
    if (is_pool_record(x.work_id))
      return !is_of_running_pool(x) && !says_work_is_over(x);
    if (plan_.replaces_store_sweep && is_taken_by_store(x, now_us))
      return true;
    if (is_empty(x, now_us))
      return !is_named(x);
    return is_under_prefix(x) && is_unclaimed(x, now_us);
  }

  // -- deleting the chosen records --------------------------------------------

  void take(backend::listing& page) {
    is_last_page_ = page.rows.size() < page_rows;
    if (!is_last_page_)
      move_cursor(page.rows.back().work_id);
    std::vector<backend::operation> deletions;
    std::vector<backend::row> lapsed;
    for (auto& x : page.rows) {
      if (is_under_prefix(x) && is_old(x, page.now_us) && !x.history)
        return then_(
          {ec::store_failed, ec::schema_outdated, deleted_,
           "the store shows no history, which alone tells the units "
           "of pools from other work; use a table of leasehold's own"});
      if (!should_delete(x, page.now_us))
        continue;
      if (plan_.dry_run) {
        ++deleted_;
        if (plan_.on_found)
          plan_.on_found(std::move(x), page.now_us);
      } else if (x.exit != exit_mode::none || is_waiter(x)) {
        // A released record can be deleted with the token that the query
        // returned: any change since then would have issued a new token.
        deletions.push_back(backend::operation::forget(token_of_row(x)));
      } else {
        lapsed.push_back(std::move(x));
      }
    }
    erase(deletions,
          [this, lapsed = std::move(lapsed)] { erase_lapsed(lapsed); });
  }

  void move_cursor(const std::string& last) {
    auto kind = kind_of(last);
    auto skips
      = !plan_.replaces_store_sweep
        && (kind == record_kind::entity || kind == record_kind::marker);
    cursor_ = skips ? cursor_after_kind(last) : last;
  }

  void erase(const std::vector<backend::operation>& ops,
             std::function<void()> then) {
    execute(ops, [this, ops, then = std::move(then)](auto& outcomes) {
      const backend::outcome* failure = nullptr;
      for (std::size_t i = 0; i < ops.size(); ++i)
        if (auto& got = outcomes[i]; got.ok())
          deleted_ += ops[i].kind == backend::op_kind::forget ? 1u : 0u;
        else if (got.code != ec::fenced && got.code != ec::lease_expired)
          failure = &got;
      failure == nullptr ? then() : end_with(*failure);
    });
  }

  /// Deletes records whose leases have expired. A checkpoint could have revived
  /// such a lease under its old token since the record was read. So each record
  /// is acquired first, which shows whether it has changed.
  void erase_lapsed(const std::vector<backend::row>& rows) {
    std::vector<backend::operation> grants;
    grants.reserve(rows.size());
    for (const auto& x : rows)
      grants.emplace_back(internal::acquire_listed(x, x.holder_id, writer_ttl))
        .reason
        = release_reason::unused;
    execute(std::move(grants), [this, rows](auto& outcomes) {
      std::vector<backend::operation> ends;
      backend::outcome failure;
      for (std::size_t i = 0; i < rows.size(); ++i) {
        auto x = rows[i];
        const backend::outcome& got = outcomes[i];
        x.number = got.number;
        if (got.ok() && internal::is_unchanged(x, got))
          ends.push_back(backend::operation::forget(token_of_row(x)));
        else if (got.ok())
          ends.push_back(
            internal::end_grant(x, x.holder_id, got, std::nullopt));
        // A failed acquire fails the sweep only in an outage, or if the store
        // refuses it for a record under a prefix in `plan_.all_under`. So a
        // database user who may delete but not acquire can still sweep all
        // other records that the store's built-in sweep would delete.
        else if (is_outage(got.code)
                 || (got.code == ec::store_failed && is_under_prefix(x)))
          failure = got;
      }
      erase(ends, [this, failure] {
        if (failure.ok() && !is_last_page_)
          read_page();
        else
          end_with(failure);
      });
    });
  }

  sweep_calls calls_;
  sweep_plan plan_;
  std::function<void(backend::sweep_result)> then_;
  std::vector<member> members_;
  std::string cursor_;
  std::uint64_t deleted_ = 0;
  bool expects_histories_ = false;
  bool is_last_page_ = false;
};

} // namespace

void sweep_records(sweep_calls calls, sweep_plan plan,
                   std::function<void(backend::sweep_result)> then) {
  std::make_shared<record_sweep>(std::move(calls), std::move(plan),
                                 std::move(then))
    ->read_page();
}

backend::sweep_result sweep_records(backend::store& in, sweep_plan plan) {
  std::function<void()> next;
  auto list = [&](const backend::list_query& query, port::on_listing then) {
    next
      = [got = in.list(query), then = std::move(then)]() mutable { then(got); };
  };
  auto execute
    = [&](const std::vector<backend::operation>& ops, port::on_outcomes then) {
        next = [got = in.execute(ops), then = std::move(then)]() mutable {
          then(got);
        };
      };
  backend::sweep_result result;
  sweep_records({list, execute}, std::move(plan),
                [&result](auto got) { result = std::move(got); });
  while (next)
    std::exchange(next, nullptr)();
  return result;
}

} // namespace leasehold::fleet
