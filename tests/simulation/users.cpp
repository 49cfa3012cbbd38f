// SPDX-License-Identifier: Apache-2.0
#include "simulation/users.hpp"

#include "leasehold/worker.hpp"
#include "leasehold/worker/family.hpp"

#include <memory>

namespace leasehold::proof {

namespace {

/// Ends when it is told to and nothing is left to do.
class user : public caf::event_based_actor {
public:
  user(caf::actor_config& cfg, site& at)
    : caf::event_based_actor(cfg), at_(at) {
    // nop
  }

protected:
  caf::behavior make_behavior() override {
    go_on(at_.pause(0, 0.5));
    return {[this](int) { act(); },
            [this](const std::string&) {
              stopping_ = true;
              stop();
            }};
  }

  void on_exit() override {
    --at_.users;
  }

  void go_on(duration pause) {
    post(this, 1).delay(pause + duration{1}).send(caf::actor{this});
  }

  virtual void act() = 0;

  virtual void stop() = 0;

  site& at_;
  bool stopping_ = false;
};

// -- work ---------------------------------------------------------------------

class simulated_worker : public caf::event_based_actor {
public:
  simulated_worker(caf::actor_config& cfg, assignment job, site& at)
    : caf::event_based_actor(cfg), job_(std::move(job)), at_(at),
      steps_(at.luck.below(at.luck.chance(0.1) ? 100 : 12)) {
    end_with(this, job_.hold);
    at_.stop_tokens[{job_.tok.work_id(), job_.tok.number()}]
      = job_.control->stop_token();
  }

protected:
  caf::behavior make_behavior() override {
    at_.note(mark_kind::begin, job_.tok);
    at_.note_window(job_.tok, *job_.window);
    go_on();
    return exit_aware(
      this, [this](caf::exit_msg& msg) { asked_to_stop(msg); },
      [this](int) { step(); }, [this](double) { do_chore(); });
  }

  void on_exit() override {
    at_.note(mark_kind::end, job_.tok);
    at_.stop_tokens.erase({job_.tok.work_id(), job_.tok.number()});
    job_ = assignment{};
  }

private:
  void go_on() {
    post(this, 1).delay(at_.pause(0.05, 0.8)).send(caf::actor{this});
  }

  std::string next_state() {
    return std::to_string(job_.tok.number()) + "." + std::to_string(++count_);
  }

  void store() {
    checkpoint(this, job_, next_state())
      .then([this](
              const confirmation&) { at_.note_window(job_.tok, *job_.window); },
            [](const caf::error&) {
              // A loss ends us by the HOLD; all else may be tried again.
            });
  }

  /// Fills the mailbox, and may then wait for a checkpoint with it.
  void pile_up() {
    for (auto n = at_.luck.below(60); n > 0; --n)
      post(this, 1.0).send(caf::actor{this});
    auto go_on = [this](auto&) { at_.note(mark_kind::wrote, job_.tok); };
    if (at_.luck.chance(0.5))
      checkpoint(this, job_, next_state())
        .await([go_on](const confirmation& x) { go_on(x); },
               [go_on](const caf::error& x) { go_on(x); });
  }

  void do_chore() {
    at_.note(mark_kind::wrote, job_.tok);
    if (at_.luck.chance(0.3))
      at_.take_time(at_.pause(0, at_.luck.chance(0.01) ? 3 : 0.03));
  }

  void step() {
    if (at_.take_time) {
      at_.note(mark_kind::wrote, job_.tok);
      if (at_.luck.chance(0.1))
        pile_up();
    }
    at_.note_window(job_.tok, *job_.window);
    if (steps_ == 0) {
      end();
      return;
    }
    --steps_;
    if (at_.luck.chance(0.6))
      store();
    if (at_.luck.chance(0.1))
      store();
    go_on();
  }

