// SPDX-License-Identifier: Apache-2.0
#include "leasehold/lease_service.hpp"

#include "leasehold/log_events.hpp"
#include "leasehold/member/timetable.hpp"
#include "leasehold/pool/fixed_pool.hpp"
#include "leasehold/pool/stop_signals.hpp"
#include "leasehold/schedule/pool_order.hpp"
#include "leasehold/service/list_follower.hpp"
#include "leasehold/support/log_line.hpp"
#include "leasehold/waiting/waiters.hpp"
#include "leasehold/worker/stuck_work.hpp"

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <mutex>
#include <stop_token>
#include <thread>
#include <utility>

namespace leasehold {

namespace {

constexpr duration service_pause = std::chrono::seconds{1};

/// The `policy.repeat` of an election that has none.
decltype(run_policy::repeat) compete_again(duration backoff) {
  return [backoff, failures = 0](auto&, const run_report& got,
                                 bool) mutable -> std::optional<duration> {
    if (got.code == ec::work_permanent || got.recorded == exit_mode::retired)
      return std::nullopt;
    auto has_failed = got.code == ec::work_failed || got.code == ec::work_threw
                      || got.code == ec::deadline_exceeded;
    failures = has_failed && !got.tok.empty() ? std::min(failures + 1, 2) : 0;
    // After two failures in a row, let each standby poll first.
    return std::max(
      backoff, service_pause
                 + (failures == 2 ? internal::default_poll : duration::zero()));
  };
}

using follower_ptr = std::shared_ptr<internal::list_follower>;

/// Prepares a pool for units that come from `list`.
follower_ptr follow_with(pool_options& options, lease_service::unit_source list,
                         duration every) {
  auto result = std::make_shared<internal::list_follower>(
    internal::list_follower::settings{
      options.fleet.name, std::move(list),
      every > duration::zero() ? std::min(every, internal::max_duration)
                               : service_pause});
  options.work_ids.clear();
  options.outlives_units = true;
  // The pool must not keep the user's function alive beyond the service.
  options.fleet.current_problems
    = [weak = std::weak_ptr{result}, given = options.fleet.current_problems] {
        auto all = given ? given() : std::vector<fleet::member_problem>{};
        if (auto own = weak.lock())
          all.append_range(own->problems());
        return all;
      };
  options.fleet.read_list
    = [weak = std::weak_ptr{result}](std::int64_t due_us) {
        if (auto own = weak.lock())
          own->read_for(due_us);
      };
  return result;
}

} // namespace

class lease_service::impl : public std::enable_shared_from_this<impl> {
public:
  impl(caf::actor_system& sys, lease_service_options options, preparer prepare)
    : sys_(sys), options_(std::move(options)), prepare_(prepare) {
    if (!options_.observer)
      options_.observer = log_events();
  }

  lease_actor lease() {
    std::call_once(opens_, [this] {
      if (auto got = open(); is_good(got))
        lease_ = *got;
    });
    return lease_;
  }

  pool_actor add_pool(pool_options options, unit_source list, duration every) {
    if (!complete(options, options.work))
      return {};
    if (!options.fleet.observer)
      options.fleet.observer = options_.observer;
    if (auto why = add_to_order(options)) {
      give_up(why);
      return {};
    }
    options.work = internal::stopped_by(stop_.get_token(), options.work,
                                        options.timing.finish);
    if (!options.timing.finish)
      limit_finish(options);
    auto follower
      = list ? follow_with(options, std::move(list), every) : nullptr;
    auto member_lease = options.fleet.enabled ? options.lease : lease_actor{};
    auto own = std::make_shared<part>();
    auto pool = internal::spawn_watched_pool(
      sys_, std::move(options), [this, own](const internal::pool_report& x) {
        auto is_over = x.stage == internal::pool_stage::over;
        if (is_over && !x.result)
          internal::log_line(render(x.result.error()));
        note(*own, is_over, x.has_failed(), x.has_failed_here);
      });
    if (!is_good(pool))
      return {};
    own->hurry = [to = *pool] { post_anon(to, stop_pool{stop_mode::now}); };
    own->begin = [=, this, to = *pool] {
      if (follower)
        threads_.emplace_back(
          [=, this] { follow(to, follower, member_lease); });
      else
        post_anon(to, run_pool{});
    };
    enlist(own, caf::actor_cast<caf::actor>(*pool));
    return *pool;
  }

