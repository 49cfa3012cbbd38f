// SPDX-License-Identifier: Apache-2.0
#include "simulation/buggy_store.hpp"

#include "simulation/bugs.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::proof {

using backend::op_kind;

std::vector<backend::outcome>
buggy_store::execute(std::span<const backend::operation> ops) {
  if (planted == bug::none)
    return real_->execute(ops);
  std::vector<backend::outcome> result;
  for (auto& op : ops)
    result.push_back(one(op));
  return result;
}

backend::listing buggy_store::list(const backend::list_query& query) {
  return real_->list(query);
}

backend::sweep_result buggy_store::sweep(const backend::sweep_query& query) {
  if (planted == bug::sweep_deletes_held) {
    for (auto& x : real_->list({}).rows)
      ask(backend::operation::forget(internal::token_access::make(
        x.work_id, x.holder_id, x.number, x.expires_us)));
    return {};
  }
  if (planted == bug::sweep_in_two_steps) {
    auto all = real_->list({});
    for (auto& x : all.rows)
      if (x.exit != exit_mode::none || x.expires_us < all.now_us)
        selected_.insert(x.work_id);
    return {};
  }
  return real_->sweep(query);
}

void buggy_store::restart() {
  for (auto& [work_id, state] : std::exchange(unsaved_, {}))
    overwrite(work_id, state);
}

backend::outcome buggy_store::ask(const backend::operation& op) {
  return real_->execute({&op, 1}).front();
}

std::optional<backend::row> buggy_store::row_of(const std::string& work_id) {
  backend::list_query query;
  query.work_id = work_id;
  query.with_state = true;
  auto got = real_->list(query);
  if (got.rows.empty())
    return std::nullopt;
  return got.rows.front();
}

void buggy_store::overwrite(const std::string& work_id,
                            std::optional<std::string> state) {
  if (auto x = row_of(work_id))
    ask(backend::operation::checkpoint(
      internal::token_access::make(work_id, x->holder_id, x->number, 0),
      duration{1}, std::move(state)));
}

backend::outcome buggy_store::one(backend::operation op) {
  auto is = [&](bug which, op_kind kind) {
    return planted == which && op.kind == kind;
  };
  if (is(bug::renewal_without_token, op_kind::renew)
      || is(bug::checkpoint_without_token, op_kind::checkpoint)
      || is(bug::release_without_token, op_kind::release)
      || is(bug::forget_without_token, op_kind::forget)) {
    if (auto x = row_of(op.work_id)) {
      op.holder_id = x->holder_id;
      op.number = x->number;
    }
  }
  if (planted == bug::names_fold_case)
    std::transform(
      op.work_id.begin(), op.work_id.end(), op.work_id.begin(), [](char c) {
        return c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c;
      });
  if (planted == bug::sequence_ignored)
    op.sequence = 0;
  if (is(bug::state_and_expiry_apart, op_kind::checkpoint))
    op.ttl = duration{1};
  if (is(bug::exit_is_not_recorded, op_kind::release))
    op.kind = op_kind::fence;
  if (planted == bug::numbers_start_anew && op.kind != op_kind::acquire)
    op.number += base_[op.work_id];
  auto before
    = planted == bug::state_from_a_replica || planted == bug::commit_not_awaited
        ? row_of(op.work_id)
        : std::nullopt;
  auto got = ask(op);
  if (op.kind == op_kind::acquire) {
    if (got.code == ec::lease_held) {
      auto holder = internal::token_access::make(op.work_id, got.holder_id,
                                                 got.number, got.expires_us);
      if (planted == bug::clients_clock_decides
          && got.expires_us - got.now_us < op.ttl.count() / 4) {
        ask(backend::operation::fence(holder));
        return ask(op);
      }
      if (planted == bug::reentrant_by_name && got.holder_id == op.holder_id) {
        got.code = ec::none;
        got.previous = ask(backend::operation::read(holder)).previous;
      }
      return got;
    }
    if (!got.ok())
      return got;
    if (planted == bug::state_is_not_handed_over)
      got.previous.state.reset();
    if (planted == bug::state_from_a_replica)
      got.previous.state = older_[op.work_id];
    if (planted == bug::crash_reads_as_finished
        && got.previous.exit == exit_mode::expired)
      got.previous.exit = exit_mode::finished;
    if (planted == bug::sweep_in_two_steps && selected_.erase(op.work_id) != 0)
      ask(backend::operation::forget(internal::token_access::make(
        op.work_id, op.holder_id, got.number, got.expires_us)));
    if (planted == bug::numbers_start_anew) {
      if (got.previous.exit == exit_mode::none)
        base_[op.work_id] = got.number - 1;
      got.number -= base_[op.work_id];
    }
    return got;
  }
  if (is(bug::state_dies_with_renewal, op_kind::renew) && got.ok())
    overwrite(op.work_id, std::nullopt);
  if (is(bug::state_written_when_fenced, op_kind::checkpoint)
      && got.code == ec::fenced)
    overwrite(op.work_id, op.state);
  if (op.kind == op_kind::checkpoint && got.ok() && before) {
    older_[op.work_id] = before->state;
    unsaved_.try_emplace(op.work_id, before->state);
  }
  return got;
}

} // namespace leasehold::proof