  void end() {
    std::optional<std::string> state;
    if (at_.luck.chance(0.4))
      state = next_state();
    switch (at_.luck.below(100)) {
      case 0:
        // A retired election would be over for all candidates.
        return finish(this, job_,
                      job_.tok.work_id() == "leader" ? completed(state)
                                                     : retired(state));
      case 1:
        return finish(this, job_, failed_for_good("no use", state));
      case 2:
        // The lease then lapses.
        job_.control->family().may_have_remains = true;
        [[fallthrough]];
      case 3:
        return finish(this, job_, {ec::work_threw, "thrown", {}});
      case 4:
      case 5:
        return quit(ec::work_failed);
      default:
        if (at_.luck.chance(0.2))
          return finish(this, job_, failed("not today", state));
        return finish(this, job_, succeeded(state));
    }
  }

  void asked_to_stop(caf::exit_msg& msg) {
    switch (at_.luck.below(4)) {
      case 0: // Takes its time.
        return;
      case 1:
        checkpoint(this, job_, next_state())
          .then([this](const confirmation&) { quit(); },
                [this](const caf::error&) { quit(); });
        return;
      default:
        quit(std::move(msg.reason));
    }
  }

  assignment job_;
  site& at_;
  std::uint64_t steps_;
  int count_ = 0;
};

// -- pools and elections ------------------------------------------------------

class pool_user : public user {
public:
  pool_user(caf::actor_config& cfg, site& at, pool_actor pool,
            std::vector<std::string> units, ticks calm)
    : user(cfg, at), pool_(std::move(pool)), units_(std::move(units)),
      calm_(calm) {
    // nop
  }

protected:
  void act() override {
    if (stopping_)
      return;
    if (!std::exchange(began_, true))
      run();
    else if (runs_)
      change();
    if (!at_.away.empty())
      go_on(at_.pause(0, 1));
    else if (at_.outside.now() < calm_)
      go_on(at_.pause(1, 20));
  }

  void run() {
    runs_ = true;
    auto ended = [this] {
      runs_ = false;
      if (stopping_)
        quit();
    };
    post(this, run_pool{})
      .request(pool_, caf::infinite)
      .then([ended](const pool_result&) { ended(); },
            [ended](const caf::error&) { ended(); });
  }

  /// Takes a unit out of the pool, or puts it back.
  void change() {
    auto unit = std::exchange(at_.away, {});
    if (unit.empty() && at_.outside.now() < calm_) {
      unit = units_[at_.luck.below(units_.size())];
      if (at_.done.count(unit) != 0)
        return;
      at_.away = unit;
      auto how = at_.luck.chance(0.3) ? stop_mode::drain : stop_mode::stop;
      std::erase(listed_, unit);
      send_list(how);
    } else if (!unit.empty() && at_.done.count(unit) == 0) {
      listed_.push_back(unit);
      send_list(stop_mode::stop);
    }
  }

  void send_list(stop_mode how) {
    post(this, replace_work_ids{listed_, how})
      .request(work_list_of(pool_), caf::infinite)
      .then([](const replaced_work_ids&) {}, [](const caf::error&) {});
  }

  void stop() override {
    if (!runs_)
      quit();
    else
      post(this,
           stop_pool{at_.luck.chance(0.2) ? stop_mode::now : stop_mode::stop})
        .send(pool_);
  }

  void on_exit() override {
    pool_ = nullptr;
    user::on_exit();
  }

private:
  pool_actor pool_;
  std::vector<std::string> units_;
  std::vector<std::string> listed_ = units_;
  ticks calm_;
  bool began_ = false;
  bool runs_ = false;
};

class candidate : public user {
public:
  candidate(caf::actor_config& cfg, site& at, leader_actor leader,
            std::string name)
    : user(cfg, at), leader_(std::move(leader)), name_(std::move(name)) {
    // nop
  }

protected:
  void act() override {
    if (stopping_)
      return;
    runs_ = true;
    elect call;
    call.name = name_;
    call.ticket = ticket_ = at_.luck.next() | 1;
    call.wait = at_.luck.chance(0.5);
    call.poll = at_.pause(0.3, 1);
    if (at_.luck.chance(0.3))
      call.timeout = at_.pause(0.1, 3);
    auto ended = [this] {
      runs_ = false;
      if (stopping_)
        quit();
      else
        go_on(at_.pause(0, 0.3));
    };
    post(this, std::move(call))
      .request(leader_, caf::infinite)
      .then([ended](const run_result&) { ended(); },
            [ended](const caf::error&) { ended(); });
  }

