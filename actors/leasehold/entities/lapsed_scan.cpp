// SPDX-License-Identifier: Apache-2.0
#include "leasehold/entities/lapsed_scan.hpp"

#include "leasehold/fleet/records.hpp"
#include "leasehold/fleet/row_finder.hpp"
#include "leasehold/fleet/shards.hpp"
#include "leasehold/protocol/run_end.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::internal {

namespace {

// Shards arrive in bursts, which share a pass.
constexpr duration scan_delay = std::chrono::seconds{1};

} // namespace

lapsed_scan::lapsed_scan(fleet::port& io, settings how)
  : io_(io), how_(std::move(how)) {
  // nop
}

void lapsed_scan::add(std::uint32_t shard) {
  if (waiting_.empty())
    due_ = io_.now() + scan_delay;
  waiting_.insert(shard);
  if (!is_busy_)
    io_.wake_at(due_);
}

bool lapsed_scan::remove(std::uint32_t shard) {
  return waiting_.erase(shard) + scanning_.erase(shard) > 0;
}

void lapsed_scan::repeat(std::uint32_t shard, duration pause) {
  if (!scanning_.contains(shard))
    return;
  add(shard);
  due_ = std::max(due_, io_.now() + pause);
}

void lapsed_scan::tick() {
  if (is_busy_ || waiting_.empty())
    return;
  if (io_.now() < due_)
    return io_.wake_at(due_);
  is_busy_ = true;
  scanning_ = std::exchange(waiting_, {});
  read_page({});
}

void lapsed_scan::read_page(std::string after) {
  backend::list_query query;
  query.prefix = fleet::entity_work_id(how_.type, "");
  query.after = std::move(after);
  query.limit = fleet::page_rows;
  io_.list(std::move(query), [this](backend::listing& page) {
    if (page.code != ec::none)
      for (auto shard : scanning_)
        repeat(shard, how_.ttl);
    std::vector<backend::operation> acquires;
    for (auto& row : page.rows) {
      auto id = fleet::entity_id_in(row.work_id);
      auto shard = fleet::shard_of(id, how_.shards);
      if (row.exit != exit_mode::none || !scanning_.contains(shard)
          || how_.is_active(id))
        continue;
      if (fleet::is_held(row, page.now_us))
        repeat(shard, duration{row.expires_us - page.now_us + 1000});
      else
        acquires.push_back(
          backend::operation::acquire(row.work_id, how_.holder_id, how_.ttl));
    }
    auto is_last = page.rows.size() < fleet::page_rows || scanning_.empty();
    release(std::move(acquires), is_last ? "" : page.rows.back().work_id);
  });
}

void lapsed_scan::release(std::vector<backend::operation> ops,
                          std::string after) {
  if (ops.empty() && !after.empty())
    return read_page(std::move(after));
  if (ops.empty()) {
    is_busy_ = false;
    scanning_.clear();
    return tick();
  }
  // Runs twice: for the acquires, and for the releases of what they got.
  io_.execute(ops, [this, ops, after = std::move(after)](auto& outcomes) {
    std::vector<backend::operation> releases;
    for (std::size_t i = 0; i < ops.size(); ++i) {
      const backend::outcome& got = outcomes[i];
      auto& id = ops[i].work_id;
      if (!got.ok())
        repeat(fleet::shard_of(fleet::entity_id_in(id), how_.shards), how_.ttl);
      else if (ops[i].kind == backend::op_kind::acquire)
        releases.push_back(
          undo(token_access::make(id, how_.holder_id, got.number, 0),
               got.previous.exit));
    }
    release(std::move(releases), after);
  });
}

} // namespace leasehold::internal
