// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend/lookout.hpp"

#include "leasehold/backend/actor_port.hpp"
#include "leasehold/backend/failed_with.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/support/no_fork.hpp"

#include <map>
#include <mutex>
#include <utility>

namespace leasehold::fleet {

namespace {

using internal::look_reply;
using internal::look_request;

using lookout_impl = lookout_actor::extend_with<typed_actor<
  // To itself: begin a look; an alarm is due.
  caf::result<void>(internal::flush), caf::result<void>(internal::wake)>>;

class fleet_reader : public lookout_impl::base {
public:
  fleet_reader(caf::actor_config& cfg, backend_actor store, duration limit)
    : lookout_impl::base(cfg), io_(std::make_unique<actor_port<lookout_impl>>(
                                 this, std::move(store), limit)) {
    // nop
  }

  const char* name() const override {
    return "leasehold.lookout";
  }

protected:
  behavior_type make_behavior() override {
    return {
      [this](const look_request& terms) -> caf::result<look_reply> {
        if (auto& last = terms.needs_members ? last_whole_ : last_;
            meets(last.get(), terms))
          return look_reply{last};
        auto promise = make_response_promise<look_reply>();
        // The requests that are in the mailbox share the look.
        if (!open_ && for_next_.empty())
          post(this, internal::flush{}).send(lookout_impl{this});
        (meets(open_.get(), terms) ? for_open_ : for_next_)
          .push_back({promise, terms.needs_members});
        return promise;
      },
      [this](const internal::flush&) { begin(); },
      [this](const internal::wake&) { io_->on_wake(); },
    };
  }

  void on_exit() override {
    for_open_.clear();
    for_next_.clear();
    io_.reset();
  }

private:
  struct reader {
    caf::typed_response_promise<look_reply> promise;
    bool needs_members;
  };

  static bool meets(const look* x, const look_request& terms) {
    return x != nullptr && (x->has_members || !terms.needs_members)
           && x->serial > terms.after_serial && x->began >= terms.not_before;
  }

  void begin() {
    for_open_ = std::exchange(for_next_, {});
    open_ = std::make_shared<look>();
    open_->serial = ++serial_;
    open_->began = io_->now();
    open_->has_members = std::ranges::any_of(for_open_, &reader::needs_members);
    auto query = view_query();
    if (!open_->has_members)
      query.prefix = wish_prefix;
    io_->list(std::move(query), [this](auto& got) { conclude(got); });
  }

  void conclude(backend::listing& got) {
    auto x = std::exchange(open_, nullptr);
    x->ended = io_->now();
    x->records = std::move(got);
    x->all = to_view_by_group(x->records);
    if (x->has_members) {
      x->stale = leftovers(x->records);
      last_whole_ = x;
    }
    // A store that refuses to list the members may still list the wishes.
    auto code = x->records.code;
    auto suits_all = !x->has_members || code == ec::none || is_outage(code);
    if (suits_all)
      last_ = x;
    auto is_untidy = true;
    for (auto& each : std::exchange(for_open_, {}))
      if (suits_all || each.needs_members)
        each.promise.deliver(
          look_reply{x, each.needs_members && std::exchange(is_untidy, false)});
      else
        for_next_.push_back(std::move(each));
    if (!for_next_.empty())
      begin();
  }

  std::unique_ptr<actor_port<lookout_impl>> io_;
  std::uint64_t serial_ = 0;
  /// The look in flight, the last one, and the last one with members.
  std::shared_ptr<look> open_;
  std::shared_ptr<const look> last_;
  std::shared_ptr<const look> last_whole_;
  std::vector<reader> for_open_;
  std::vector<reader> for_next_;
};

void end_lookout(const lookout* x) {
  caf::anon_send_exit(x->actor, caf::exit_reason::user_shutdown);
  delete x;
}

} // namespace

std::shared_ptr<const lookout> lookout_for(caf::actor_system& sys,
                                           const backend_actor& store,
                                           duration limit) {
  using key = std::tuple<const void*, const void*, duration>;
  internal::no_fork scope;
  static std::mutex mtx;
  // Never destroyed: other threads may still work while the process exits.
  static auto* const all = new std::map<key, std::weak_ptr<const lookout>>;
  std::lock_guard guard{mtx};
  std::erase_if(*all, [](auto& x) { return x.second.expired(); });
  auto& known = (*all)[{
    &sys, caf::actor_cast<caf::strong_actor_ptr>(store).get(), limit}];
  auto result = known.lock();
  if (!result) {
    auto now = std::chrono::floor<moment>(sys.clock().now().time_since_epoch());
    result.reset(new lookout{sys.spawn<fleet_reader>(store, limit), now},
                 end_lookout);
    known = result;
  }
  return result;
}

look_reply failed_look(const caf::error& why, moment now) {
  auto x = std::make_shared<look>();
  x->began = x->ended = now;
  x->records
    = internal::failed_with<backend::listing>(ec::unavailable, render(why));
  return {x};
}

} // namespace leasehold::fleet
