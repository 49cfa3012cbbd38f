// SPDX-License-Identifier: Apache-2.0
#include "leasehold/entities/entity_router.hpp"

#include "leasehold/entities/delivery.hpp"
#include "leasehold/entity_records/shards.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace leasehold::internal {

namespace {

using namespace std::chrono_literals;

// If a HOST (the actor that runs a shard's entities) owes replies and is silent
// for `probe_interval`, it is asked for a sign of life. After `silence_limit`,
// it gets no more requests.
constexpr duration probe_interval = 250ms;
constexpr duration silence_limit = 1s;

// The HOST's deadline for a request is up to this much earlier than the
// sender's, so that a refusal has time to travel back.
constexpr duration refusal_time = 250ms;

constexpr const char* region_is_ending = "the sender's entities were stopped";

// If an entity sends a request while it handles another, the inner request
// times out up to this much before the outer one. The entity then still has
// time to answer the outer one.
constexpr duration fallback_time = 1s;

// If requests to a shard time out, and the router has tried for this long to
// reach the shard's holder, it reports trouble with that shard.
constexpr duration trouble_report_delay = 2s;

/// Returns the timeout for the request `what`. If its sender is an entity that
/// owes the answer to another request, `timeout` is shortened so that the
/// entity can still give that answer in time.
duration within_caller(duration timeout, const envelope& what,
                       caf::actor_clock& clock) {
  auto* own = what.sender && what.id.is_request()
                ? detail::gate::of(caf::actor_cast<caf::actor>(what.sender))
                : nullptr;
  if (own == nullptr || !relay::is_answering(*own, what.sender->id()))
    return timeout;
  auto left = std::chrono::floor<std::chrono::milliseconds>(
    own->caller_deadline.load() - clock.now());
  return left <= 0s
           ? timeout
           : std::min(timeout,
                      left - std::min<duration>(left / 5, fallback_time));
}

} // namespace

entity_router::call::call(caf::strong_actor_ptr to, const std::string& id,
                          envelope message)
  : handle(std::move(to)), entity(id), what(std::move(message)) {
  // nop
}

entity_router::call::~call() {
  if (what.sender && what.id.is_request())
    answer_once(what, handle, failure(entity, region_is_ending, ec::cancelled),
                nullptr);
}

caf::message entity_router::call::failure(std::string_view name,
                                          const std::string& why,
                                          ec also) const {
  return caf::make_message(via != nullptr ? perhaps_handled(name, why)
                                          : undelivered(name, why, also));
}

entity_router::entity_router(caf::actor_config& cfg, entity_options options,
                             bool learns_shards)
  : entity_router_impl::base(cfg), lease_(options.lease.address()),
    timeout_(options.timeout), prefix_bytes_(work_id_of(options, "").size()),
    learns_shards_(learns_shards), options_(std::move(options)), watches_(this),
    // Serial numbers start at random. A restarted container may have the same
    // node and actor IDs as before, and replies to the former process must not
    // match new requests.
    last_serial_(options_.random->next() >> 2) {
  port_ = inbox::make(
    system(), [owner = address()](inbox&, envelope& what, executor* from) {
      if (what.content.match_elements<entity_replies>()
          || what.content.match_elements<host_found>())
        deliver(caf::actor_cast<caf::strong_actor_ptr>(owner), std::move(what),
                from);
    });
  auto& facts = *fleet::facts_of(options_.lease);
  routes_.emplace(io_.emplace(this, facts), facts, options_.type,
                  options_.shards, address(), port_);
  trouble_reporter_.emplace(*io_, options_, facts.holder_id);
  ttl_ = facts.ttl;
  shards_.resize(routes_->size());
  options_.lease = nullptr;
  options_.make = nullptr;
}

const char* entity_router::name() const {
  return "leasehold.entity_router";
}

caf::actor entity_router::make_handle(caf::actor_system& sys,
                                      caf::strong_actor_ptr owner,
                                      caf::strong_actor_ptr region,
                                      std::string id, duration timeout) {
  auto* self = owner ? object_of<entity_router>(owner) : nullptr;
  if (self != nullptr)
    timeout = timeout > 0s ? std::min(timeout, max_duration) : self->timeout_;
  auto kept
    = std::pair{std::move(region), caf::actor_cast<caf::strong_actor_ptr>(
                                     self ? self->lease_ : caf::actor_addr{})};
  return caf::actor_cast<caf::actor>(inbox::make(
    sys,
    [self, timeout, to = caf::actor_cast<entity_router_impl>(std::move(owner)),
     id = std::move(id),
     kept = std::move(kept)](inbox& handle, envelope& what, executor* from) {
      // Ignore responses and exit messages. The handle must stay usable after
      // its entity, or any other actor, has ended.
      if (what.id.is_response() || what.content.match_elements<caf::exit_msg>())
        return;
      auto x = std::make_unique<call>(handle.handle(), id, std::move(what));
      x->timeout
        = within_caller(timeout, x->what, handle.home_system().clock());
      if (self != nullptr)
        self->arrivals_.push(to, std::move(x), from);
    }));
}

