// SPDX-License-Identifier: Apache-2.0
#include "leasehold/daemon/keeper.hpp"

#include "leasehold/log/repeat_filter.hpp"

#include <utility>

namespace leasehold::app {

namespace {

// The least time that a leader waits after its term before it is a candidate
// again, so that another candidate can take over.
constexpr duration term_gap = std::chrono::seconds{1};

/// Keeps a pool actor, or the leader actor of an election, running until it
/// ends or is stopped.
class keeper : public caf::event_based_actor {
public:
  keeper(caf::actor_config& cfg, caf::actor kept, keeper_options options)
    : caf::event_based_actor(cfg), own_(std::move(options)),
      kept_(std::move(kept)) {
    // nop
  }

  const char* name() const override {
    return "leasehold.keeper";
  }

protected:
  /// Sends the request that runs the pool or election. Its reply comes when
  /// that has ended, and the reply's handler calls `end`.
  virtual void send_run() = 0;

  virtual void send_stop(stop_mode how) = 0;

  /// Passes on a new list of units, and calls `restart` once it is in force.
  virtual void take_list(replace_work_ids request) = 0;

  caf::behavior make_behavior() override {
    run();
    return exit_aware(
      this,
      [this](caf::exit_msg&) {
        leaving_ = true;
        stop(stop_mode::stop);
        quit_if_idle();
      },
      [this](replace_work_ids& request) {
        ++adding_;
        if (stopped_)
          restart(false);
        else
          take_list(std::move(request));
      },
      [this](const remove_work& request) {
        // No timeout, as for all requests here: the receiver is in this process
        // and always answers.
        post(this, request)
          .request(kept_, caf::infinite)
          .then([](const removed_work&) {},
                [this](const caf::error& err) { log_reload_error(err); });
      },
      [this](const stop_pool& request) { stop(request.how); });
  }

  void on_exit() override {
    caf::anon_send_exit(kept_, caf::exit_reason::user_shutdown);
    caf::anon_send_exit(own_.lease, caf::exit_reason::user_shutdown);
    kept_ = nullptr;
    own_.lease = nullptr;
  }

  /// Finishes the handling of a new list of units. It starts the pool or
  /// election again if that has ended, was not stopped, and `has_work`. The
  /// sender of the list has called `activity::begin`; the matching
  /// `activity::end` comes at the end of the new run, or here if there is none.
  void restart(bool has_work) {
    --adding_;
    if (running_ || stopped_ || !has_work)
      own_.count->end(true);
    else
      run();
    quit_if_idle();
  }

  void end(bool success) {
    running_ = false;
    has_failed_ = !success;
    own_.count->end(success);
    if (own_.on_run)
      own_.on_run(false);
    quit_if_idle();
  }

  void log_reload_error(const caf::error& err) {
    own_.log->write(log_level::error, "reload_failed",
                    {{"pool", own_.name}, {"reason", render(err)}});
  }

  keeper_options own_;
  caf::actor kept_;
  bool has_failed_ = false;

private:
  void run() {
    running_ = true;
    if (own_.on_run)
      own_.on_run(true);
    if (std::exchange(has_failed_, false))
      own_.count->clear_failure();
    send_run();
  }

  void stop(stop_mode how) {
    stopped_ = true;
    // The stop is sent even if the run has ended, because a new list may have
    // started it again.
    send_stop(how);
  }

  void quit_if_idle() {
    if (leaving_ && !running_ && adding_ == 0)
      quit();
  }

  bool running_ = false;
  bool stopped_ = false;
  bool leaving_ = false;
  /// How many `replace_work_ids` requests are still being applied.
  int adding_ = 0;
};

class pool_keeper : public keeper {
public:
  using keeper::keeper;

private:
  void send_run() override {
    post(this, run_pool{})
      .request(kept_, caf::infinite)
      .then(
        [this](const pool_result& result) {
          // The nameless pool that only publishes problems
          // (problem_publisher.hpp) is an internal detail, so its end is logged
          // at debug level.
          own_.log->write(own_.name.empty() ? log_level::debug
                                            : log_level::info,
                          "pool_ended",
                          {{"pool", own_.name},
                           {"retired", std::to_string(result.retired)},
                           {"dead", std::to_string(result.dead)}});
          end(true);
        },
        [this](const caf::error& err) {
          own_.log->write(log_level::error, "pool_failed",
                          {{"pool", own_.name}, {"reason", render(err)}});
          end(false);
        });
  }

  void send_stop(stop_mode how) override {
    post(this, stop_pool{how}).send(kept_);
  }

  void take_list(replace_work_ids request) override {
    post(this, std::move(request))
      .request(kept_, caf::infinite)
      .then([this](const replaced_work_ids& x) { restart(x.added > 0); },
            [this](const caf::error& err) {
              log_reload_error(err);
              restart(false);
            });
  }
};

class election_keeper : public keeper {
public:
  election_keeper(caf::actor_config& cfg, caf::actor leader, duration poll,
                  keeper_options options)
    : keeper(cfg, std::move(leader), std::move(options)), poll_(poll) {
    // nop
  }

private:
  void send_run() override {
    auto on_end = [this](const caf::error& err) {
      auto is_dead = code_of(err) == ec::work_permanent;
      if (is_dead)
        own_.log->write(log_level::error, "dead",
                        {{"election", own_.name}, {"reason", render(err)}});
      own_.log->write(log_level::info, "election_ended",
                      {{"election", own_.name}});
      end(!is_dead);
    };
    post(this, elect{own_.name, true, poll_})
      .request(kept_, caf::infinite)
      .then([on_end](const run_result&) { on_end({}); }, on_end);
  }

  void send_stop(stop_mode how) override {
    post(this, resign{0, how}).send(kept_);
  }

  void take_list(replace_work_ids) override {
    restart(has_failed_);
  }

  duration poll_;
};

} // namespace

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
               {"again_in", approximate(term_gap + backoff)}});
    return term_gap + backoff;
  };
  return policy;
}

caf::actor spawn_pool_keeper(caf::actor_system& sys, const pool_actor& pool,
                             keeper_options options) {
  return caf::actor{sys.spawn<pool_keeper>(caf::actor_cast<caf::actor>(pool),
                                           std::move(options))};
}

caf::actor spawn_election_keeper(caf::actor_system& sys,
                                 const leader_actor& leader, duration poll,
                                 keeper_options options) {
  return caf::actor{sys.spawn<election_keeper>(
    caf::actor_cast<caf::actor>(leader), poll, std::move(options))};
}

} // namespace leasehold::app
