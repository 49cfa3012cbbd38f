// SPDX-License-Identifier: Apache-2.0
#include "leasehold/pool/keeper.hpp"

#include "leasehold/log/log.hpp"

#include <utility>

namespace leasehold::app {

namespace {

class pool_keeper : public caf::event_based_actor {
public:
  pool_keeper(caf::actor_config& cfg, pool_actor pool, keeper_options options)
    : caf::event_based_actor(cfg), pool_(std::move(pool)),
      own_(std::move(options)) {
    // nop
  }

  const char* name() const override {
    return "leasehold.pool_keeper";
  }

protected:
  caf::behavior make_behavior() override {
    run();
    return exit_aware(
      this,
      [this](caf::exit_msg&) {
        leaving_ = true;
        if (running_)
          post(this, stop_pool{}).send(pool_);
        else if (adding_ == 0)
          quit();
      },
      [this](const add_work& request) {
        ++adding_;
        // No limit, as for all requests here: a pool answers, and lives in this
        // process.
        post(this, request)
          .request(pool_, caf::infinite)
          .then([this](const added_work&) { go_on(); },
                [this](const caf::error& err) {
                  complain(err);
                  go_on();
                });
      },
      [this](const remove_work& request) {
        post(this, request)
          .request(pool_, caf::infinite)
          .then([](const removed_work&) {},
                [this](const caf::error& err) { complain(err); });
      },
      [this](const stop_pool& request) {
        stopped_ = true;
        if (running_)
          post(this, request).send(pool_);
      });
  }

  void on_exit() override {
    caf::anon_send_exit(pool_, caf::exit_reason::user_shutdown);
    caf::anon_send_exit(own_.lease, caf::exit_reason::user_shutdown);
    pool_ = nullptr;
    own_.lease = nullptr;
  }

private:
  void run() {
    running_ = true;
    if (std::exchange(has_failed_, false))
      own_.count->clear_failure();
    // Each run has its count; add_work brings one, too.
    post(this, run_pool{})
      .request(pool_, caf::infinite)
      .then(
        [this](const pool_result& result) {
          own_.log->write(
            log_level::info, "pool_ended",
            {{"pool", own_.name},
             {"retired", std::to_string(result.retired + own_.done)},
             {"dead", std::to_string(result.dead)}});
          end(true);
        },
        [this](const caf::error& err) {
          own_.log->write(log_level::error, "pool_failed",
                          {{"pool", own_.name}, {"reason", render(err)}});
          end(false);
        });
  }

  // Work was added: to a run, which has a count already, or for another one.
  void go_on() {
    --adding_;
    if (running_ || stopped_ || leaving_)
      own_.count->end(true);
    else
      run();
    if (leaving_ && !running_ && adding_ == 0)
      quit();
  }

  void end(bool success) {
    running_ = false;
    has_failed_ = !success;
    own_.count->end(success);
    if (leaving_ && adding_ == 0)
      quit();
  }

  void complain(const caf::error& err) {
    own_.log->write(log_level::error, "reload_failed",
                    {{"pool", own_.name}, {"reason", render(err)}});
  }

  pool_actor pool_;
  keeper_options own_;
  bool running_ = false;
  bool has_failed_ = false;
  bool stopped_ = false;
  bool leaving_ = false;
  /// Requests to add work that the pool has not answered.
  int adding_ = 0;
};

class election_keeper : public caf::event_based_actor {
public:
  election_keeper(caf::actor_config& cfg, leader_actor leader,
                  election_pauses pauses, keeper_options options)
    : caf::event_based_actor(cfg), leader_(std::move(leader)), pauses_(pauses),
      own_(std::move(options)) {
    // nop
  }

  const char* name() const override {
    return "leasehold.election_keeper";
  }

protected:
  caf::behavior make_behavior() override {
    elect_once();
    return exit_aware(
      this,
      [this](caf::exit_msg&) {
        leaving_ = true;
        stop(stop_mode::stop);
        if (ended_)
          quit();
      },
      [this](const stop_pool& request) { stop(request.how); },
      [this](const add_work&) {
        if (is_dead_ && !stopping_) {
          ended_ = is_dead_ = false;
          own_.count->clear_failure();
          elect_once();
        } else {
          own_.count->end(true);
        }
      },
      [this](const internal::wake&) {
        if (pausing_) {
          pausing_ = false;
          elect_once();
        }
      });
  }

  void on_exit() override {
    caf::anon_send_exit(leader_, caf::exit_reason::user_shutdown);
    caf::anon_send_exit(own_.lease, caf::exit_reason::user_shutdown);
    leader_ = nullptr;
    own_.lease = nullptr;
  }

private:
  void elect_once() {
    elect call;
    call.name = own_.name;
    call.wait = true;
    call.poll = pauses_.idle;
    post(this, std::move(call))
      .request(leader_, caf::infinite)
      .then(
        [this](const run_result& got) {
          if (stopping_ || got.exit == exit_mode::retired)
            end(true);
          else
            pause(pauses_.rerun);
        },
        [this](const caf::error& err) { on_failure(err); });
  }

  void on_failure(const caf::error& err) {
    auto code = code_of(err);
    if (code == ec::work_permanent) {
      own_.log->write(log_level::error, "dead",
                      {{"election", own_.name}, {"reason", render(err)}});
      is_dead_ = true;
      end(false);
    } else if (stopping_) {
      end(true);
    } else if (code == ec::paused || code == ec::handover) {
      own_.log->write(log_level::info, "interrupted",
                      {{"election", own_.name},
                       {"reason", code == ec::paused ? "pause" : "handover"},
                       {"detail", detail_of(err)}});
      elect_once();
    } else if (code == ec::fenced) {
      // Somebody else leads already; nothing of ours has failed.
      elect_once();
    } else {
      own_.log->write(log_level::warning, "backoff",
                      {{"election", own_.name},
                       {"reason", render(err)},
                       {"again_in", approximate(pauses_.backoff)}});
      pause(pauses_.backoff);
    }
  }

  void pause(duration time) {
    pausing_ = true;
    post(this, internal::wake{}).delay(time).send(caf::actor{this});
  }

  void stop(stop_mode how) {
    stopping_ = true;
    if (std::exchange(pausing_, false))
      end(true);
    else if (!ended_)
      post(this, resign{0, how}).send(leader_);
  }

  void end(bool success) {
    ended_ = true;
    own_.log->write(log_level::info, "election_ended",
                    {{"election", own_.name}});
    own_.count->end(success);
    if (leaving_)
      quit();
  }

  leader_actor leader_;
  election_pauses pauses_;
  keeper_options own_;
  bool pausing_ = false;
  bool stopping_ = false;
  bool leaving_ = false;
  bool ended_ = false;
  /// Its work has failed for good.
  bool is_dead_ = false;
};

} // namespace

caf::actor spawn_pool_keeper(caf::actor_system& sys, pool_actor pool,
                             keeper_options options) {
  return caf::actor{
    sys.spawn<pool_keeper>(std::move(pool), std::move(options))};
}

caf::actor spawn_election_keeper(caf::actor_system& sys, leader_actor leader,
                                 election_pauses pauses,
                                 keeper_options options) {
  return caf::actor{
    sys.spawn<election_keeper>(std::move(leader), pauses, std::move(options))};
}

} // namespace leasehold::app
