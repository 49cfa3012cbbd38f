// SPDX-License-Identifier: Apache-2.0
#include "leasehold/daemon/part.hpp"

#include "leasehold/log/repeat_filter.hpp"
#include "leasehold/pool/fixed_pool.hpp"
#include "leasehold/run/command_actors.hpp"

#include <utility>

namespace leasehold::app {

namespace {

// The least time that a leader waits after its term before it is a candidate
// again, so that another candidate can take over.
constexpr duration term_gap = std::chrono::seconds{1};

template <class Handle>
void end_lease_with(const Handle& user, const lease_actor& lease) {
  user->attach_functor(
    [lease] { caf::anon_send_exit(lease, caf::exit_reason::user_shutdown); });
}

/// Returns a function for any thread, which has the main thread pass its
/// argument to `handler` if `whom` still exists.
template <class Part, class News>
auto in_main_thread(const pool_context& context,
                    const std::shared_ptr<Part>& whom,
                    void (Part::*handler)(const News&)) {
  return [&context, weak = std::weak_ptr{whom}, handler](const News& x) {
    context.post([&context, weak, handler, x] {
      if (auto own = weak.lock())
        std::invoke(handler, *own, x);
      context.has_updates();
    });
  };
}

class pool_part : public part {
public:
  pool_part(logger& log, std::string name) : log_(log), name_(std::move(name)) {
    // nop
  }

  ~pool_part() override {
    caf::anon_send_exit(actor, caf::exit_reason::user_shutdown);
  }

  void reload(replace_work_ids list) override {
    if (is_over)
      return log_.write(log_level::error, "reload_failed",
                        {{"pool", name_}, {"reason", "the pool actor ended"}});
    ++lists_;
    has_work = true;
    post_anon(work_list_of(actor), std::move(list));
  }

  void remove(std::vector<std::string> work_ids) override {
    internal::remove_units(actor, std::move(work_ids));
  }

  void stop(stop_mode how) override {
    post_anon(actor, stop_pool{how});
  }

  void on_report(const internal::pool_report& x) {
    auto is_working = x.stage == internal::pool_stage::working;
    if (was_working_ && !is_working)
      log_end(x.result);
    if (was_working_ || is_working)
      has_failed = !x.result;
    was_working_ = is_working;
    is_over = x.stage == internal::pool_stage::over;
    has_work = is_working || (!is_over && x.lists != lists_);
  }

  pool_actor actor;

private:
  void log_end(const caf::expected<pool_result>& result) {
    if (!result)
      return log_.write(log_level::error, "pool_failed",
                        {{"pool", name_}, {"reason", render(result.error())}});
    // The nameless pool that only publishes problems is an internal detail.
    log_.write(name_.empty() ? log_level::debug : log_level::info, "pool_ended",
               {{"pool", name_},
                {"retired", std::to_string(result->retired)},
                {"dead", std::to_string(result->dead)}});
  }

  logger& log_;
  std::string name_;
  std::uint64_t lists_ = 0;
  bool was_working_ = true;
};

run_policy election_policy(duration rerun, duration backoff, logger& log,
                           std::shared_ptr<repeat_filter> failures) {
  run_policy policy;
  policy.waits_for_release = true;
  policy.repeat = [=, &log](const std::string& name, const run_report& got,
                            bool is_stopped) -> std::optional<duration> {
    if (is_stopped || got.code == ec::work_permanent
        || (got.code == ec::none && got.recorded == exit_mode::retired))
      return std::nullopt;
    if (got.code == ec::none)
      return term_gap + rerun;
    // A leader whose token the store has rejected is a candidate again without
    // a pause: another process leads already, and nothing has failed here.
    if (got.code == ec::fenced)
      return duration::zero();
    if (got.code == ec::paused || got.code == ec::handover) {
      log.write(log_level::info, "interrupted",
                {{"election", name},
                 {"reason", got.code == ec::paused ? "pause" : "handover"},
                 {"detail", got.detail}});
      return term_gap;
    }
    log.write(failures->on_failure(name, got.detail), "backoff",
              {{"election", name},
               {"reason", render(got.code, got.also, got.detail)},
               {"again_in", internal::approximate(term_gap + backoff)}});
    return term_gap + backoff;
  };
  return policy;
}

class election_part : public part {
public:
  election_part(logger& log, elect request)
    : log_(log), request_(std::move(request)) {
    // nop
  }

  ~election_part() override {
    caf::anon_send_exit(leader, caf::exit_reason::user_shutdown);
    caf::anon_send_exit(actor, caf::exit_reason::user_shutdown);
  }

  void begin() {
    has_work = true;
    is_over = has_failed = false;
    post_anon(actor, request_);
  }

  void reload(replace_work_ids) override {
    if (has_failed)
      begin();
  }

  void stop(stop_mode how) override {
    post_anon(actor, how);
  }

  void on_end(const caf::error& why) {
    has_work = false;
    is_over = true;
    has_failed = code_of(why) == ec::work_permanent;
    if (has_failed)
      log_.write(log_level::error, "dead",
                 {{"election", request_.name}, {"reason", render(why)}});
    log_.write(log_level::info, "election_ended",
               {{"election", request_.name}});
  }

  leader_actor leader;
  caf::actor actor;

private:
  logger& log_;
  elect request_;
};

} // namespace

part_ptr start_pool(caf::actor_system& sys, const pool_context& context,
                    pool_options options,
                    std::optional<duration> stated_grace) {
  auto name = options.fleet.name;
  auto lease = options.lease;
  auto own = std::make_shared<pool_part>(context.log, name);
  options.outlives_units = true;
  own->actor = checked(internal::spawn_watched_pool(
                         sys, std::move(options),
                         in_main_thread(context, own, &pool_part::on_report),
                         {.is_from_file = true, .stated_grace = stated_grace}),
                       name);
  end_lease_with(own->actor, lease);
  post_anon(own->actor, run_pool{});
  return own;
}

part_ptr start_election(caf::actor_system& sys, const pool_context& context,
                        const config::pool& settings, leader_options options,
                        std::shared_ptr<repeat_filter> failures) {
  options.policy = election_policy(settings.rerun, settings.backoff,
                                   context.log, std::move(failures));
  auto own = std::make_shared<election_part>(
    context.log, elect{settings.name, true, settings.idle});
  own->leader = checked(spawn_leader(sys, options), settings.name);
  end_lease_with(own->leader, options.lease);
  own->actor = spawn_caller<elect, resign>(
    sys, own->leader, in_main_thread(context, own, &election_part::on_end));
  own->begin();
  return own;
}

} // namespace leasehold::app