entity_router::behavior_type entity_router::make_behavior() {
  return {
    [this](const stop_entities& x) {
      auto lease = caf::actor_cast<caf::actor>(lease_);
      if (!lease || x.how == stop_mode::now)
        return close(x.how);
      has_region_ = false;
      lease->attach_functor([self = address()] {
        post_as(nullptr, caf::actor_cast<entity_router_impl>(self),
                slot_stop{});
      });
    },
    [this](const slot_stop& x) { close(x.how); },
    [this](const host_found& x) { on_found(x); },
    [this](entity_replies& x) { on_replies(x); },
    [this](const batch_ready& batch) {
      for (auto& x : arrivals_.take(batch))
        accept(std::move(x));
    },
    [this](const route_failed& x) { routes_->on_failure(x); },
    [this](const flush&) {
      flushes_.on_flush(this);
      for (auto& [address, x] : links_)
        if (!x.outbox.empty())
          send_outbox(x);
    },
    [this](const wake&) {
      if (io_->on_wake())
        tick();
    },
  };
}

void entity_router::on_exit() {
  deadlines_.clear();
  calls_.clear();
  shards_.clear();
  links_.clear();
  inbox::close(std::exchange(port_, nullptr));
  trouble_reporter_.reset();
  routes_.reset();
  io_.reset();
  options_ = {};
}

// -- requests -----------------------------------------------------------------

void entity_router::accept(std::unique_ptr<call> fresh) {
  auto& x = *fresh;
  if (is_closing_)
    return answer(x, failure(x, region_is_ending, ec::cancelled));
  if (prefix_bytes_ + x.entity.size() > max_identifier_bytes)
    return answer(
      x, failure(x,
                 "its ID has " + std::to_string(x.entity.size())
                   + " bytes; use at most "
                   + std::to_string(max_identifier_bytes - prefix_bytes_),
                 ec::invalid_argument));
  if (auto problem = identifier_problem(x.entity);
      !problem.empty() && !x.entity.empty())
    return answer(
      x, failure(x, "its ID " + std::string{problem}, ec::invalid_argument));
  auto now = io_->now();
  add_to_lane(x);
  x.deadline = now + x.timeout;
  x.entry = calls_.emplace_hint(calls_.end(), ++last_serial_, std::move(fresh));
  if (auto room = check_room(shards_[x.shard].pending - 1,
                             x.home->calls.size() - 1, options_.max_pending);
      !room)
    return settle(x, failure(x, room.error().detail));
  io_->wake_at(now + std::min(x.timeout, probe_interval));
  advance(x.shard, *x.home, now);
}

void entity_router::add_to_lane(call& x) {
  x.shard = fleet::shard_of(x.entity, routes_->size());
  auto& shard = shards_[x.shard];
  x.home = &shard.lanes[x.entity];
  x.place = x.home->calls.insert(x.home->calls.end(), &x);
  ++shard.pending;
}

void entity_router::set_deadline(call& x, fleet::moment when) {
  if (deadlines_.erase({x.deadline, x.entry->first}) > 0)
    deadlines_.emplace(when, x.entry->first);
  x.deadline = when;
}

void entity_router::advance(std::uint32_t shard, lane& x, fleet::moment now) {
  auto& way = (*routes_)[shard];
  if (!way.host)
    return seek_route(shard);
  if (x.in_flight > 0 && x.epoch != way.epoch)
    return;
  x.epoch = way.epoch;
  auto next = x.calls.end();
  while (next != x.calls.begin() && (*std::prev(next))->via == nullptr)
    --next;
  if (next == x.calls.end())
    return;
  auto& to = links_.at(way.host.address());
  for (; next != x.calls.end(); ++next) {
    auto& each = **next;
    each.via = &to;
    each.number = way.holder.number;
    ++x.in_flight;
    if (to.in_flight++ == 0)
      to.heard_at = now;
    // The receiving HOST gets an earlier deadline than the router's own. If the
    // request expires in its queue, the HOST can then report not_delivered
    // before the router has to report unknown_outcome.
    auto left = each.deadline - now;
    left -= std::min(left / 10, refusal_time);
    to.outbox.push_back({each.entry->first,
                         way.session,
                         each.entity,
                         each.what.id.is_request() ? left : max_duration,
                         {each.what.content}});
    if (to.outbox.size() >= max_entity_batch)
      send_outbox(to);
    else
      flushes_.add(this, calls_.size());
  }
}

