// SPDX-License-Identifier: Apache-2.0
#include "leasehold/entities/roster.hpp"

#include "leasehold/fleet/entity_records.hpp"
#include "leasehold/support/request_id.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::internal {

namespace {

using namespace std::chrono_literals;

constexpr std::size_t roster_page_ids = 256;

// After `roster_burst` writes in quick succession, pages are written at this
// interval, so that new IDs share a write.
constexpr duration roster_interval = 50ms;
constexpr int roster_burst = 32;

// The pause after a failure, and before an empty page is deleted.
constexpr duration roster_pause = 1s;

} // namespace

entity_roster::entity_roster(store_calls& store) : store_(store) {
  // nop
}

entity_roster::entry entity_roster::add(const std::string& id) {
  if (current_ == nullptr || current_->size() == roster_page_ids) {
    // Reuse only a page that is at least half empty. Filling many small gaps
    // would cost a write for each.
    auto pos = std::ranges::find_if(
      pages_, [](const page& x) { return x.size() <= roster_page_ids / 2; });
    current_ = pos != pages_.end() ? &*pos : &pages_.emplace_back();
  }
  auto& x = *current_;
  auto index = x.free.empty() ? x.lines.size() : x.free.back();
  if (x.free.empty())
    x.lines.emplace_back();
  else
    x.free.pop_back();
  x.lines[index] = id + '\0';
  if (!std::exchange(x.is_dirty, true)) {
    auto now = store_.io.now();
    plan(x, std::max(now, write_after_));
    write_after_
      = std::clamp(write_after_, now - roster_burst * roster_interval, now)
        + roster_interval;
  }
  return {&x, index};
}

void entity_roster::remove(entry x) {
  if (x.where == nullptr)
    return;
  // The stored page keeps the removed ID until the page is next written. That
  // stale ID does no harm.
  x.where->lines[x.index].clear();
  x.where->free.push_back(x.index);
  if (x.where->size() == 0)
    plan(*x.where, store_.io.now() + (is_closed_ ? 0s : roster_pause));
}

void entity_roster::close() {
  is_closed_ = true;
  for (auto& x : pages_)
    plan(x, store_.io.now());
  tick();
}

void entity_roster::plan(page& x, fleet::moment when) {
  x.due = std::min(x.due, when);
  store_.io.wake_at(due_ = std::min(due_, x.due));
}

void entity_roster::tick() {
  auto now = store_.io.now();
  if (now < due_)
    return store_.io.wake_at(due_);
  due_ = fleet::not_planned;
  for (auto pos = pages_.begin(); pos != pages_.end();) {
    auto here = pos++;
    auto& x = *here;
    if (x.is_busy)
      continue;
    if (now < x.due) {
      plan(x, x.due);
    } else if (x.size() != 0 || x.request != 0) {
      store(x);
    } else {
      if (!x.tok.empty())
        erase(x.tok);
      if (current_ == &x)
        current_ = nullptr;
      pages_.erase(here);
    }
  }
}

void entity_roster::acquire(page& x) {
  auto& how = store_.how;
  if (x.request == 0)
    x.request = new_request_id(*how.random);
  auto name = fleet::roster_prefix(how.type) + std::to_string(x.request);
  store_.submit(
    backend::operation::acquire(name, how.holder_id, how.ttl, x.request),
    [this, &x, name](const backend::outcome& got) {
      if (!is_outage(got.code))
        x.request = 0;
      if (!got.ok())
        return on_stored(x, got.code);
      x.tok = token_access::make(name, store_.how.holder_id, got.number, 0);
      store(x);
    });
}

void entity_roster::store(page& x) {
  auto& how = store_.how;
  x.is_busy = true;
  x.due = fleet::not_planned;
  if (x.tok.empty())
    return acquire(x);
  auto op = backend::operation::renew(x.tok, how.ttl);
  if (std::exchange(x.is_dirty, false)) {
    std::string text;
    for (auto& line : x.lines)
      text += line;
    op = backend::operation::checkpoint(x.tok, how.ttl, std::move(text),
                                        ++x.sequence);
  }
  store_.submit(std::move(op), [this, &x](const backend::outcome& got) {
    on_stored(x, got.code);
  });
}

void entity_roster::erase(const token& tok, int attempt) {
  store_.submit(
    backend::operation::forget(tok),
    [this, tok, attempt](const backend::outcome& got) {
      if (!is_outage(got.code) || attempt * roster_pause > store_.how.ttl)
        return;
      // Retry the first failure at once: the first call after a restart of the
      // store only finds that its session is broken.
      if (attempt == 1)
        erase(tok, attempt + 1);
      else
        store_.after(roster_pause,
                     [this, tok, attempt] { erase(tok, attempt + 1); });
    });
}

void entity_roster::on_stored(page& x, ec code) {
  x.is_busy = false;
  if (code != ec::none)
    x.is_dirty = true;
  if (code == ec::fenced || code == ec::lease_expired)
    x.tok = {};
  auto pause = store_.how.ttl / 2;
  if (code != ec::none || x.size() == 0)
    pause = is_closed_ && x.size() == 0 && x.request == 0
              ? 0s
              : std::min(pause / 4, roster_pause);
  plan(x, store_.io.now() + pause);
  if (is_closed_)
    tick();
}

} // namespace leasehold::internal
