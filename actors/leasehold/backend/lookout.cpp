// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend/lookout.hpp"

#include "leasehold/backend/failed_with.hpp"
#include "leasehold/backend/store_requests.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/support/no_fork.hpp"

#include <utility>

namespace leasehold::fleet {

namespace {

backend::listing failed_look(const std::string& why) {
  return internal::failed_with<backend::listing>(ec::unavailable, why);
}

} // namespace

std::shared_ptr<lookout> lookout::of(caf::actor_system& sys,
                                     const backend_actor& store,
                                     duration limit) {
  using key = std::pair<const void*, duration>;
  internal::no_fork scope;
  static std::mutex mtx;
  // Never destroyed: other threads may still work while the process exits.
  static auto* const all = new std::map<key, std::weak_ptr<lookout>>;
  std::lock_guard guard{mtx};
  std::erase_if(*all, [](auto& x) { return x.second.expired(); });
  auto& known
    = (*all)[{caf::actor_cast<caf::strong_actor_ptr>(store).get(), limit}];
  auto result = known.lock();
  if (!result) {
    known = result = std::make_shared<lookout>(store, limit);
    result->inbox_ = internal::inbox::make(
      sys, [weak = known](auto&, auto& reply, auto* from) {
        if (auto self = weak.lock())
          self->on_reply(reply, from);
      });
  }
  return result;
}

lookout::lookout(backend_actor store, duration limit)
  : store_(std::move(store)), limit_(limit) {
  // nop
}

lookout::~lookout() {
  internal::inbox::close(inbox_);
}

std::uint64_t lookout::last_begun() {
  std::lock_guard guard{mtx_};
  return serial_;
}

moment lookout::next_poll(duration interval) {
  std::lock_guard guard{mtx_};
  std::erase_if(polls_, [at = now()](auto& x) { return x.second <= at; });
  return polls_.try_emplace(interval, now() + interval).first->second;
}

look_ptr lookout::fetch(const look_terms& terms, caf::local_actor* reader,
                        moment& retry_at) {
  std::unique_lock guard{mtx_};
  // A fallback: the store normally reports its own timeout first.
  if (open_ && now() >= overdue_at())
    conclude(failed_look("the store did not answer within "
                         + format_duration(limit_)));
  if (auto& last = terms.needs_members ? last_whole_ : last_;
      last && terms.are_met_by(*last))
    return last;
  waiting_.try_emplace(reader->id(),
                       caf::actor_cast<caf::strong_actor_ptr>(reader));
  if (terms.needs_members && !(open_ && terms.are_met_by(*open_)))
    wants_members_ = true;
  auto request = open_ ? std::nullopt : std::optional{begin(reader)};
  retry_at = overdue_at();
  guard.unlock();
  if (request)
    internal::deliver(caf::actor_cast<caf::strong_actor_ptr>(store_),
                      std::move(*request), reader->context());
  return nullptr;
}

moment lookout::now() const {
  return std::chrono::floor<moment>(
    inbox_->home_system->clock().now().time_since_epoch());
}

moment lookout::overdue_at() const {
  return open_->began + limit_ + std::chrono::seconds{1};
}

internal::envelope lookout::begin(caf::local_actor* reader) {
  open_ = std::make_shared<look>();
  open_->serial = ++serial_;
  open_->began = now();
  open_->has_members = std::exchange(wants_members_, false);
  list_request request{view_query(),
                       internal::limit_for(reader, store_, limit_)};
  if (!open_->has_members)
    request.query.prefix = wish_prefix;
  return {inbox_, caf::make_message_id(serial_),
          caf::make_message(std::move(request))};
}

void lookout::on_reply(internal::envelope& reply, internal::executor* from) {
  std::unique_lock guard{mtx_};
  if (!open_ || internal::answered_request(reply.id) != serial_)
    return;
  if (auto* got = internal::content_as<backend::listing>(reply.content))
    conclude(std::move(*got));
  else if (auto* why = internal::content_as<caf::error>(reply.content))
    conclude(failed_look(render(*why)));
  auto readers = std::exchange(waiting_, {});
  guard.unlock();
  for (auto& [id, reader] : readers)
    internal::deliver(reader, nullptr, internal::wake{}, from);
}

void lookout::conclude(backend::listing got) {
  auto x = std::exchange(open_, nullptr);
  x->ended = now();
  x->records = std::move(got);
  x->all = to_view_by_group(x->records);
  if (x->has_members) {
    x->stale = leftovers(x->records);
    last_whole_ = x;
  }
  // A store that refuses to list the members may still list the wishes.
  if (auto code = x->records.code;
      !x->has_members || code == ec::none || is_outage(code))
    last_ = x;
}

} // namespace leasehold::fleet
