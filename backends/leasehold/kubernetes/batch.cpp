// SPDX-License-Identifier: Apache-2.0
//
// Operations on records: read, decide, write, and repeat after a lost race.
#include "leasehold/kubernetes/batch.hpp"

#include "leasehold/backend/catalogue.hpp"
#include "leasehold/random.hpp"

#include <map>

namespace leasehold::internal::kubernetes {

namespace {

/// Each renewal writes the whole record into the cluster's etcd.
constexpr std::size_t largest_state = std::size_t{16} * 1024;

/// The fleet's own records may fill most of the room for annotations.
constexpr std::size_t largest_fleet_state = std::size_t{128} * 1024;

outcome check_limits(const cluster& on, const operation& op) {
  if (op.kind == op_kind::acquire && fleet::is_entity_record(op.work_id))
    return result_of({ec::invalid_argument, ec::none,
                      "a kubernetes: store keeps no entities; use a database, "
                      "such as postgresql://"});
  auto most
    = fleet::is_fleet_record(op.work_id) ? largest_fleet_state : largest_state;
  if (op.state && op.state->size() > most)
    return result_of(
      {ec::state_too_large, ec::none,
       "state of " + std::to_string(op.state->size())
         + " bytes is over the limit of " + std::to_string(most)
         + " of a kubernetes: store; store less, store a reference to it, or "
           "use a database"});
  return check(op, on.options.max_state_bytes);
}

backend::failure tokens_went_back(const std::string& work_id, std::int64_t last,
                                  std::int64_t next) {
  return {
    ec::store_failed, ec::config_invalid,
    "the cluster would give " + printable(work_id) + " a token near "
      + std::to_string(next) + ", but " + std::to_string(last)
      + " was issued before; add token-offset=N to the URL, with the N of the "
        "other processes or, after a restore, what `date +%s000000` prints"};
}

/// For how long after `op`, which is no renewal, anybody may rely on a lease,
/// of which `left_us` was left before it.
std::int64_t reliance_after(const operation& op, std::int64_t left_us) {
  switch (op.kind) {
    case op_kind::acquire:
      return op.ttl.count();
    case op_kind::fence:
      return std::min(reach_of_fence(op).count(), left_us);
    case op_kind::release:
      return -1;
    default:
      return left_us;
  }
}

/// A renewal that hangs must leave time for another.
duration timeout_for(const cluster& on, std::span<const operation> ops) {
  auto is_renewal = [](auto& x) { return x.kind == op_kind::renew; };
  if (!on.is_default_timeout || ops.empty()
      || !std::ranges::all_of(ops, is_renewal))
    return on.timeout;
  return webhook_timeout(std::ranges::max_element(ops, {}, &operation::ttl)->ttl
                         / 2);
}

/// Runs the operations on one work ID, one after the other.
class record_task {
public:
  record_task(api_session& api, std::span<const operation> ops,
              std::vector<outcome>& results)
    : api_(api), on_(api.shared), ops_(ops), results_(results) {
    // nop
  }

  /// The indexes of the operations that have not ended.
  std::deque<std::size_t> open;

  void begin() {
    if (open.empty())
      return;
    is_in_doubt_ = false;
    result_.reset();
    highest_before_ = on_.options.issued.get();
    // The holder of a lease usually knows its latest version, and skips a read.
    auto known = on_.cache.find(op().work_id);
    if (!known || !decide(*known, false))
      read();
  }

private:
  const operation& op() const {
    return ops_[open.front()];
  }

  std::string name() const {
    return name_of(on_.options.table.plain(), op().work_id);
  }

  void end(outcome result) {
    results_[open.front()] = std::move(result);
    open.pop_front();
    begin();
  }

  void fail(backend::failure why) {
    if (is_in_doubt_ && is_outage(why.code))
      why.code = ec::unknown_outcome;
    end(result_of(why));
  }

  /// Ends the operation unless the answer has no Lease or a usable one.
  std::optional<seen_lease> lease_in(api_result& got) {
    if (!got.why.ok()) {
      fail(got.why);
      return std::nullopt;
    }
    if (got.is_stale) {
      on_.cache.erase(op().work_id);
      return seen_lease{{op().work_id}};
    }
    auto& x = got.answer.leases.front();
    if (x.damage.empty() && x.work_id != op().work_id)
      x.damage = "the Lease " + name() + " holds the record of "
                 + printable(x.work_id)
                 + "; remove it with kubectl delete lease";
    if (x.damage.empty())
      return take_in(on_, std::move(x));
    fail({ec::store_failed, ec::none, x.damage});
    return std::nullopt;
  }

  void read() {
    api_.add({verb::get, name()}, [this](api_result& got) {
      auto seen = lease_in(got);
      // A proxy may have sent a write twice, and passed the second answer on.
      if (seen && result_ && seen->write_id == write_id_ && !seen->uid.empty())
        on_written(*seen);
      else if (seen)
        decide(*seen, true);
    });
  }