  void add_election(std::string name, leader_options options) {
    if (auto why = internal::check_each_work_id({name}))
      return give_up(why);
    if (!complete(options, options.work))
      return;
    options.work = internal::stopped_by(stop_.get_token(), options.work);
    auto own = std::make_shared<part>();
    auto& repeat = options.policy.repeat;
    repeat
      = [this, own, given = repeat ? repeat : compete_again(options.backoff)](
          auto& work_id, const run_report& got, bool is_stopped) {
          auto pause = given(work_id, got, is_stopped);
          if (auto is_dead = got.code == ec::work_permanent; !pause)
            note(*own, true, is_dead, is_dead);
          return pause;
        };
    auto leader = spawn_leader(sys_, std::move(options));
    if (!is_good(leader))
      return;
    own->hurry = [to = *leader] { post_anon(to, resign{0, stop_mode::now}); };
    own->begin = [to = *leader, name = std::move(name)] {
      post_anon(to, elect{.name = name, .wait = true});
    };
    enlist(own, caf::actor_cast<caf::actor>(*leader));
  }

  region_actor add_entities(entity_options options) {
    if (!complete(options, options.make))
      return {};
    auto own = std::make_shared<part>();
    own->is_region = true;
    // A REGION that only sends does not keep the service running.
    own->is_over = !options.make;
    auto region = spawn_entities(sys_, std::move(options));
    if (!is_good(region))
      return {};
    own->hurry
      = [to = *region] { post_anon(to, stop_entities{stop_mode::now}); };
    own->begin = [] {};
    // CAF may call this after `stop` has returned.
    (*region)->attach_functor(
      [self = shared_from_this(), own](const caf::error& why) {
        if (why && why != caf::exit_reason::user_shutdown)
          self->give_up(why);
        self->note(*own, true, false, false);
      });
    enlist(own, caf::actor_cast<caf::actor>(*region));
    return *region;
  }

  int run() {
    internal::stop_signals signals{internal::stop_in_steps(
      sys_, [this](stop_mode how) { request_stop(how); })};
    start();
    {
      std::unique_lock guard{mtx_};
      changed_.wait(guard, stop_.get_token(),
                    [this] { return are_all_over(); });
    }
    return stop(stop_mode::stop);
  }

  void start() {
    std::lock_guard guard{mtx_};
    if (!is_started_ && !stop_.stop_requested())
      threads_.emplace_back([this] { begin_with_store(); });
    is_started_ = true;
  }

  bool is_running() {
    std::lock_guard guard{mtx_};
    return !stop_.stop_requested() && !are_all_over();
  }

  int stop(stop_mode how) {
    request_stop(how);
    // The end waits for the thread of each list.
    if (!internal::list_follower::is_own_thread())
      std::call_once(ends_, [this] { end(); });
    return has_failed_ || is_hurried_ || *is_stuck_ ? 1 : 0;
  }

private:
  /// A pool, an election or a type of entities.
  struct part {
    caf::actor actor;
    /// Makes the part begin, and makes it stop without a grace period.
    std::function<void()> begin;
    std::function<void()> hurry;
    bool is_region = false;
    bool is_over = false;
    /// See pool_report.
    bool has_failed = false;
    bool has_failed_here = false;
  };

  // -- setting up -------------------------------------------------------------

  spawned<lease_actor> open() {
    auto terms = options_.lease;
    if (!terms.observer)
      terms.observer = options_.observer;
    auto plan = internal::default_plan(sys_, terms, options_.url);
    if (!plan)
      return plan.error();
    if (!plan->schema)
      plan->schema = options_.schema;
    auto store = prepare_(*plan);
    if (is_outage(store.why.code)) {
      // Sessions connect at their first use, so only the table has to wait.
      store = prepare_({plan->url, plan->options, backend::schema_policy::off});
      std::lock_guard guard{mtx_};
      unprepared_ = *plan;
    }
    return internal::spawn_prepared(sys_, store, plan->options);
  }

  /// Gives a part the service's LEASE and observer, where it has none, and
  /// watches its `work`. Returns false if the store could not be opened, or the
  /// service has stopped.
  template <class Options>
  bool complete(Options& x, worker_factory& work) {
    work = internal::flag_if_stuck(is_stuck_, std::move(work));
    if (!x.lease && !stop_.stop_requested())
      x.lease = lease();
    if (!x.observer)
      x.observer = options_.observer;
    return !stop_.stop_requested();
  }

  /// The runs that a stop lets go on by default get it directly in the end, as
  /// their slots may have no turn.
  void limit_finish(pool_options& options) {
    const auto& x = options.fleet;
    if (!x.schedule && x.after.empty() && !x.current_timetable)
      return;
    options.work = internal::stopped_by(late_stop_.get_token(), options.work,
                                        duration::zero());
    std::lock_guard guard{mtx_};
    longest_finish_ = std::max<std::optional<duration>>(
      longest_finish_, std::min(options.timing.grace, internal::max_duration));
  }

