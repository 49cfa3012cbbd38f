// SPDX-License-Identifier: Apache-2.0
//
// The ways in which CAF programs hold a lease. They stop as the guide says: an
// exit message to what they have spawned, a wait for its end, and an exit
// message to the LEASE.
#pragma once

#include "leasehold/leasehold.hpp"
#include "leasehold/network/peers.hpp"

#include "ordinary/script.hpp"

namespace leasehold::ordinary {

/// CAF's default scheduler polls, which dozens of idle processes cannot afford.
struct quiet_config : lease_config<> {
  quiet_config() {
    load_middleman(*this);
    if (!internal::environment_value("QUIET").empty()) {
      if (auto why = apply(
            {"caf.scheduler.policy=sharing", "caf.scheduler.max-threads=2"}))
        throw std::runtime_error{render(why)};
    }
  }
};

/// An actor system with its LEASE.
struct host {
  explicit host(event_stream_ptr observer = nullptr)
    : lease(*open_lease(
      sys, {.holder_id = holder_name(),
            .observer = std::move(observer),
            .peers = *open_peers(sys, {.listen = "127.0.0.1:0"})})) {
    if (!internal::environment_value("BLOCKS").empty())
      blocker = std::jthread{
        [this](const std::stop_token& stop) { block_scheduler(stop); }};
  }

  /// Occupies both threads of the scheduler, from when the test opens the gate
  /// "blocked" until it opens "unblocked".
  void block_scheduler(const std::stop_token& stop) {
    while (!is_open("blocked") && !stop.stop_requested())
      std::this_thread::sleep_for(look_interval);
    for (int i = 0; i < 2 && !stop.stop_requested(); ++i)
      sys.spawn([] {
        while (!is_open("unblocked"))
          std::this_thread::sleep_for(look_interval);
      });
  }

  ~host() {
    caf::anon_send_exit(lease, caf::exit_reason::user_shutdown);
  }

  template <class Handle>
  void end(const Handle& actor) {
    caf::anon_send_exit(actor, caf::exit_reason::user_shutdown);
    caf::scoped_actor {
      sys
      } -> wait_for(actor);
  }

  /// Sends one request to `actor`, and stops the work at TERM.
  template <class Reply, class Handle, class Request>
  void call(const orders& todo, const std::string& unit, const Handle& actor,
            Request request) {
    caf::scoped_actor self{sys};
    auto answer = post(self, std::move(request)).request(actor, caf::infinite);
    std::jthread ender{[&] {
      todo.await_stop();
      end(actor);
    }};
    std::move(answer).receive(
      [](const Reply&) {},
      [&](const caf::error& why) {
        if (!todo.stop.stop_requested() || !matches(why, ec::cancelled))
          note_failure(unit, "run", code_of(why), render(why));
      });
  }

