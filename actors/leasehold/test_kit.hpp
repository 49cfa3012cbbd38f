// SPDX-License-Identifier: Apache-2.0
//
// Tests of workers and entities in virtual time, with any test framework. Link
// leasehold::testing.
//
//   test_kit kit;
//   auto& job = kit.start("eu", worker_from(import_lines));
//   kit.run_until([&] { return kit.state("eu") == "40"; });
//   kit.lose("eu");
//   assert(job.has_ended && job.error == ec::fenced);
#pragma once

#include "leasehold/backend/calls.hpp"
#include "leasehold/backend/memory.hpp"
#include "leasehold/caf_extensions/virtual_time.hpp"
#include "leasehold/leasehold.hpp"

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace leasehold {

/// A run that a test_kit has started.
struct test_run {
  /// Null if the work has not begun.
  caf::actor worker;

  /// Whether the run is over, with its final checkpoint and release.
  bool has_ended = false;

  /// Why the run has failed: the error with which run_work was answered.
  caf::error error;

  /// finished or retired, if it succeeded.
  exit_mode exit = exit_mode::none;

  runner_actor runner;
};

/// An actor system `sys` and a store in memory, in which nothing happens unless
/// the test calls `run`, `advance`, `run_until` or a member below. The store's
/// clock, the holders' lease deadlines and CAF's timers follow one virtual
/// time.
///
/// All actors run on the test's thread, so spawn none that needs its own:
/// detached or blocking. They end with the kit, so declare what they refer to
/// before it.
template <class... Blocks>
class test_kit
  : public detail::virtual_time<caf::id_block::leasehold, Blocks...> {
public:
  test_kit() {
    this->on_standstill_ = [] {
      throw std::runtime_error{
        "virtual time stands still, because an actor sends messages without "
        "end; give it a delay, or stop at a condition with run_until"};
    };
  }

  test_kit(const test_kit&) = delete;
  test_kit& operator=(const test_kit&) = delete;

  ~test_kit() {
    for (auto& [holder, x] : std::exchange(leases_, {}))
      caf::anon_send_exit(x, caf::exit_reason::user_shutdown);
    for (auto& x : tracked_)
      caf::anon_send_exit(x, caf::exit_reason::kill);
    try {
      this->advance(std::chrono::minutes{1});
      runs_.clear();
      caf::anon_send_exit(std::exchange(store_, nullptr),
                          caf::exit_reason::kill);
      this->run();
      this->drop_timers();
      this->run();
    } catch (const std::runtime_error&) {
      // An actor of the test sends messages without end, so give up on a clean
      // shutdown.
    }
    this->sys.await_actors_before_shutdown(false);
  }

  // -- holders and runs -------------------------------------------------------

  /// The LEASE of a holder, for pools, leaders and entities. The first call for
  /// a holder spawns it, with these options.
  /// @throws std::runtime_error if they are invalid.
  lease_actor lease(const std::string& holder = "a",
                    lease_options options = {}) {
    if (!leases_.contains(holder)) {
      options.holder_id = holder;
      options.clock = &window_;
      if (!options.random)
        options.random = random_;
      leases_.emplace(holder, *spawn_lease(this->sys, store_, options));
    }
    return leases_.at(holder);
  }

  /// Runs `work` once, and returns as soon as its worker is spawned. If the
  /// lease is not free or the store is away, the run ends with that error. The
  /// worker gets any stored state, as with `afresh = false`.
  const test_run& start(const std::string& work_id, worker_factory work,
                        const std::string& holder = "a") {
    auto& x = runs_.emplace_back();
    runner_options options;
    options.lease = lease(holder);
    options.afresh = false;
    options.random = random_;
    options.obeys_wishes = false;
    options.work = [this, &x, work](caf::actor_system& home, assignment job) {
      return x.worker = track(work(home, std::move(job)));
    };
    x.runner = track(*spawn_runner(this->sys, std::move(options)));
    auto on_end = [&x](const caf::expected<run_result>& got) {
      x.has_ended = true;
      if (got)
        x.exit = got->exit;
      else
        x.error = got.error();
    };
    request<run_result>(on_end, x.runner, run_work{work_id});
    this->run_until([&] { return x.worker || x.has_ended; });
    return x;
  }

  /// Lets time pass until a run has ended. Returns false after `limit`.
  bool await(const test_run& x, duration limit = std::chrono::hours{1}) {
    return this->run_until([&] { return x.has_ended; }, limit);
  }

  /// Asks a run to stop, as a shutdown does, and awaits its end.
  bool stop(const test_run& x) {
    post_anon(x.runner, stop_runs{});
    return await(x);
  }

  /// Makes a request, and lets up to an hour pass until it is answered.
  template <class Reply, class Handle, class... Ts>
  caf::expected<Reply> ask(const Handle& whom, Ts... xs) {
    auto got = std::make_shared<std::optional<caf::expected<Reply>>>();
    request<Reply>([got](auto x) { got->emplace(std::move(x)); }, whom, xs...);
    if (!this->run_until([&] { return got->has_value(); }))
      return caf::make_error(caf::sec::request_timeout);
    return std::move(**got);
  }

  /// Makes the kit end `whom`, an actor that the test has spawned, when the kit
  /// is destroyed.
  template <class Handle>
  Handle track(Handle whom) {
    tracked_.push_back(whom.address());
    return whom;
  }

  // -- faults -----------------------------------------------------------------

  /// Revokes a lease, and lets its holder hear of that before its worker
  /// handles another message. Then the lease is free, and reads as expired.
  /// @throws std::invalid_argument if nobody holds it.
  void lose(const std::string& work_id) {
    auto row = record(work_id);
    if (!row || row->exit != exit_mode::none || row->expires_us < store_time())
      throw std::invalid_argument{
        "cannot lose " + internal::printable(work_id)
        + ": nobody holds it; an entity is leasehold.entity/TYPE:ID"};
    auto tok
      = internal::token_access::make(work_id, row->holder_id, row->number, 0);
    execute(backend::operation::fence(tok));
    if (auto pos = leases_.find(row->holder_id); pos != leases_.end())
      internal::note_fenced(pos->second, tok);
    this->run();
  }

  /// From now on, each call to the store fails with `unavailable`.
  void take_store_away() {
    is_away_ = true;
  }

  void bring_store_back() {
    is_away_ = false;
  }

  // -- direct access to the records, which works after take_store_away too ----

  /// The last checkpoint of a unit.
  std::optional<std::string> state(const std::string& work_id) {
    return record(work_id).value_or(backend::row{}).state;
  }

  /// Stores a state as if an earlier holder had written it and ended with
  /// `exit`.
  /// @throws std::invalid_argument if somebody holds the lease.
  void set_state(const std::string& work_id, std::string bytes,
                 exit_mode exit = exit_mode::expired) {
    using op = backend::operation;
    constexpr std::chrono::seconds ttl{1};
    auto number = execute(op::acquire(work_id, "earlier", ttl)).number;
    auto tok = internal::token_access::make(work_id, "earlier", number, 0);
    execute(op::checkpoint(tok, ttl, std::move(bytes)));
    execute(exit == exit_mode::expired ? op::fence(tok)
                                       : op::release(tok, exit));
  }

  /// The holder, token, exit and state of a unit.
  std::optional<backend::row> record(const std::string& work_id) {
    auto rows = data_.list({.work_id = work_id, .with_state = true}).rows;
    return rows.empty() ? std::nullopt : std::optional{std::move(rows[0])};
  }

  /// The BACKEND of the kit's store, for spawning a FLEET or a VACUUM.
  const backend_actor& store() const noexcept {
    return store_;
  }

private:
  struct virtual_window : window_clock {
    explicit virtual_window(test_kit* owner) : kit(owner) {
      // nop
    }

    window_time now() const noexcept override {
      return kit->elapsed();
    }

    test_kit* kit;
  };

  struct unsteady_store : backend::store {
    explicit unsteady_store(test_kit* owner) : kit(owner) {
      // nop
    }

    template <class Result>
    static Result refusal() {
      return internal::failed_with<Result>(ec::unavailable,
                                           "the test has taken the store away");
    }

    std::vector<backend::outcome>
    execute(std::span<const backend::operation> ops) override {
      return kit->is_away_
               ? std::vector(ops.size(), refusal<backend::outcome>())
               : kit->data_.execute(ops);
    }

    backend::listing list(const backend::list_query& x) override {
      return kit->is_away_ ? refusal<backend::listing>() : kit->data_.list(x);
    }

    backend::sweep_result sweep(const backend::sweep_query& x) override {
      return kit->is_away_ ? refusal<backend::sweep_result>()
                           : kit->data_.sweep(x);
    }

    bool may_wait() const noexcept override {
      return false;
    }

    test_kit* kit;
  };

  backend::outcome execute(const backend::operation& op) {
    auto got = data_.execute({&op, 1}).front();
    if (!got.ok())
      throw std::invalid_argument{render(internal::to_error(got))};
    return got;
  }

  template <class Reply, class F, class Handle, class... Ts>
  void request(F then, const Handle& whom, Ts... xs) {
    using answer = caf::expected<Reply>;
    track(this->sys.spawn([=](caf::event_based_actor* self) {
      // The end of this actor would give a lock back.
      if constexpr (std::is_same_v<Reply, lock_grant>)
        self->become([own = caf::actor{self}](const lock_grant&) {});
      auto send = [&](auto on_reply) {
        post(self, xs...)
          .request(whom, caf::infinite)
          .then(on_reply, [then](caf::error& why) { then(answer{why}); });
      };
      if constexpr (std::is_void_v<Reply>)
        send([then] { then(answer{}); });
      else
        send([then](const Reply& x) { then(answer{x}); });
    }));
  }

  /// The store's clock begins at 2030-01-01 00:00 UTC.
  std::int64_t store_time() {
    return 1'893'456'000'000'000 + this->elapsed() / duration{1};
  }

  backend::memory_store data_{[this] { return store_time(); }};
  bool is_away_ = false;
  virtual_window window_{this};
  random_source_ptr random_ = seeded_random(1);
  backend_actor store_
    = spawn_backend(this->sys, std::make_unique<unsteady_store>(this));
  std::map<std::string, lease_actor> leases_;
  std::deque<test_run> runs_;
  std::vector<caf::actor_addr> tracked_;
};

} // namespace leasehold
