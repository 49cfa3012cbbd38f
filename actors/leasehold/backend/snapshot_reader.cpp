// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend/snapshot_reader.hpp"

#include "leasehold/backend/calls.hpp"
#include "leasehold/backend/store_requests.hpp"
#include "leasehold/caf_extensions/callbacks.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/support/no_fork.hpp"

#include <map>
#include <mutex>
#include <utility>

namespace leasehold::fleet {

namespace {

using internal::look_reply;
using internal::look_request;

using snapshot_reader_impl = snapshot_reader_actor::extend_with<actor_with<
  // To itself: `flush` begins a read, `look_reply` brings the store's answer,
  // and `wake` checks the timeout.
  caf::result<void>(internal::flush), caf::result<void>(look_reply),
  caf::result<void>(internal::wake)>>;

moment time_in(caf::actor_system& sys) {
  return std::chrono::floor<moment>(sys.clock().now().time_since_epoch());
}

look_reply completed_snapshot(snapshot x, caf::expected<backend::listing> got,
                              moment now) {
  x.ended = now;
  x.records = got ? std::move(*got)
                  : internal::failed_with<backend::listing>(
                    ec::unavailable, render(got.error()));
  x.all = to_view_by_group(x.records);
  if (x.has_members)
    x.stale = leftovers(x.records);
  return {std::make_shared<snapshot>(std::move(x))};
}

class fleet_reader : public snapshot_reader_impl::base {
public:
  fleet_reader(caf::actor_config& cfg, backend_actor store, duration limit)
    : snapshot_reader_impl::base(cfg), store_(std::move(store)), limit_(limit) {
    // nop
  }

  const char* name() const override {
    return "leasehold.snapshot_reader";
  }

protected:
  behavior_type make_behavior() override {
    return {
      [this](const look_request& terms) -> caf::result<look_reply> {
        if (auto& last = terms.needs_members ? last_whole_ : last_;
            meets(last.get(), terms))
          return look_reply{last};
        auto promise = make_response_promise<look_reply>();
        // This actor starts the read by sending itself a `flush`, so that the
        // requests which are already in its mailbox share the same snapshot.
        if (!open_ && for_next_.empty())
          post(this, internal::flush{}).send(snapshot_reader_impl{this});
        (meets(open_.get(), terms) ? for_open_ : for_next_)
          .push_back({promise, terms.needs_members});
        return promise;
      },
      [this](const internal::flush&) { begin(); },
      [this](const look_reply& x) { conclude(x.got); },
      [this](const internal::wake&) { give_up_if_overdue(); },
    };
  }

  void on_exit() override {
    for_open_.clear();
    for_next_.clear();
    store_ = nullptr;
  }

private:
  struct reader {
    caf::typed_response_promise<look_reply> promise;
    bool needs_members;
  };

  static bool meets(const snapshot* x, const look_request& terms) {
    return x != nullptr && (x->has_members || !terms.needs_members)
           && x->serial > terms.after_serial && x->began >= terms.not_before;
  }

  void begin() {
    for_open_ = std::exchange(for_next_, {});
    open_ = std::make_unique<snapshot>();
    open_->serial = ++serial_;
    open_->began = time_in(system());
    open_->has_members = std::ranges::any_of(for_open_, &reader::needs_members);
    auto query = view_query();
    if (!open_->has_members)
      query.prefix = internal::wish_prefix;
    // A fallback: the store normally reports its own timeout first.
    alarm_.set(0, clock().now() + limit_ + std::chrono::seconds{1});
    alarm_.arm(this, snapshot_reader_impl{this});
    // The users of a snapshot estimate the store's clock from the time at which
    // the answer arrived. So a callback records that time at once, without
    // waiting until this actor is scheduled.
    internal::ask_then<backend::listing>(
      store_,
      list_request{std::move(query), internal::limit_for(this, store_, limit_)},
      [self = snapshot_reader_impl{this}, x = *open_](auto got) {
        post_anon(self, completed_snapshot(x, std::move(got),
                                           time_in(self->home_system())));
      });
  }

  void give_up_if_overdue() {
    if (alarm_.pop_due(clock().now()))
      conclude(completed_snapshot(
                 *open_,
                 internal::failed_with<backend::listing>(
                   ec::unavailable, "the store did not answer within "
                                      + internal::format_duration(limit_)),
                 time_in(system()))
                 .got);
    alarm_.arm(this, snapshot_reader_impl{this});
  }

  void conclude(const std::shared_ptr<const snapshot>& x) {
    if (!open_ || open_->serial != x->serial)
      return;
    open_.reset();
    alarm_.clear();
    if (x->has_members)
      last_whole_ = x;
    // A store may refuse to list the member processes, and still list the
    // operators' requests. So after such a refusal, the callers that do not
    // need the members wait for another read, which leaves the members out.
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

  backend_actor store_;
  duration limit_;
  internal::alarms<int> alarm_;
  std::uint64_t serial_ = 0;
  /// The snapshot that is being read, the last one, and the last one that
  /// includes the members.
  std::unique_ptr<snapshot> open_;
  std::shared_ptr<const snapshot> last_;
  std::shared_ptr<const snapshot> last_whole_;
  std::vector<reader> for_open_;
  std::vector<reader> for_next_;
};

void end_snapshot_reader(const snapshot_reader* x) {
  caf::anon_send_exit(x->actor, caf::exit_reason::user_shutdown);
  delete x;
}

} // namespace

std::shared_ptr<const snapshot_reader>
snapshot_reader_for(caf::actor_system& sys, const backend_actor& store,
                    duration limit) {
  using key = std::tuple<const void*, const void*, duration>;
  internal::no_fork scope;
  static std::mutex mtx;
  // Never destroyed: other threads may still work while the process exits.
  static auto* const all
    = new std::map<key, std::weak_ptr<const snapshot_reader>>;
  std::lock_guard guard{mtx};
  std::erase_if(*all, [](auto& x) { return x.second.expired(); });
  auto& known = (*all)[{
    &sys, caf::actor_cast<caf::strong_actor_ptr>(store).get(), limit}];
  auto result = known.lock();
  if (!result) {
    result.reset(
      new snapshot_reader{sys.spawn<fleet_reader>(store, limit), time_in(sys)},
      end_snapshot_reader);
    known = result;
  }
  return result;
}

look_reply failed_snapshot(const caf::error& why, moment now) {
  snapshot x;
  x.began = now;
  return completed_snapshot(std::move(x), why, now);
}

} // namespace leasehold::fleet