  quiet_config config;
  caf::actor_system sys{config};
  lease_actor lease;
  std::jthread blocker;
};

// -- workers ------------------------------------------------------------------

inline std::string unit_of(const token& tok) {
  return tok.work_id().substr(0, tok.work_id().find('#'));
}

inline work_result as_function(internal::work_context& job) {
  return script{unit_of(job.tok), job.found}.play(
    [&] { return job.control->stop_requested(); },
    [&](const std::string& state) {
      auto why = job.checkpoint(state);
      return why ? blocking::failure{code_of(why), {}, render(why)}
                 : blocking::failure{};
    });
}

inline work_result as_place(internal::work_context& job) {
  return play_in_file(
    unit_of(job.tok), [&] { return job.control->stop_requested(); },
    [&] { return job.control->window_left() > duration::zero(); });
}

/// Like the guide's worker, this one has no handler for a checkpoint that
/// fails.
inline caf::behavior as_actor(caf::event_based_actor* self,
                              const assignment& job) {
  auto work = std::make_shared<script>(unit_of(job.tok), job.found);
  post(self, 0).send(caf::actor{self});
  return exit_aware(
    self, [](caf::exit_msg&) { /* `next` sees the stop */ },
    [=](int) {
      auto action = work->next(job.control->stop_requested());
      if (action == script::action::end)
        finish(self, job, work->result());
      else if (action == script::action::wait)
        post(self, 0).delay(look_interval).send(caf::actor{self});
      else
        checkpoint(self, job, work->next_state()).then([=](confirmation) {
          work->on_stored(ec::none, {});
          post(self, 0).send(caf::actor{self});
        });
    });
}

/// Holds the units that test the moment `waiting`, so that their holders have
/// to wait.
inline work_result as_rival(internal::work_context& job) {
  await_gate(unit_of(job.tok), "waiting", job.control->stop_token());
  return internal::used_as_lock(succeeded(), job.found.exit);
}

// -- pools, runners and leaders -----------------------------------------------

inline pool_options pool_for(const host& here, const std::string& unit,
                             const worker_factory& work) {
  pool_options options;
  options.lease = here.lease;
  options.work_ids = {unit};
  options.work = work;
  options.timing.rerun = 1h;
  options.observer = std::make_shared<alerts>();
  options.fleet.name = unit;
  return options;
}

inline runner_actor runner_for(host& here, const worker_factory& work) {
  runner_options options;
  options.lease = here.lease;
  options.work = work;
  options.afresh = false;
  return *spawn_runner(here.sys, options);
}

inline void pools(const orders& todo, const worker_factory& work) {
  host here;
  todo.for_each_unit([&](const std::string& unit) {
    auto pool = *spawn_pool(here.sys, pool_for(here, unit, work));
    await_turn(unit);
    here.call<pool_result>(todo, unit, pool, run_pool{});
  });
}

inline void runners(const orders& todo, const worker_factory& work,
                    std::uint32_t places = 0) {
  host here;
  todo.for_each_unit([&](const std::string& unit) {
    await_turn(unit);
    here.call<run_result>(
      todo, unit, runner_for(here, work),
      run_work{.work_id = unit, .wait = true, .places = places});
  });
}

inline void leaders(const orders& todo, const worker_factory& work) {
  host here;
  leader_options options;
  options.lease = here.lease;
  options.work = work;
  todo.for_each_unit([&](const std::string& unit) {
    await_turn(unit);
    here.call<run_result>(todo, unit, *spawn_leader(here.sys, options),
                          elect{.name = unit, .wait = true});
  });
}

// -- entities and singletons --------------------------------------------------

/// No event of a test, such as an outage, lasts this long, so no request should
/// time out.
inline constexpr auto request_timeout = 2min;

/// Returns a worker that plays the script in four requests: two steps, the end
/// of the worker with its last state, and a question to its successor. Each
/// reply is the size of the state.
inline worker_factory server(const orders& todo, const std::string& unit) {
  return worker_from<caf::detached>(
    [unit, stop = todo.stop](caf::event_based_actor* self,
                             const assignment& job) -> caf::behavior {
      note(unit, "began " + to_string(job.found.exit));
      return {[=, state = job.found.state.value_or("")](
                int request) mutable -> caf::result<int> {
        if (auto gate = script::gate_of(unit, state.size()); !gate.empty())
          await_gate(unit, gate, stop);
        if (request < 4)
          state += 'x';
        auto size = static_cast<int>(state.size());
        if (request < 3)
          return store_then(self, job, state, size);
        if (request == 3)
          finish(self, job, completed(state));
        return size;
      }};
    });
}

inline region_actor region_for(host& here, const std::string& unit,
                               const worker_factory& make) {
  return *spawn_entities(here.sys, {.type = unit,
                                    .lease = here.lease,
                                    .make = make,
                                    .shards = 1,
                                    .timeout = request_timeout,
                                    .observer = std::make_shared<alerts>()});
}

inline void entity_servers(const orders& todo) {
  host here;
  todo.for_each_unit([&](const std::string& unit) {
    auto region = region_for(here, unit, server(todo, unit));
    note(unit, "asks");
    todo.await_stop();
    here.end(region);
  });
}

struct interrupts : leasehold::test::observer {
  void hear(const event_view& x) override {
    if (x.kind == event_kind::fleet_interrupt)
      note(std::string{x.work_id}, "interrupted");
  }
};

inline void singletons(const orders& todo) {
  host here;
  todo.for_each_unit([&](const std::string& unit) {
    auto options = pool_for(here, unit, reachable(server(todo, unit)));
    options.timing = {.rerun = look_interval, .grace = long_grace};
    options.afresh = false;
    options.fleet.observer = std::make_shared<interrupts>();
    await_turn(unit);
    here.call<pool_result>(todo, unit, *spawn_pool(here.sys, options),
                           run_pool{});
  });
}

/// Sends a request, and returns the reply, or 0 after a failure.
inline int ask(host& here, const std::string& unit, const caf::actor& whom,
               int request) {
  caf::scoped_actor self{here.sys};
  auto reply = 0;
  post(self, request)
    .request(whom, caf::infinite)
    .receive([&](int x) { reply = x; },
             [&](const caf::error& why) {
               note_failure(unit, "request", code_of(why), render(why));
             });
  return reply;
}

/// Sends the requests to entities and singletons. It runs in a separate
/// process, which keeps running when the test stops or restarts the holders.
inline void callers(const orders& todo) {
  host here;
  todo.for_each_unit([&](const std::string& unit) {
    auto whom = unit.starts_with("entity")
                  ? entity(region_for(here, unit, nullptr), "1")
                  : *reach(here.sys, here.lease, unit, request_timeout);
    await_turn(unit);
    for (auto step : {1, 2})
      note(unit, "step " + std::to_string(ask(here, unit, whom, step)));
    ask(here, unit, whom, 3);
    if (ask(here, unit, whom, 4) != 3)
      note(unit, "alert the successor lacks the last state");
    note(unit, "done");
  });
}

} // namespace leasehold::ordinary