  void stop() override {
    if (runs_)
      post(this, resign{ticket_, stop_mode::stop}).send(leader_);
    else
      quit();
  }

  void on_exit() override {
    leader_ = nullptr;
    user::on_exit();
  }

private:
  leader_actor leader_;
  std::string name_;
  std::uint64_t ticket_ = 0;
  bool runs_ = false;
};

// -- locks --------------------------------------------------------------------

class lock_user : public user {
public:
  lock_user(caf::actor_config& cfg, site& at, lock_actor lock)
    : user(cfg, at), lock_(std::move(lock)), watches_(this) {
    // nop
  }

protected:
  void act() override {
    if (busy_ || stopping_)
      return;
    if (!view_) {
      take();
    } else if (at_.luck.chance(0.6)) {
      if (view_->locked())
        at_.note(mark_kind::held, tok_);
      go_on(at_.pause(0.1, 1));
    } else {
      give_back();
    }
  }

  void stop() override {
    let_go();
    auto ended = [this] { quit(); };
    post(this, close_lock{true, false})
      .request(lock_, caf::infinite)
      .then([ended](const unlocked&) { ended(); },
            [ended](const caf::error&) { ended(); });
  }

  void on_exit() override {
    let_go();
    lock_ = nullptr;
    user::on_exit();
  }

private:
  void take() {
    busy_ = true;
    lock_request call;
    if (at_.luck.chance(0.7))
      call.wait = at_.pause(0, 3);
    post(this, call)
      .request(lock_, caf::infinite)
      .then([this](const lock_grant& won) { look(won); },
            [this](const caf::error&) {
              busy_ = false;
              go_on(at_.pause(0.1, 1));
            });
  }

  /// The token is for the history only.
  void look(const lock_grant& won) {
    view_ = won.view;
    watches_.add(this, won.hold, [this, mine = view_](const caf::error&) {
      if (view_ == mine)
        let_go();
    });
    post(this, get_token{})
      .request(won.hold, caf::infinite)
      .then(
        [this](const token& tok) {
          busy_ = false;
          if (view_) {
            tok_ = tok;
            at_.note(mark_kind::begin, tok_);
          }
          go_on(at_.pause(0.1, 1));
        },
        [this](const caf::error&) {
          busy_ = false;
          let_go();
          go_on(at_.pause(0.1, 1));
        });
  }

  void give_back() {
    busy_ = true;
    let_go();
    auto ended = [this] {
      busy_ = false;
      go_on(at_.pause(0.1, 1));
    };
    post(this, unlock_request{})
      .request(lock_, caf::infinite)
      .then([ended](const unlocked&) { ended(); },
            [ended](const caf::error&) { ended(); });
  }

  void let_go() {
    view_ = nullptr;
    if (!tok_.empty())
      at_.note(mark_kind::end, std::exchange(tok_, token{}));
  }

  lock_actor lock_;
  internal::watches watches_;
  lock_view_ptr view_;
  token tok_;
  bool busy_ = false;
};

// -- leases by hand -----------------------------------------------------------

class lease_user : public user {
public:
  lease_user(caf::actor_config& cfg, site& at, lease_actor lease,
             std::string work_id)
    : user(cfg, at), lease_(std::move(lease)), work_id_(std::move(work_id)),
      watches_(this) {
    // nop
  }

protected:
  void act() override {
    if (busy_ || stopping_)
      return;
    if (!held_)
      acquire();
    else
      use();
  }

  void stop() override {
    if (held_)
      give_up();
    else if (acquiring_)
      post(this, cancel_acquire{ticket_, at_.luck.chance(0.5)}).send(lease_);
    else if (!busy_)
      quit();
  }

