// SPDX-License-Identifier: Apache-2.0
#include "leasehold/entities/lapsed_scan.hpp"

#include "leasehold/fleet/entity_records.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/fleet/row_finder.hpp"
#include "leasehold/fleet/shards.hpp"
#include "leasehold/protocol/run_end.hpp"

#include <algorithm>
#include <memory>
#include <utility>

namespace leasehold::internal {

namespace {

using namespace std::chrono_literals;

// Shards are acquired in bursts. This delay lets them share one read of the
// rosters, which are the stored lists of each holder's active entities.
constexpr duration scan_delay = 1s;

// The rosters are also read at this interval, since a holder may crash after it
// has given up its shards.
constexpr duration roster_poll = 5min;

// The scan tries this often to acquire and release an entity's lease, and waits
// for the lease to expire in between. A lease that is still held then has a
// live holder, and is left alone.
constexpr int max_orphan_refusals = 3;

// No further lapsed roster page is taken over while this many entities await
// their release.
constexpr std::size_t max_orphans = 16'384;

} // namespace

lapsed_scan::lapsed_scan(store_calls& store, entity_roster& roster,
                         std::uint32_t shards,
                         std::function<bool(const std::string& id)> is_active)
  : store_(store), roster_(roster), is_active_(std::move(is_active)),
    orphans_of_shard_(shards) {
  // nop
}

void lapsed_scan::add_shard(std::uint32_t shard, const prior& found) {
  auto now = store_.io.now();
  store_.io.wake_at(rosters_due_ = std::min(rosters_due_, now + scan_delay));
  if (found.exit != exit_mode::expired && found.exit != exit_mode::abandoned)
    return;
  alert_until_ = now + 2 * store_.how.ttl;
  if (auto last = fleet::decode_report(found.state);
      !last || last->rostered_by != found.holder_id)
    waiting_.insert(shard);
}

bool lapsed_scan::remove_shard(std::uint32_t shard) {
  return waiting_.erase(shard) + scanning_.erase(shard)
           + orphans_of_shard_[shard]
         > 0;
}

bool lapsed_scan::is_rostered(std::uint32_t shard) const {
  return !waiting_.contains(shard) && !scanning_.contains(shard);
}

void lapsed_scan::tick() {
  if (auto now = store_.io.now(); now >= rosters_due_) {
    auto is_alert = now < alert_until_ || is_adopting_ || !waiting_.empty();
    rosters_due_
      = now
        + (is_alert ? std::max(scan_delay, store_.how.ttl / 10) : roster_poll);
    if (!std::exchange(is_adopting_, true))
      read_rosters();
    if (!waiting_.empty() && !std::exchange(is_scanning_, true)) {
      scanning_ = std::exchange(waiting_, {});
      read_entities({});
    }
  }
  store_.io.wake_at(rosters_due_);
}

// -- releasing entities whose leases have lapsed ------------------------------

void lapsed_scan::add(const std::string& id, std::function<void()> done) {
  auto is_new = !orphans_.contains(id);
  orphans_.emplace(id, std::move(done));
  ++orphans_of_shard_[shard_of(id)];
  if (is_new)
    release(id, 0);
}

void lapsed_scan::remove(const std::string& id) {
  while (auto node = orphans_.extract(id)) {
    --orphans_of_shard_[shard_of(id)];
    node.mapped()();
  }
}

void lapsed_scan::release(const std::string& id, int refusals) {
  if (!orphans_.contains(id) || refusals == max_orphan_refusals)
    return remove(id);
  auto& how = store_.how;
  auto again = [this, id](duration pause, int count) {
    store_.after(pause, [this, id, count] { release(id, count); });
  };
  if (is_active_(id))
    return again(how.ttl, refusals + 1);
  auto on_answer = [this, id, refusals, again](const backend::outcome& got) {
    if (got.code == ec::lease_held)
      again(duration{got.expires_us - got.now_us} + scan_delay, refusals + 1);
    else if (!got.ok())
      again(store_.how.ttl, refusals + (is_outage(got.code) ? 0 : 1));
    else
      remove(id);
  };
  store_.acquire(
    fleet::entity_work_id(how.type, id), how.ttl,
    [this, on_answer](const token& tok, const backend::outcome& got) {
      if (got.ok())
        store_.submit(undo(tok, got.previous.exit), on_answer);
      else
        on_answer(got);
    });
}

std::uint32_t lapsed_scan::shard_of(std::string_view id) const {
  return fleet::shard_of(id,
                         static_cast<std::uint32_t>(orphans_of_shard_.size()));
}

// -- finding entities whose leases have lapsed --------------------------------

void lapsed_scan::read_rosters() {
  store_.list({.prefix = fleet::roster_prefix(store_.how.type)},
              [this](backend::listing& got) {
                for (auto& row : got.rows)
                  if (!fleet::is_held(row, got.now_us))
                    pages_.push_back(std::move(row.work_id));
                adopt_next_page();
              });
}

void lapsed_scan::adopt_next_page() {
  is_adopting_ = !pages_.empty();
  if (!is_adopting_)
    return;
  if (orphans_.size() >= max_orphans)
    return store_.after(scan_delay, [this] { adopt_next_page(); });
  auto ttl = std::min((max_orphan_refusals + 1) * store_.how.ttl, max_duration);
  store_.acquire(
    pages_.back(), ttl, [this](const token& tok, const backend::outcome& got) {
      if (got.ok()) {
        auto ids = fleet::decode_roster(got.previous.state.value_or(""));
        auto done
          = [this, tok, left = std::make_shared<std::size_t>(ids.size() + 1)] {
              if (--*left == 0)
                store_.submit(backend::operation::forget(tok));
            };
        for (auto& id : ids)
          add(id, done);
        done();
      }
      adopt_next_page();
    });
  pages_.pop_back();
}

void lapsed_scan::read_entities(const std::string& after) {
  backend::list_query query{.prefix
                            = fleet::entity_work_id(store_.how.type, ""),
                            .after = after,
                            .limit = fleet::page_rows};
  store_.list(std::move(query), [this, after](const backend::listing& page) {
    if (page.code != ec::none)
      return store_.after(store_.how.ttl,
                          [this, after] { read_entities(after); });
    for (auto& row : page.rows)
      if (std::string id{fleet::entity_id_in(row.work_id)};
          row.exit == exit_mode::none && scanning_.contains(shard_of(id))
          && !is_active_(id))
        add(id, [this, entry = roster_.add(id)] { roster_.remove(entry); });
    if (page.rows.size() >= fleet::page_rows && !scanning_.empty())
      return read_entities(page.rows.back().work_id);
    is_scanning_ = false;
    scanning_.clear();
  });
}

} // namespace leasehold::internal