  /// Refuses a pool with which some pool of the service would wait for ever.
  caf::error add_to_order(const pool_options& options) {
    const auto& x = options.fleet;
    auto times = x.current_timetable
                   ? x.current_timetable()
                   : timetable_of(x, options.timing.rerun, {});
    std::lock_guard guard{mtx_};
    // Any work may retire, but a pool with these options is meant to go on.
    order_.push_back(
      {x.name, times.after, times.schedule.has_value(),
       !times.only_triggered && times.rerun <= duration::zero()});
    for (const auto& each : order_)
      if (auto why = internal::order_problem(
            order_, each,
            "give it a schedule, or remove its rerun and only_triggered");
          !why.empty())
        return fail(ec::pool_config_invalid, why, ec::config_invalid);
    return {};
  }

  template <class Handle>
  bool is_good(const spawned<Handle>& got) {
    if (!got)
      give_up(got.error());
    return static_cast<bool>(got);
  }

  void enlist(const std::shared_ptr<part>& x, caf::actor actor) {
    std::lock_guard guard{mtx_};
    if (stop_.stop_requested()) {
      x->begin = x->hurry = nullptr;
      return caf::anon_send_exit(actor, caf::exit_reason::user_shutdown);
    }
    x->actor = std::move(actor);
    parts_.push_back(x);
    has_ended_itself_ = has_ended_itself_ && x->is_over;
    if (has_begun_)
      x->begin();
  }

  // -- on the service's own threads -------------------------------------------

  /// Returns false if a stop has ended the pause.
  bool rest(duration time) {
    std::unique_lock guard{mtx_};
    changed_.wait_for(guard, stop_.get_token(), time, [] { return false; });
    return !stop_.stop_requested();
  }

  void begin_with_store() {
    std::unique_lock guard{mtx_};
    auto plan = unprepared_;
    guard.unlock();
    for (std::string problem; plan;) {
      auto why = prepare_(*plan).why;
      if (why.ok()) {
        if (!problem.empty())
          internal::log_line("the store answers, and the service begins");
        break;
      }
      if (!is_outage(why.code))
        return give_up(internal::to_error(internal::to_failure(why)));
      if (auto text = "the service waits for its store: " + why.detail;
          std::exchange(problem, text) != text)
        internal::log_line(text);
      if (!rest(service_pause))
        return;
    }
    guard.lock();
    has_begun_ = true;
    if (!stop_.stop_requested())
      for (auto& x : parts_)
        x->begin();
  }

  /// Sends the pool each new list. The pool runs only once it has its first
  /// list, which decides who its peers are. Until then, another pool has to
  /// publish the problems of the list, under `own_lease` unless that is null.
  void follow(const pool_actor& pool, const follower_ptr& list,
              const lease_actor& own_lease) {
    auto is_first = true;
    pool_actor stand_in;
    list->follow(
      stop_.get_token(),
      [&](std::vector<std::string> work_ids, std::int64_t due_us) {
        std::lock_guard guard{mtx_};
        if (stop_.stop_requested())
          return;
        post_anon(
          work_list_of(pool),
          replace_work_ids{.work_ids = std::move(work_ids), .due_us = due_us});
        if (std::exchange(is_first, false))
          post_anon(pool, run_pool{});
        if (auto done = std::exchange(stand_in, nullptr))
          caf::anon_send_exit(done, caf::exit_reason::user_shutdown);
      },
      [&] {
        if (own_lease && !stand_in)
          stand_in = add_stand_in(list, own_lease);
      });
  }

  /// Adds a pool without a name or units, which publishes problems of `list`.
  pool_actor add_stand_in(const follower_ptr& list, lease_actor own_lease) {
    pool_options options;
    options.lease = std::move(own_lease);
    options.outlives_units = true;
    options.fleet.current_problems = [list] { return list->problems(); };
    auto pool = internal::spawn_fixed_pool(sys_, std::move(options));
    auto own = std::make_shared<part>();
    own->is_over = true;
    own->begin = [pool] { post_anon(pool, run_pool{}); };
    own->hurry = [pool] { post_anon(pool, stop_pool{stop_mode::now}); };
    enlist(own, caf::actor_cast<caf::actor>(pool));
    return pool;
  }

  // -- stopping ---------------------------------------------------------------

  /// @pre The mutex is locked.
  bool are_all_over() const {
    return std::ranges::all_of(parts_, [](auto& x) { return x->is_over; });
  }

