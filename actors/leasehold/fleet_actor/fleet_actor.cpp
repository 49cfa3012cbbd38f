// SPDX-License-Identifier: Apache-2.0
#include "leasehold/fleet_actor.hpp"

#include "leasehold/backend/actor_port.hpp"
#include "leasehold/fleet/control.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/fleet_actor/fleet_call.hpp"
#include "leasehold/lease/refusals.hpp"
#include "leasehold/lease_options.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <stop_token>
#include <utility>

namespace leasehold {

namespace fleet {

using namespace std::chrono_literals;

using fleet_impl = fleet_actor::extend_with<
  trigger_actor,
  actor_with<caf::result<void>(internal::wake), caf::result<void>(freed)>>;

/// See fleet_actor.
class fleet_server : public fleet_impl::base {
public:
  fleet_server(caf::actor_config& cfg, backend_actor store, duration timeout)
    : fleet_impl::base(cfg), timeout_(timeout),
      io_(std::in_place, this, std::move(store), timeout) {
    // nop
  }

  const char* name() const override {
    return "leasehold.fleet";
  }

protected:
  behavior_type make_behavior() override {
    return {
      [this](const get_view&) { return read<view>(view_query(), to_view); },
      [this](const find_holder& x) -> caf::result<holder_info> {
        if (auto err = internal::check_work_id(x.work_id))
          return err;
        return read<holder_info>(
          holder_query(x.work_id),
          [id = x.work_id](auto& got) { return to_holder(id, got); });
      },
      [this](const watch_holder& x) -> caf::result<void> {
        if (auto err = internal::check_work_id(x.work_id))
          return err;
        add(x);
        return caf::unit;
      },
      [this](pause_request& x) -> caf::result<pause_report> {
        return post(this, std::move(x)).delegate(spawn_call());
      },
      [this](resume_request& x) -> caf::result<resume_report> {
        return post(this, std::move(x)).delegate(spawn_call());
      },
      [this](handover_request& x) -> caf::result<handover_report> {
        return post(this, std::move(x)).delegate(spawn_call());
      },
      [this](trigger_request& x) -> caf::result<trigger_report> {
        return post(this, std::move(x)).delegate(spawn_call());
      },
      [this](reset_request& x) -> caf::result<reset_report> {
        return post(this, std::move(x)).delegate(spawn_call());
      },
      [this](const internal::wake&) {
        io_->on_wake();
        while (auto id = alarms_.pop_due(clock().now()))
          refresh(*id);
        alarms_.arm(this, fleet_impl{this});
      },
      [this](const freed& x) {
        for (auto& id : x.work_ids)
          refresh(id);
      },
    };
  }

  void on_exit() override {
    stop_.request_stop();
    for (auto& x : std::exchange(calls_, {}))
      x.second();
    io_.reset();
  }

private:
  /// The subscribers of one work ID.
  struct watch {
    std::vector<caf::actor_addr> receivers;
    duration poll = internal::max_duration;
    std::optional<holder_info> last_sent;
    moment changed_at{0};
    moment valid_until = not_planned;
    bool reading = false;
  };

  fleet_call_actor spawn_call() {
    return spawn_fleet_call(system(), io_->store(), timeout_,
                            stop_.get_token());
  }

  template <class T, class F>
  caf::result<T> read(backend::list_query query, F convert) {
    auto promise = make_response_promise<T>();
    calls_[++last_call_] = [promise]() mutable {
      promise.deliver(fail(ec::cancelled, "the fleet actor ended"));
    };
    io_->list(std::move(query), [this, promise, convert, call = last_call_](
                                  backend::listing& got) mutable {
      calls_.erase(call);
      if (got.code == ec::none)
        promise.deliver(convert(got));
      else
        promise.deliver(internal::to_error(internal::to_failure(got)));
    });
    return promise;
  }

  void add(const watch_holder& request) {
    if (!request.whom)
      return;
    if (!std::exchange(subscribed_, true))
      post(this, watch_freed{freed_sink{fleet_impl{this}}}).send(io_->store());
    auto& x = watches_[request.work_id];
    x.receivers.push_back(request.whom.address());
    x.poll = std::min<duration>(x.poll, request.poll > 0s ? request.poll : 1s);
    if (x.last_sent) {
      if (x.last_sent->held())
        x.last_sent->left = std::max<duration>(x.valid_until - io_->now(), 0s);
      post_anon(request.whom, *x.last_sent);
    }
    refresh(request.work_id);
  }

  void refresh(const std::string& id) {
    auto pos = watches_.find(id);
    if (pos == watches_.end())
      return;
    auto& x = pos->second;
    auto now = io_->now();
    if (now >= x.valid_until)
      notify(x, {id}, now);
    std::erase_if(x.receivers, [](auto& addr) {
      return !caf::actor_cast<caf::actor>(addr);
    });
    if (x.receivers.empty() && !x.reading) {
      watches_.erase(pos);
      return;
    }
    plan(id, x);
    if (std::exchange(x.reading, true))
      return;
    io_->list(holder_query(id), [this, id, &x, now](backend::listing& got) {
      x.reading = false;
      if (got.code == ec::none)
        notify(x, to_holder(id, got), now);
      plan(id, x);
    });
  }

  /// Sets the time of the next poll. Polls come more often before an expiry, so
  /// that a renewal is seen in time. They also do after a release, since the
  /// store sends no notice when a successor acquires the lease.
  void plan(const std::string& id, const watch& x) {
    auto now = io_->now();
    auto pause = !x.last_sent          ? x.poll
                 : x.last_sent->held() ? (x.valid_until - now) / 2
                                       : now - x.changed_at;
    alarms_.set(id, clock().now()
                      + std::min(std::max<duration>(pause, 10ms), x.poll));
    alarms_.arm(this, fleet_impl{this});
  }

  void notify(watch& x, const holder_info& info, moment asked_at) {
    x.valid_until = info.held() ? asked_at + info.left : not_planned;
    if (x.last_sent && x.last_sent->number == info.number
        && x.last_sent->holder_id == info.holder_id)
      return;
    x.last_sent = info;
    x.changed_at = asked_at;
    for (auto& addr : x.receivers)
      if (auto whom = caf::actor_cast<caf::actor>(addr))
        post_anon(whom, info);
  }

  duration timeout_;
  std::optional<actor_port<fleet_impl>> io_;
  std::stop_source stop_;
  /// For each pending call, a function that cancels it.
  std::map<std::uint64_t, std::function<void()>> calls_;
  std::uint64_t last_call_ = 0;
  std::map<std::string, watch> watches_;
  internal::alarms<std::string> alarms_;
  bool subscribed_ = false;
};

} // namespace fleet

spawned<fleet_actor> spawn_fleet(caf::actor_system& sys, backend_actor store,
                                 std::optional<duration> store_timeout) {
  if (!store)
    return fail(ec::nil_backend, {}, ec::config_invalid);
  if (auto err = internal::check_store_timeout(store_timeout))
    return err;
  auto limit = internal::timeout_on(store, store_timeout);
  return fleet_actor{sys.spawn<fleet::fleet_server>(std::move(store), limit)};
}

} // namespace leasehold