  /// Only a fresh read may end the operation without a write. Returns false if
  /// it needs one.
  bool decide(const seen_lease& seen, bool is_fresh) {
    auto at = on_.now();
    auto before = seen.uid.empty() ? backend::record{} : seen.record_at(at);
    lease_object next = seen;
    next.rec = before;
    auto last = before.number;
    auto result = apply_operation(next.rec, last, op(), at.now_us,
                                  on_.options.history_runs);
    next.awaits_token = last != before.number;
    auto renews
      = op().kind == op_kind::renew || op().kind == op_kind::checkpoint;
    if (op().kind == op_kind::annotate && op().ttl > duration::zero()) {
      auto renewal = op();
      renewal.kind = op_kind::renew;
      auto got = apply_operation(next.rec, last, renewal, at.now_us, 0);
      renews = got.ok();
      if (renews)
        result = std::move(got);
    }
    // A repeated acquire may have found a grant whose token is not stored.
    auto resumes_grant
      = result.ok() && seen.awaits_token && op().kind == op_kind::acquire;
    auto writes
      = result.ok() && (next.rec != before || renews || resumes_grant);
    if (!writes && !is_fresh)
      return false;
    if (!writes) {
      end(std::move(result));
      return true;
    }
    if (auto newest = seen.version + on_.token_offset;
        next.awaits_token && newest < before.number) {
      fail(tokens_went_back(op().work_id, before.number, newest));
      return true;
    }
    auto left_us
      = std::max<std::int64_t>(seen.ended_after_us - at.running_us, -1);
    if (renews)
      left_us = std::max(op().ttl.count(), left_us);
    else if (op().kind != op_kind::acquire || next.awaits_token
             || resumes_grant)
      left_us = reliance_after(op(), left_us);
    // Two slow writes would leave too little of the lease for a renewal.
    if (resumes_grant)
      result.expires_us = next.rec.expires_us = at.now_us + left_us;
    next.rec.number = before.number;
    next.write_id = write_id_ = system_random()->next();
    next.lasts_us = left_us;
    next.ends_us = on_.wall_times().second + left_us;
    result_ = std::move(result);
    write(next);
    return true;
  }

  void write(const lease_object& x) {
    // The caller repeats the operation, and the write then has a whole timeout.
    if (std::exchange(has_written_, true) && !api_.has_time_to_write())
      return fail({ec::unavailable, ec::none,
                   "the API server is slow to write, and time ran out"});
    auto on_answer = [this](api_result& got) {
      is_in_doubt_ = is_in_doubt_ || got.is_stale;
      if (got.is_stale)
        return read();
      if (got.why.ok() && op().kind == op_kind::forget) {
        on_.cache.erase(op().work_id);
        return end(result_.value());
      }
      if (auto seen = lease_in(got))
        on_written(*seen);
    };
    if (op().kind == op_kind::forget)
      return api_.add({verb::erase, name(), {}, deletion_of(x)}, on_answer);
    auto body = to_json(on_.options.table.plain(), x);
    if (x.uid.empty())
      return api_.add({verb::create, {}, {}, std::move(body)}, on_answer);
    // A renewal that a checkpoint has beaten must not wait for its refusal.
    auto is_outrun = [this, version = x.version] {
      auto known = on_.cache.find(op().work_id);
      return known && known->version > version;
    };
    api_.add({verb::update, name(), {}, std::move(body), is_outrun}, on_answer);
  }

  void on_written(const seen_lease& seen) {
    auto number = seen.rec.number;
    if (!seen.awaits_token) {
      on_.options.issued.note(number);
      if (op().kind == op_kind::acquire)
        result_.value().number = number;
      return end(result_.value());
    }
    is_in_doubt_ = true;
    if (number >= token_limit)
      return fail({ec::store_failed, ec::config_invalid,
                   "the resourceVersion " + std::to_string(seen.version)
                     + " and the token-offset give a token above 2^53; lower "
                       "the offset, or use another store"});
    if (number <= highest_before_)
      return fail(tokens_went_back(op().work_id, highest_before_, number));
    // An edit by anybody changes the version, so the token must be stored
    // before a holder learns it.
    lease_object next = seen;
    next.awaits_token = false;
    write(next);
  }

  api_session& api_;
  cluster& on_;
  std::span<const operation> ops_;
  std::vector<outcome>& results_;
  /// The outcome of the operation if its latest write takes effect.
  std::optional<outcome> result_;
  std::uint64_t write_id_ = 0;
  /// A write of the operation may have taken effect.
  bool is_in_doubt_ = false;
  bool has_written_ = false;
  /// The highest token that this process knew of when the operation began.
  std::int64_t highest_before_ = 0;
};

} // namespace

seen_lease take_in(cluster& from, lease_object x) {
  if (x.awaits_token)
    x.rec.number = std::max(x.rec.number, std::min(x.version, token_limit)
                                            + from.token_offset);
  return from.cache.note(std::move(x), from.now(), from.wall_times().first);
}

std::vector<outcome> execute_batch(api_session& api,
                                   std::span<const operation> ops,
                                   const std::atomic<bool>& gives_up) {
  std::vector<outcome> results(ops.size());
  std::deque<record_task> tasks;
  std::map<std::string_view, record_task*> by_work_id;
  for (std::size_t i = 0; i < ops.size(); ++i) {
    if (results[i] = check_limits(api.shared, ops[i]); !results[i].ok())
      continue;
    auto*& task = by_work_id[ops[i].work_id];
    if (task == nullptr)
      task = &tasks.emplace_back(api, ops, results);
    task->open.push_back(i);
  }
  for (auto& x : tasks)
    x.begin();
  api.run(timeout_for(api.shared, ops), gives_up);
  return results;
}

} // namespace leasehold::internal::kubernetes
