// SPDX-License-Identifier: Apache-2.0
//
// How units come into a POOL and leave it, and get their SLOTs.
#include "leasehold/fleet/row_finder.hpp"
#include "leasehold/pool/pool_class.hpp"
#include "leasehold/protocol/invariant.hpp"

#include <algorithm>
#include <unordered_set>
#include <utility>

namespace leasehold::internal {

// -- the list -----------------------------------------------------------------

void pool::remove(const remove_work& request) {
  std::vector<std::uint32_t> indexes;
  for (auto& work_id : request.work_ids)
    if (has_unit(work_id))
      indexes.push_back(permits_.index_of.at(work_id));
  std::ranges::sort(indexes);
  indexes.erase(std::unique(indexes.begin(), indexes.end()), indexes.end());
  withdraw(indexes, stop_mode::stop, [](const caf::error&) {});
}

caf::result<replaced_work_ids> pool::replace(const replace_work_ids& request) {
  auto& work_ids = request.work_ids;
  for (auto& err : {check_each_work_id(work_ids), why_over()})
    if (err)
      return refuse(err);
  std::unordered_set<std::string_view> wanted{work_ids.begin(), work_ids.end()};
  std::vector<std::uint32_t> unwanted;
  for (auto& x : permits_.units)
    if (x.id != nullptr && !wanted.contains(*x.id) && has_unit(*x.id))
      unwanted.push_back(x.index);
  replaced_work_ids reply{0, static_cast<std::uint32_t>(unwanted.size())};
  for (auto& work_id : work_ids) {
    if (!has_unit(work_id)) {
      ++reply.added;
      put(work_id);
    }
  }
  end_enlisting();
  auto promise = make_response_promise<replaced_work_ids>();
  withdraw(unwanted, request.how,
           [promise, reply](const caf::error& why) mutable {
             if (why)
               promise.deliver(why);
             else
               promise.deliver(reply);
           });
  if (request.due_us != 0)
    listed_for_ = to_time(request.due_us);
  confirm_list();
  return promise;
}

caf::error pool::refuse(caf::error why) {
  // Log the error if the message has no sender, because CAF then drops it. The
  // same error is not logged twice in a row.
  if (auto text = render(why);
      !current_sender() && std::exchange(last_refusal_, text) != text)
    log_line("a pool has refused a change of its units: " + text);
  return why;
}

bool pool::has_unit(const std::string& work_id) const {
  auto pos = permits_.index_of.find(work_id);
  if (pos == permits_.index_of.end())
    return false;
  auto& x = slots_[pos->second];
  return x.leaving.empty() || x.returns;
}

void pool::put(const std::string& work_id) {
  if (auto pos = permits_.index_of.find(work_id);
      pos != permits_.index_of.end()) {
    // The unit is being removed. It starts again when that removal has ended.
    slots_[pos->second].returns = true;
    return;
  }
  auto index = static_cast<std::uint32_t>(slots_.size());
  if (vacant_.empty()) {
    slots_.emplace_back();
    permits_.units.emplace_back();
  } else {
    index = vacant_.back();
    vacant_.pop_back();
  }
  permits_.units[index]
    = {&permits_.index_of.emplace(work_id, index).first->first, index};
  // The pool has run before, and became idle because all its units ended. The
  // new unit restarts it.
  if (!running_ && !stopping_ && has_run_) {
    begin_run();
    is_resumed_ = true;
  }
  if (running_ && agent_ && !agent_->has_finished())
    slots_[index].listed_at = agent_->listing_time();
  if (running_ && !stopping_)
    enlist(index);
  if (running_ && agent_)
    agent_->on_added(work_id);
}

void pool::withdraw(const std::vector<std::uint32_t>& indexes, stop_mode how,
                    std::function<void(const caf::error&)> answer) {
  auto call = std::make_shared<removal>(removal{std::move(answer)});
  for (auto index : indexes) {
    auto& x = slots_[index];
    x.returns = false;
    if (x.actor) {
      ++call->missing;
      x.leaving.push_back(call);
      permits_.step(permits_.units[index], unit_events::withdraw{how});
      post(this, slot_stop{how}).send(x.actor);
    } else {
      alive_ -= x.is_unread ? 1 : 0;
      erase(index);
    }
  }
  if (call->missing == 0)
    call->answer({});
}

void pool::erase(std::uint32_t index) {
  auto former = std::exchange(permits_.units[index], {});
  auto work_id = *former.id;
  slots_[index] = {};
  permits_.index_of.erase(work_id);
  if (agent_ && former.state.phase != unit_phase::retired)
    agent_->on_removed(work_id);
  vacant_.push_back(index);
}

// -- the SLOTs ----------------------------------------------------------------

void pool::enlist(std::uint32_t index) {
  ++alive_;
  if (!agent_ || !shared_->first_spec->skips_retired())
    return start_slot(index);
  slots_[index].is_unread = true;
  unread_.push_back(*permits_.units[index].id);
}

void pool::end_enlisting() {
  if (!is_scanning_ && !unread_.empty())
    scan();
  if (alive_ == 0 && outlives_units_)
    start_agent();
}

void pool::scan() {
  is_scanning_ = true;
  auto work_ids = std::exchange(unread_, {});
  auto retired = std::make_shared<std::unordered_map<std::string, token>>();
  // A failed read returns no rows, so all remaining units count as not retired.
  auto take = [retired](const std::string& id, const backend::row* x, auto&) {
    if (x != nullptr && x->exit == exit_mode::retired)
      (*retired)[id]
        = token_access::make(id, x->holder_id, x->number, x->expires_us);
  };
  fleet::find_rows(*io_, fleet::row_finder{work_ids}, {}, take,
                   [this, work_ids, retired] { on_scan(work_ids, *retired); });
}

void pool::on_scan(const std::vector<std::string>& work_ids,
                   const std::unordered_map<std::string, token>& retired) {
  is_scanning_ = false;
  for (const auto& work_id : work_ids) {
    auto pos = permits_.index_of.find(work_id);
    if (pos == permits_.index_of.end()
        || !std::exchange(slots_[pos->second].is_unread, false))
      continue;
    if (!retired.contains(work_id)) {
      start_slot(pos->second);
      continue;
    }
    --alive_;
    slots_[pos->second].was_retired = true;
    fleet::dispatcher::retire(permits_.units[pos->second]);
    shared_->observer->on_event(
      {.kind = event_kind::slot_retired, .tok = retired.at(work_id)});
  }
  end_enlisting();
  confirm_list();
}

void pool::confirm_list() {
  if (!agent_ || is_scanning_)
    return;
  if (auto due = std::exchange(listed_for_, std::nullopt))
    agent_->on_list(*due);
}

/// Starts the agent, which coordinates this pool with other processes. That
/// must wait until the pool knows its units, which decide who its peers are.
void pool::start_agent() {
  if (agent_ && agent_->has_finished() && running_ && !stopping_)
    agent_->start();
}

void pool::start_slot(std::uint32_t index) {
  start_agent();
  auto& x = slots_[index];
  auto& unit = permits_.units[index];
  x.actor = spawn<slot>(
    *unit.id, index, slot_keeper{pool_impl{this}},
    agent_ ? slot_admission{pool_impl{this}} : slot_admission{}, shared_);
  watches_.add(this, x.actor,
               [this, index](const caf::error&) { on_slot_down(index); });
  permits_.open(unit);
  if (agent_)
    unit.added = std::exchange(x.listed_at, std::nullopt).value_or(io_->now());
  request_permit(unit);
}

void pool::on_slot_down(std::uint32_t index) {
  auto& x = slots_[index];
  x.actor = nullptr;
  // A new SLOT for this unit must not inherit the old SLOT's pause, or its turn
  // in the queue of units that wait to acquire their leases.
  alarms_.clear(index);
  auto& unit = permits_.units[index];
  unit.has_slot = false;
  if (auto place = std::exchange(x.place, nullptr))
    vacate(*place);
  if (agent_)
    agent_->forget(unit);
  auto has_crashed = !unit.state.has_ended();
  if (has_crashed)
    permits_.step(unit, unit_events::follow{unit_phase::stopped});
  auto calls = std::exchange(x.leaving, {});
  auto returns = std::exchange(x.returns, false);
  for (auto& call : calls)
    if (--call->missing == 0)
      call->answer({});
  if (!calls.empty() && !returns) {
    --alive_;
    erase(index);
  } else if (!stopping_
             && (has_crashed
                 || (returns && unit.state.phase == unit_phase::stopped))) {
    // Start a new SLOT in two cases. Either the unit was added again during its
    // removal, and has not retired or failed for good since. Or its SLOT has
    // crashed, for example in an observer.
    start_slot(index);
    return;
  } else {
    --alive_;
  }
  proceed();
}

} // namespace leasehold::internal
