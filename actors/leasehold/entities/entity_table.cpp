// SPDX-License-Identifier: Apache-2.0
#include "leasehold/entities/entity_table.hpp"

namespace leasehold::internal {

entity_table::entity_table(activation_context& shared,
                           trouble_reporter& reporter)
  : shared_(shared), trouble_reporter_(reporter) {
  // nop
}

entity_table::entry& entity_table::find_or_add(hosted_shard& home,
                                               std::string id) {
  auto [pos, is_new] = home.entities.try_emplace(std::move(id));
  if (is_new) {
    auto serial = ++last_serial_;
    auto& x = all_.try_emplace(serial, shared_, serial, home, pos->first)
                .first->second;
    x.place = others_.insert(others_.end(), &x);
    pos->second = &x;
  }
  shared_.shards.plan_report();
  return static_cast<entry&>(*pos->second);
}

void entity_table::advance(entry& x, host_time now) {
  auto effect = x.advance(now);
  if (effect == entity_effect::await_room && !reserve_room(x)) {
    refuse_for_room(x);
    effect = x.advance(now);
  }
  if (effect == entity_effect::await_stop)
    awaiting_stop_.push_back(x.serial);
  set_idle(x, x.state().phase == entity_phase::idle && x.queue_size() == 0);
  if (effect != entity_effect::remove) {
    // A timer that fires too early does no harm. So it is only ever moved to an
    // earlier time, and most requests leave it alone.
    if (auto when = x.next_advance(now); when < x.wake_at) {
      timers_.set(x.serial, x.wake_at = when);
      timers_.arm(shared_.host.self, host_impl{shared_.host.self});
    }
    return;
  }
  auto& home = x.home;
  auto name = home.entities.find(x.id);
  timers_.clear(x.serial);
  others_.erase(x.place);
  all_.erase(std::uint64_t{x.serial});
  home.entities.erase(name);
  shared_.shards.plan_report();
  // A closed shard may have been waiting for its last entity to end.
  if (home.entities.empty() && !home.is_open())
    shared_.host.io.wake_at(shared_.host.io.now());
}

void entity_table::advance(std::uint64_t serial) {
  visit(serial, shared_.host.now(), [](entry&) {});
}

void entity_table::advance_all(const hosted_shard* home) {
  if (home != nullptr)
    for (auto& [id, x] : home->entities)
      shared_.touched.push_back(x->serial);
  else
    for (auto& [serial, x] : all_)
      shared_.touched.push_back(serial);
  settle();
}

void entity_table::on_wake() {
  auto& host = shared_.host;
  while (auto serial = timers_.pop_due(host.now()))
    visit(*serial, host.now(), [](entry& x) { x.wake_at = host_time::max(); });
  timers_.arm(host.self, host_impl{host.self});
}

void entity_table::settle() {
  auto pop = [](std::deque<std::uint64_t>& from) {
    auto first = from.front();
    from.pop_front();
    return first;
  };
  auto may_seek_room = [this] {
    // Retry an entity that waits for room under max_active if there is room, or
    // if more entities wait than are ending. In that case one that was stopped
    // to make room has taken it again, and another must be stopped.
    return shared_.has_room()
           || awaiting_room_.size() > shared_.count(entity_phase::stopping,
                                                    entity_phase::releasing);
  };
  for (;;) {
    if (!shared_.touched.empty())
      for (auto serial : std::exchange(shared_.touched, {}))
        advance(serial);
    else if (!awaiting_room_.empty() && may_seek_room())
      visit(pop(awaiting_room_), shared_.host.now(),
            [](entry& x) { x.awaits_room = false; });
    else if (!awaiting_stop_.empty() && shared_.may_stop())
      advance(pop(awaiting_stop_));
    else
      return;
  }
}

// -- max_active ---------------------------------------------------------------

void entity_table::set_idle(entry& x, bool is_idle) {
  if (std::exchange(x.is_idle, is_idle) == is_idle)
    return;
  auto& to = is_idle ? idle_ : others_;
  to.splice(to.end(), is_idle ? others_ : idle_, x.place);
}

bool entity_table::reserve_room(entry& x) {
  if (x.awaits_room)
    return true;
  if (awaiting_room_.size()
      >= shared_.count(entity_phase::stopping, entity_phase::releasing)) {
    if (idle_.empty())
      return false;
    auto& oldest = *idle_.front();
    set_idle(oldest, false);
    oldest.dismiss(caf::exit_reason::user_shutdown);
    shared_.touched.push_back(oldest.serial);
  }
  x.awaits_room = true;
  awaiting_room_.push_back(x.serial);
  return true;
}

void entity_table::refuse_for_room(entry& x) {
  auto why
    = "its holder has " + std::to_string(shared_.host.options.max_active)
      + " active entities, and none is idle; add processes or raise max_active";
  x.refuse_waiting(why, ec::none);
  auto& tok = x.home.session->job.tok;
  trouble_reporter_.report(x.home.index, {tok.work_id(), tok.number(), why});
}

} // namespace leasehold::internal
