// SPDX-License-Identifier: Apache-2.0
#include "simulation/fleet_users.hpp"

#include "leasehold/worker.hpp"

namespace leasehold::proof {

namespace {

class steady_worker : public caf::event_based_actor {
public:
  steady_worker(caf::actor_config& cfg, assignment job, site& at, ledger& book)
    : caf::event_based_actor(cfg), job_(std::move(job)), at_(at), book_(book),
      run_(book.runs.at(job_.tok.number())) {
    end_with(this, job_.hold);
  }

protected:
  caf::behavior make_behavior() override {
    at_.note(mark_kind::begin, job_.tok);
    at_.note_window(job_.tok, *job_.window);
    run_.began = at_.outside.now();
    run_.due_us = job_.info.due_us;
    run_.began_us = at_.outside.store_time();
    if (book_.run_time > duration::zero())
      post(this, 1)
        .delay(duration{at_.luck.between(1, book_.run_time.count())})
        .send(caf::actor{this});
    return exit_aware(
      this,
      [this](caf::exit_msg&) {
        finish(this, job_, succeeded(std::to_string(job_.tok.number())));
      },
      [this](int) {
        run_.complete = !at_.luck.chance(book_.failure_rate);
        finish(this, job_, run_.complete ? succeeded() : failed("not today"));
      });
  }

  void on_exit() override {
    at_.note(mark_kind::end, job_.tok);
    run_.ended = at_.outside.now();
    job_ = assignment{};
  }

private:
  assignment job_;
  site& at_;
  ledger& book_;
  ledger::run& run_;
};

class cron : public caf::event_based_actor {
public:
  cron(caf::actor_config& cfg, site& at, ledger& book, runner_actor runner,
       ticks delay)
    : caf::event_based_actor(cfg), at_(at), book_(book),
      runner_(std::move(runner)), delay_(delay) {
    // nop
  }

protected:
  caf::behavior make_behavior() override {
    wait_for_night();
    return {[this](int) {
      set_busy(true);
      post(this, run_work{.work_id = "nightly",
                          .wait = true,
                          .at_most_every = std::chrono::hours{20}})
        .request(runner_, caf::infinite)
        .then([this](const run_result&) { on_end(ec::none); },
              [this](const caf::error& err) { on_end(code_of(err)); });
    }};
  }

  void on_exit() override {
    set_busy(false);
    runner_ = nullptr;
  }

private:
  void set_busy(bool busy) {
    if (std::exchange(busy_, busy) != busy)
      book_.busy_crons += busy ? 1 : -1;
  }

  void wake_in(ticks time) {
    post(this, 1).delay(std::chrono::nanoseconds{time}).send(caf::actor{this});
  }

  void wait_for_night() {
    set_busy(false);
    wake_in(night - at_.outside.now() % night + delay_);
  }

  void on_end(ec code) {
    if (code == ec::none || code == ec::not_due)
      ++book_.content_crons[at_.outside.now() / night];
    if (is_outage(code))
      wake_in(second);
    else
      wait_for_night();
  }

  site& at_;
  ledger& book_;
  runner_actor runner_;
  ticks delay_;
  bool busy_ = false;
};

} // namespace

worker_factory steady_work(site& at, ledger& book) {
  return [&at, &book](caf::actor_system& sys, assignment job) {
    auto worker
      = internal::spawn_worker<steady_worker>(sys, std::move(job), at, book);
    at.own(worker.address());
    return worker;
  };
}

caf::actor spawn_cron(caf::actor_system& sys, site& at, ledger& book,
                      runner_actor runner, ticks delay) {
  return caf::actor{sys.spawn<cron>(at, book, std::move(runner), delay)};
}

} // namespace leasehold::proof