void entity_router::send_outbox(link& to) {
  post_as(port_, to.host, entity_requests{take_items(to.outbox)}, context());
}

void entity_router::land(call& x) {
  auto* via = std::exchange(x.via, nullptr);
  if (via == nullptr)
    return;
  --via->in_flight;
  if (--x.home->in_flight == 0 && x.home->calls.size() > 1)
    unblocked_.emplace_back(x.shard, x.entity);
}

void entity_router::settle(call& x, caf::message content) {
  if (x.entry->first <= last_ticked_)
    deadlines_.erase({x.deadline, x.entry->first});
  auto own = std::move(calls_.extract(x.entry).mapped());
  answer(x, std::move(content));
  land(x);
  x.home->calls.erase(x.place);
  --shards_[x.shard].pending;
  if (x.home->calls.empty())
    shards_[x.shard].lanes.erase(x.entity);
}

void entity_router::answer(call& x, caf::message content) {
  if (!x.what.id.is_request() && content.match_elements<caf::error>()) {
    auto& why = content.get_as<caf::error>(0);
    report_failure(*options_.observer, work_id_of(options_, x.entity),
                   code_of(why), describe_error(why));
  }
  answer_once(x.what, x.handle, std::move(content), context());
}

caf::message entity_router::failure(const call& x, const std::string& why,
                                    ec also) const {
  return x.failure(entity_name(work_id_of(options_, x.entity)), why, also);
}

template <class Predicate>
void entity_router::give_up(const std::string& why, Predicate is_hit, ec also) {
  for (auto pos = calls_.begin(); pos != calls_.end();)
    if (auto& x = *(pos++)->second; is_hit(x))
      settle(x, failure(x, why, also));
}

void entity_router::proceed() {
  for (auto& [shard, id] : std::exchange(unblocked_, {}))
    if (auto pos = shards_[shard].lanes.find(id);
        pos != shards_[shard].lanes.end())
      advance(shard, pos->second, io_->now());
  if (is_closing_ && calls_.empty())
    quit();
}

// -- HOSTs --------------------------------------------------------------------

void entity_router::seek_route(std::uint32_t shard) {
  if (!std::exchange(shards_[shard].is_searching, true))
    routes_->search(true);
}

void entity_router::on_found(const host_found& what) {
  auto host = caf::actor_cast<caf::actor>(current_sender());
  if (!host && what.session != 0)
    return;
  // A router that does not know the type's number of shards adopts the
  // holder's, but only while it is connected to no HOST. Otherwise a different
  // number means that the processes of this type disagree, which `routes_`
  // reports.
  if (learns_shards_ && what.session != 0 && what.shards != routes_->size()
      && links_.empty())
    return change_shards(std::clamp(what.shards, 1u, max_shards));
  auto shard = routes_->on_found(what, host);
  if (!shard)
    return;
  trouble_reporter_->withdraw(*shard);
  auto& to = links_[host.address()];
  if (!std::exchange(to.host, host))
    watch_host(host);
  to.heard_at = io_->now();
  shards_[*shard].is_searching = false;
  for (auto& [id, x] : shards_[*shard].lanes)
    advance(*shard, x, io_->now());
}

void entity_router::change_shards(std::uint32_t count) {
  routes_->resize(count);
  shards_.assign(count, {});
  for (auto& [serial, x] : calls_) {
    add_to_lane(*x);
    seek_route(x->shard);
  }
}

void entity_router::on_replies(entity_replies& batch) {
  auto host = current_sender();
  auto pos = links_.find(caf::actor_cast<caf::actor_addr>(host));
  if (pos != links_.end()) {
    auto& from = pos->second;
    from.heard_at = io_->now();
    for (auto& reply : batch.items)
      if (auto x = calls_.find(reply.id);
          x != calls_.end() && x->second->via == &from)
        on_reply(*x->second, reply);
    if (batch.is_last) {
      from.is_leaving = true;
      drop_routes(from, "its holder is ending");
    }
    batch.is_last = from.is_leaving && from.in_flight == 0;
    if (batch.is_last)
      links_.erase(pos);
  }
  if (batch.is_last)
    deliver(host, port_, entity_requests{{}, true}, context());
  proceed();
}