  void note(part& x, bool is_over, bool has_failed, bool has_failed_here) {
    std::lock_guard guard{mtx_};
    x.is_over = is_over;
    x.has_failed = has_failed;
    x.has_failed_here = has_failed_here;
    if (are_all_over() && !stop_.stop_requested())
      has_ended_itself_ = true;
    changed_.notify_all();
  }

  void give_up(const caf::error& why) {
    internal::log_line(render(why));
    has_failed_ = true;
    request_stop(stop_mode::stop);
  }

  /// Returns at once. From now on no part is added, and none begins.
  void request_stop(stop_mode how) {
    stop_.request_stop();
    std::lock_guard guard{mtx_};
    if (how == stop_mode::now && !parts_.empty())
      is_hurried_ = true;
    changed_.notify_all();
    if (auto limit = longest_finish_;
        limit && !parts_.empty() && !finish_timer_.joinable())
      finish_timer_
        = std::jthread{[this, time = *limit](const std::stop_token& end) {
            std::unique_lock waits{mtx_};
            changed_.wait_for(waits, end, time,
                              [this] { return is_hurried_.load(); });
            waits.unlock();
            late_stop_.request_stop();
          }};
    for (auto& x : parts_) {
      if (!x->is_region)
        caf::anon_send_exit(x->actor, caf::exit_reason::user_shutdown);
      if (how == stop_mode::now)
        x->hurry();
    }
  }

  /// Waits for the end of the parts, and ends the others in their turn. No
  /// other thread changes `parts_` or `threads_` after `request_stop`.
  void end() {
    caf::scoped_actor self{sys_};
    for (auto are_regions : {false, true}) {
      std::vector<caf::actor> ending;
      for (auto& x : parts_)
        if (x->is_region == are_regions)
          ending.push_back(x->actor);
      for (auto& x : ending)
        self->send_exit(x, caf::exit_reason::user_shutdown);
      for (auto& x : ending)
        self->wait_for(x);
    }
    // Nobody may open the store any more.
    std::call_once(opens_, [] {});
    if (lease_)
      self->send_exit(lease_, internal::lease_exit(is_hurried_, is_stuck_));
    threads_.clear();
    std::lock_guard guard{mtx_};
    finish_timer_.request_stop();
    for (auto& x : std::exchange(parts_, {})) {
      has_failed_ = has_failed_ || x->has_failed_here
                    || (x->has_failed && has_ended_itself_);
      // The actor refers to its part, so the part must not refer to it.
      *x = {};
    }
  }

  caf::actor_system& sys_;
  lease_service_options options_;
  preparer prepare_;
  std::once_flag opens_;
  std::once_flag ends_;
  lease_actor lease_;
  std::stop_source stop_;
  std::stop_source late_stop_;
  std::atomic<bool> has_failed_{false};
  std::atomic<bool> is_hurried_{false};
  internal::stuck_flag is_stuck_ = std::make_shared<std::atomic<bool>>(false);
  /// Guards the remaining members, and the flags of each part.
  std::mutex mtx_;
  std::condition_variable_any changed_;
  std::vector<std::shared_ptr<part>> parts_;
  std::vector<std::jthread> threads_;
  std::vector<internal::ordered_pool> order_;
  /// Set if the store was down when it was opened.
  std::optional<internal::lease_plan> unprepared_;
  bool is_started_ = false;
  /// The store has answered since the start.
  bool has_begun_ = false;
  /// All parts had ended before anybody asked for a stop.
  bool has_ended_itself_ = false;
  /// See `limit_finish`.
  std::optional<duration> longest_finish_;
  std::jthread finish_timer_;
};

lease_service::lease_service(caf::actor_system& sys,
                             lease_service_options options, preparer prepare)
  : impl_(std::make_shared<impl>(sys, std::move(options), prepare)) {
  // nop
}

lease_service::~lease_service() {
  stop();
}

lease_actor lease_service::lease() {
  return impl_->lease();
}

pool_actor lease_service::add_pool(pool_options options, unit_source list,
                                   duration every) {
  return impl_->add_pool(std::move(options), std::move(list), every);
}

void lease_service::add_election(std::string name, leader_options options) {
  impl_->add_election(std::move(name), std::move(options));
}

region_actor lease_service::add_entities(entity_options options) {
  return impl_->add_entities(std::move(options));
}

int lease_service::run() {
  return impl_->run();
}

void lease_service::start() {
  impl_->start();
}

bool lease_service::is_running() const {
  return impl_->is_running();
}

int lease_service::stop(stop_mode how) {
  return impl_->stop(how);
}

} // namespace leasehold
