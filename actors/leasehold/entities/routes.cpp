// SPDX-License-Identifier: Apache-2.0
#include "leasehold/entities/routes.hpp"

#include "leasehold/caf_extensions/relay.hpp"
#include "leasehold/entities/directory.hpp"
#include "leasehold/fleet/records.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::internal {

namespace {

using namespace std::chrono_literals;

constexpr duration shortest_route_poll = 10ms;
constexpr duration longest_route_poll = 200ms;

// A question to a holder is repeated if it gets no answer for this long.
constexpr duration question_limit = 1s;

using host_finder = actor_with<caf::result<void>(find_host)>;

std::string its_holder(const route& x) {
  return "its holder " + printable(x.holder.holder_id) + " ";
}

} // namespace

routes::routes(fleet::port& io, fleet::lease_facts facts, std::string name,
               std::uint32_t shards, caf::actor_addr owner,
               caf::strong_actor_ptr port)
  : io_(io), facts_(std::move(facts)), name_(std::move(name)), shards_(shards),
    owner_(std::move(owner)), port_(std::move(port)),
    all_(std::max(shards, 1u)) {
  // nop
}

void routes::search(bool is_new) {
  auto now = io_.now();
  if (is_new)
    searching_since_ = now;
  if (is_listing_)
    return;
  auto due = listed_at_
             + std::clamp((now - searching_since_) / 8, shortest_route_poll,
                          longest_route_poll);
  if (now < due)
    return io_.wake_at(due);
  is_listing_ = true;
  auto query = fleet::holder_query(shards_ == 0 ? name_ : "");
  if (shards_ != 0)
    query.prefix = fleet::shard_prefix(name_);
  io_.list(std::move(query), [this](backend::listing& got) {
    is_listing_ = false;
    listed_at_ = io_.now();
    on_listing(got);
    io_.wake_at(listed_at_ + shortest_route_poll);
  });
}

std::optional<std::uint32_t>
routes::index_of(const std::string& work_id) const {
  if (shards_ == 0)
    return work_id == name_ ? std::optional{0u} : std::nullopt;
  auto index = fleet::shard_index_in(work_id, name_);
  return index < shards_ ? index : std::nullopt;
}

void routes::on_listing(const backend::listing& got) {
  std::vector<fleet::holder_info> holders(all_.size());
  for (auto& row : got.rows)
    if (auto index = index_of(row.work_id);
        index && fleet::is_held(row, got.now_us))
      holders[*index]
        = {row.work_id, row.holder_id, row.details.contact, row.number};
  for (std::uint32_t i = 0; i < size(); ++i) {
    auto& x = all_[i];
    if (got.code == ec::none && holders[i].number != x.holder.number) {
      x.holder = std::move(holders[i]);
      x.asked_since = fleet::not_planned;
      drop(i, its_holder(x) + "does not answer");
    }
    if (x.holder.held())
      ask(i);
    else if (got.code != ec::none)
      x.problem = "the store cannot say who holds it: " + got.detail;
    else if (shards_ == 0)
      x.problem = "nobody runs it; start or resume a process that does";
    else
      x.problem = "nobody holds its shard "
                  + printable(fleet::shard_work_id(name_, i))
                  + "; start or resume a process that serves this type with "
                  + std::to_string(shards_) + " shards";
  }
}

void routes::ask(std::uint32_t shard) {
  auto& x = all_[shard];
  if (x.host || io_.now() < x.asked_until)
    return;
  x.asked_until = io_.now() + question_limit;
  x.asked_since = std::min(x.asked_since, io_.now());
  find_host question{x.holder.work_id, x.holder.holder_id, x.holder.number};
  if (auto local = directory::find(*port_->home_system, question))
    return post_as(port_, caf::actor_cast<host_finder>(local),
                   std::move(question));
  auto& contact = x.holder.contact;
  if (contact.empty() && x.holder.holder_id != facts_.holder_id)
    return on_failure(
      {shard, question.number,
       "does not serve it here, and publishes no address; if it "
       "is another process, give its lease peers that listen"},
      ec::config_invalid);
  if (contact == facts_.contact)
    return (void)on_found({question.work_id, question.number}, nullptr);
  if (!facts_.peers)
    return on_failure({shard, question.number,
                       "is another process; give the lease of this one peers"},
                      ec::config_invalid);
  facts_.peers->connect(contact, [shard, question, owner = owner_,
                                  port = port_](caf::expected<caf::actor> got) {
    if (got)
      return post_as(port, caf::actor_cast<host_finder>(*got), question);
    post_as(nullptr,
            caf::actor_cast<actor_with<caf::result<void>(route_failed)>>(owner),
            route_failed{shard, question.number,
                         "cannot be reached: " + detail_of(got.error())});
  });
}

void routes::on_failure(const route_failed& what, ec also) {
  if (what.shard >= size())
    return;
  if (auto& x = all_[what.shard]; x.holder.number == what.number && !x.host) {
    drop(what.shard, its_holder(x) + what.why);
    x.also = also;
  }
}

void routes::resize(std::uint32_t shards) {
  all_.assign(shards_ = shards, route{});
  listed_at_ = fleet::long_ago;
}

std::optional<std::uint32_t> routes::on_found(const host_found& what,
                                              caf::actor sender) {
  auto shard = index_of(what.work_id);
  if (!shard || all_[*shard].host || all_[*shard].holder.number != what.number)
    return std::nullopt;
  if (what.session == 0) {
    on_failure({*shard, what.number,
                shards_ == 0 ? "does not serve it: its worker has failed, or "
                               "was not started with `reachable`"
                             : "does not serve it"});
  } else if (what.shards != shards_) {
    on_failure({*shard, what.number,
                "has " + std::to_string(what.shards)
                  + " shards, and this process " + std::to_string(shards_)
                  + "; use the same number in all processes"},
               ec::config_invalid);
  } else {
    auto& x = all_[*shard];
    x.host = std::move(sender);
    x.session = what.session;
    x.also = ec::none;
    x.asked_since = fleet::not_planned;
    ++x.epoch;
    return shard;
  }
  return std::nullopt;
}

void routes::drop(std::uint32_t shard, std::string problem) {
  auto& x = all_[shard];
  x.host = nullptr;
  x.problem = std::move(problem);
  x.also = ec::none;
  x.asked_until = fleet::long_ago;
}

} // namespace leasehold::internal