void entity_router::on_reply(call& x, entity_reply& reply) {
  if (reply.body.is_damaged)
    return settle(x, failure(x, "its reply cannot cross the network; register "
                                "the same message types in all processes"));
  if (!reply.is_returned)
    return settle(x, std::move(reply.body.content));
  if (auto& way = (*routes_)[x.shard]; way.host && way.epoch == x.home->epoch)
    routes_->drop(x.shard, "it is moving to another holder");
  unblocked_.emplace_back(x.shard, x.entity);
  land(x);
  if (is_closing_)
    settle(x, failure(x, region_is_ending, ec::cancelled));
  else if (!x.what.id.is_request())
    set_deadline(x, io_->now() + x.timeout);
}

void entity_router::drop_routes(const link& to, const std::string& problem) {
  for (std::uint32_t i = 0; i < routes_->size(); ++i) {
    if ((*routes_)[i].host != to.host)
      continue;
    routes_->drop(i, problem);
    if (shards_[i].pending > 0)
      seek_route(i);
  }
}

void entity_router::watch_host(const caf::actor& host) {
  watches_.add(this, host, [this, id = host.address()](const caf::error&) {
    if (auto pos = links_.find(id); pos != links_.end()) {
      constexpr const char* problem = "the connection to its holder was lost";
      drop_routes(pos->second, problem);
      give_up(problem, [&](const call& x) { return x.via == &pos->second; });
      links_.erase(pos);
    }
    proceed();
  });
}

// -- time ---------------------------------------------------------------------

void entity_router::tick() {
  auto now = io_->now();
  for (auto pos = calls_.upper_bound(std::exchange(last_ticked_, last_serial_));
       pos != calls_.end(); ++pos)
    deadlines_.emplace_hint(deadlines_.end(), pos->second->deadline,
                            pos->first);
  while (!deadlines_.empty() && deadlines_.begin()->first <= now)
    expire(*calls_.at(deadlines_.begin()->second), now);
  if (now >= probe_at_) {
    probe_at_ = now + probe_interval;
    for (auto& [id, x] : links_)
      if (x.in_flight > 0 && now - x.heard_at >= probe_interval)
        probe(x);
  }
  auto is_searching = false;
  for (std::uint32_t i = 0; i < routes_->size(); ++i) {
    shards_[i].is_searching = shards_[i].pending > 0 && !(*routes_)[i].host;
    is_searching = is_searching || shards_[i].is_searching;
  }
  if (is_searching)
    routes_->search(false);
  if (!calls_.empty())
    io_->wake_at(std::min(deadlines_.begin()->first, probe_at_));
  proceed();
}

void entity_router::expire(call& x, fleet::moment now) {
  auto shard = x.shard;
  auto& way = (*routes_)[shard];
  // A message that is not a request gets more time: no caller waits for it, and
  // none would send it again.
  if (!x.what.id.is_request() && !is_closing_) {
    if (x.via != nullptr
          ? now - x.via->heard_at < std::max(x.timeout, silence_limit)
          : way.host != nullptr)
      return set_deadline(x, now + std::max(x.timeout, silence_limit));
    if (has_region_ && (way.epoch > 0 || way.holder.held())
        && !std::exchange(x.is_extended_by_ttl, true))
      return set_deadline(x, now + ttl_);
  }
  auto why = x.via != nullptr ? "there is no answer"
             : way.host       ? "an earlier one is still unanswered"
                              : way.problem;
  if (x.via != nullptr || way.host)
    why += mutual_wait_hint;
  settle(x, failure(x, "after " + format_duration(x.timeout) + ", " + why,
                    way.also));
  if (now - trouble_report_delay >= way.asked_since)
    trouble_reporter_->report(
      shard, {way.holder.work_id, way.holder.number, way.problem});
}

void entity_router::probe(link& to) {
  send_outbox(to);
  if (io_->now() - to.heard_at < silence_limit)
    return;
  drop_routes(to, "its holder does not answer");
  // Fail the requests that went to a holder which has lost its shard, so that
  // later requests to the same entities need not wait for them.
  give_up("its holder fell silent, and has lost the lease", [&](const call& x) {
    return x.via == &to && x.number != (*routes_)[x.shard].holder.number;
  });
}

void entity_router::close(stop_mode how) {
  is_closing_ = true;
  give_up(
    region_is_ending,
    [how](const call& x) { return x.via == nullptr || how == stop_mode::now; },
    ec::cancelled);
  proceed();
}

} // namespace leasehold::internal