  void on_exit() override {
    let_go();
    lease_ = nullptr;
    user::on_exit();
  }

private:
  void acquire() {
    busy_ = true;
    acquiring_ = true;
    acquire_request call;
    call.work_id = work_id_;
    call.ticket = ticket_ = at_.luck.next() | 1;
    call.managed = at_.luck.chance(0.8);
    call.wait = at_.luck.chance(0.5);
    call.poll = at_.pause(0.3, 1);
    if (at_.luck.chance(0.5))
      call.timeout = at_.pause(0.01, 3);
    if (at_.luck.chance(0.2))
      post(this, cancel_acquire{ticket_, at_.luck.chance(0.5)})
        .delay(at_.pause(0, 0.5) + duration{1})
        .send(lease_);
    post(this, std::move(call))
      .request(lease_, caf::infinite)
      .then(
        [this](grant& won) {
          acquiring_ = false;
          held_ = std::make_unique<grant>(std::move(won));
          watches_.add(this, held_->hold,
                       [this, number = held_->tok.number()](const caf::error&) {
                         if (held_ && held_->tok.number() == number)
                           let_go();
                       });
          at_.note(mark_kind::begin, held_->tok);
          at_.note_window(held_->tok, *held_->window);
          if (stopping_)
            give_up();
          else
            done();
        },
        [this](const caf::error&) {
          acquiring_ = false;
          done();
        });
  }

  void use() {
    auto& tok = held_->tok;
    at_.note_window(tok, *held_->window);
    auto what = at_.luck.below(10);
    if (what < 3)
      return go_on(at_.pause(0.05, 0.6));
    busy_ = true;
    if (what < 6)
      ask<confirmation>(checkpoint_request{
        tok, std::to_string(tok.number()) + "." + std::to_string(++count_)});
    else if (what < 7)
      ask<confirmation>(renew_request{tok});
    else if (what < 8)
      ask<prior>(read_request{tok});
    else
      give_up();
  }

  void give_up() {
    busy_ = true;
    auto tok = held_->tok;
    let_go();
    auto how = at_.luck.below(10);
    if (how == 0) {
      post(this, stop_request{tok}).send(lease_); // It lapses.
      done();
    } else if (how == 1) {
      ask<confirmation>(forget_request{tok});
    } else {
      ask<confirmation>(release_request{tok, at_.some_exit()});
    }
  }

  template <class Answer, class Request>
  void ask(Request what) {
    post(this, std::move(what))
      .request(lease_, caf::infinite)
      .then([this](const Answer&) { done(); },
            [this](const caf::error&) { done(); });
  }

  void done() {
    busy_ = false;
    if (!stopping_)
      go_on(at_.pause(0.05, 0.6));
    else if (held_)
      give_up();
    else
      quit();
  }

  void let_go() {
    if (held_)
      at_.note(mark_kind::end, std::exchange(held_, nullptr)->tok);
  }

  lease_actor lease_;
  std::string work_id_;
  internal::watches watches_;
  std::unique_ptr<grant> held_;
  std::uint64_t ticket_ = 0;
  int count_ = 0;
  bool busy_ = false;
  bool acquiring_ = false;
};

} // namespace

worker_factory simulated_work(site& at) {
  return [&at](caf::actor_system& sys, assignment job) {
    auto worker
      = internal::spawn_worker<simulated_worker>(sys, std::move(job), at);
    at.own(worker.address());
    return worker;
  };
}

caf::actor spawn_pool_user(caf::actor_system& sys, site& at, pool_actor pool,
                           std::vector<std::string> units, ticks calm) {
  return caf::actor{
    sys.spawn<pool_user>(at, std::move(pool), std::move(units), calm)};
}

caf::actor spawn_candidate(caf::actor_system& sys, site& at,
                           leader_actor leader, std::string name) {
  return caf::actor{
    sys.spawn<candidate>(at, std::move(leader), std::move(name))};
}

caf::actor spawn_lock_user(caf::actor_system& sys, site& at, lock_actor lock) {
  return caf::actor{sys.spawn<lock_user>(at, std::move(lock))};
}

caf::actor spawn_lease_user(caf::actor_system& sys, site& at, lease_actor lease,
                            std::string work_id) {
  return caf::actor{
    sys.spawn<lease_user>(at, std::move(lease), std::move(work_id))};
}

} // namespace leasehold::proof
