// SPDX-License-Identifier: Apache-2.0
#include "leasehold/blocking/open_lock.hpp"
#include "leasehold/blocking/open_run.hpp"
#include "leasehold/caf_extensions/lent_thread.hpp"
#include "leasehold/spec/resolve.hpp"

#include "job_event.hpp"
#include "log.hpp"
#include "series.hpp"
#include "steps.hpp"

#include <array>

using namespace leasehold;
using namespace leasehold::c;
using leasehold::internal::lent_thread;

namespace {

fleet::missed_mode missed_of(const leasehold_terms& terms) {
  auto mode = fleet::missed_mode::once;
  if (auto name = text("missed", terms.missed);
      terms.missed != nullptr && !from_string(name, mode))
    refuse("missed " + internal::printable(name)
           + " is unknown; write once or all");
  return mode;
}

internal::run_request request_of(const leasehold_terms& terms) {
  if (terms.due != nullptr && *terms.due == '\0')
    refuse("due is empty; write a date such as 2027-03-01, or leave it out");
  if (terms.every != nullptr && *terms.every == '\0')
    refuse("every is empty; write a period such as day, or leave it out");
  if (terms.afresh != 0 && terms.no_afresh != 0)
    refuse("afresh and no_afresh exclude each other; set one of them");
  internal::run_request request{
    .owner = internal::run_owner::foreign,
    .every = text("every", terms.every),
    .missed = missed_of(terms),
    .once = terms.once != 0,
    .at_most_every = seconds("at_most_every", terms.at_most_every),
    .again = terms.again != 0,
    .discard = terms.discard != 0,
    .lock = terms.lock != 0,
    .shared = terms.shared != 0,
    .places = terms.places,
    .dry_run = terms.dry_run != 0,
    .nested = terms.nested != 0,
    .poll = seconds("poll", terms.poll),
    .timeout = seconds("timeout", terms.timeout),
    .time_limit = seconds("time_limit", terms.time_limit),
    .late_after = seconds("late_after", terms.late_after)};
  if (terms.due != nullptr)
    request.due = text("due", terms.due);
  if (terms.afresh != 0 || terms.no_afresh != 0)
    request.afresh = terms.afresh != 0;
  if (terms.wait != 0)
    request.wait = true;
  // The Python package puts its own words in the place of these.
  if (terms.series == nullptr)
    request.cannot_repeat = "these terms give one job; add a series from "
                            "leasehold_open_series";
  return request;
}

duration grace_of(const leasehold_terms& terms) {
  return seconds("grace", terms.grace, blocking::run_options{}.grace);
}

std::unique_ptr<blocking::open_job> open_job_of(client_state& owner,
                                                const std::string& work_id,
                                                const leasehold_terms& terms,
                                                internal::store_time called,
                                                const std::stop_token& stop) {
  auto spec = internal::resolve(request_of(terms), called);
  if (terms.lock == 0 && terms.shared == 0)
    return blocking::open_run::start(owner.leases, work_id, std::move(spec),
                                     stop, grace_of(terms),
                                     log_waits(owner.log));
  if (!spec)
    refuse(spec.error().detail, spec.error().code);
  auto is_reader = spec->is<internal::held_as::reader>();
  const auto& wait = spec->wait;
  return blocking::open_lock(blocking::open_run::host_of(owner.leases), work_id,
                             {owner.ttl, wait.waits_at_all(), wait.poll,
                              wait.timeout, stop, is_reader, wait.is_nested});
}

leasehold_terms lock_terms(double timeout) {
  leasehold_terms terms{};
  terms.size = sizeof terms;
  terms.wait = 1;
  terms.timeout = timeout;
  terms.lock = 1;
  return terms;
}

/// Each job that a thread has got holds a copy, until it is released.
thread_local const auto step_of_thread = std::make_shared<char>();

/// Passes the stop of a client on to one job. The request for a lock or a place
/// that is part of a step is spared until its grant, or for its `stop_delay`.
struct job_stop {
  job_stop(client_state& owner, const leasehold_terms& terms,
           std::stop_source of_series)
    : own(std::move(of_series)), of_client(owner.stop.get_token()),
      on_last(owner.stops->for_good.get_token(),
              [this] { own.request_stop(); }) {
    auto grace = grace_of(terms);
    auto delay = seconds("stop_delay", terms.stop_delay,
                         step_of_thread.use_count() > 1 ? grace : duration{});
    is_spared = (terms.lock != 0 || terms.places != 0) && delay > duration{1};
    std::weak_ptr actors = blocking::open_run::host_of(owner.leases);
    on_first.emplace(of_client, [this, delay, actors, stops = owner.stops] {
      auto left = *stops->first_at + delay - std::chrono::steady_clock::now();
      if (auto alive = actors.lock(); alive && is_spared && left.count() > 0)
        blocking::stop_after(*alive, std::chrono::ceil<duration>(left), own);
      else
        own.request_stop();
    });
  }

  void on_grant() {
    step = step_of_thread;
    is_spared = false;
    if (of_client.stop_requested())
      own.request_stop();
  }

  std::stop_source own;
  std::stop_token of_client;
  std::atomic<bool> is_spared;
  std::shared_ptr<char> step;
  std::stop_callback<std::function<void()>> on_last;
  std::optional<std::stop_callback<std::function<void()>>> on_first;
};

struct job_state {
  static constexpr std::uintptr_t tag = 3;
  static constexpr auto name = "the job";
  static constexpr auto if_gone = " is released; acquire its lease again";

  job_state(client_state& owner, const std::string& work_id,
            const leasehold_terms& terms)
    : series(terms.series != nullptr ? all_series::get(terms.series)
                                     : std::make_shared<series_state>()),
      stop(owner, terms, series->stop),
      own(open_job_of(owner, work_id, terms, series->called,
                      stop.own.get_token())),
      run(*own), table(owner.table), store(owner.store),
      max_state_bytes(owner.max_state_bytes), stops(owner.stops),
      tells_token(terms.lock == 0 || owner.has_tokens),
      is_lock(terms.lock != 0) {
    series->has_sequel = false;
  }

  void describe_grant() {
    stop.on_grant();
    auto& found = run.found();
    grant = {run.token().work_id().c_str(),
             run.token().holder_id().c_str(),
             tells_token ? run.token().number() : 0,
             found.state ? found.state->c_str() : nullptr,
             found.state ? found.state->size() : 0,
             name_of<exit_mode::expired>(found.exit),
             name_of<release_reason::unused>(found.reason),
             found.holder_id.c_str(),
             table.c_str(),
             store.c_str(),
             run.is_afresh() ? 1 : 0,
             run.date().c_str()};
  }

  job_event& event(int number) {
    if (number < LEASEHOLD_ON_ANSWER || number > LEASEHOLD_ON_TIME_LIMIT)
      refuse("event " + std::to_string(number)
             + " is unknown; use LEASEHOLD_ON_ANSWER, _ON_STOP, _ON_LOSS or "
               "_ON_TIME_LIMIT");
    return events.at(static_cast<std::size_t>(number));
  }

  /// The caller's, or else one for this job alone.
  std::shared_ptr<series_state> series;
  job_stop stop;
  std::unique_ptr<blocking::open_job> own;
  blocking::open_job& run;
  std::string table;
  std::string store;
  std::size_t max_state_bytes;
  std::shared_ptr<stop_relay> stops;
  /// Indexed by LEASEHOLD_ON_*.
  std::array<job_event, 4> events{
    job_event{run.decided()}, job_event{run.stopping()}, job_event{run.ended()},
    job_event{run.overdue()}};
  bool tells_token;
  bool is_lock;
  std::once_flag described;
  leasehold_grant grant{};
  /// Set for a job that a thread has waited for in one call.
  blocking::thread_holds::entry own_hold;
};

using jobs = handles<leasehold_job, job_state>;

work_result outcome_of(int mode, const std::string& failure) {
  if (mode == LEASEHOLD_FINISHED)
    return blocking::completed();
  if (mode == LEASEHOLD_RETIRED)
    return blocking::retired();
  if (mode == LEASEHOLD_RETURNED && failure.empty())
    return blocking::succeeded();
  if (mode != LEASEHOLD_ABANDONED && mode != LEASEHOLD_RETURNED)
    refuse("exit mode " + std::to_string(mode)
             + " is unknown; use LEASEHOLD_FINISHED, _ABANDONED or _RETIRED",
           ec::invalid_exit_mode);
  return failure.empty() ? blocking::stopped() : blocking::failed(failure);
}

call_state begin_checkpoint(leasehold_job* job, const void* state,
                            size_t size) {
  auto x = jobs::get(job);
  // The size is checked before the state is copied, because a wrong size would
  // make the copy read beyond the caller's buffer.
  if (size > x->max_state_bytes) {
    x->run.refuse_checkpoint(ec::state_too_large);
    refuse("the state has " + std::to_string(size)
             + " bytes, but max_state_bytes is "
             + std::to_string(x->max_state_bytes)
             + "; store less, or a reference to it",
           ec::state_too_large);
  }
  if (state == nullptr && size != 0)
    refuse("state is NULL, but has a size; pass 0 to clear the checkpoint");
  auto* bytes = static_cast<const char*>(state);
  const lent_thread scope{own_step};
  return {x, x->run.checkpoint({bytes, bytes + size})};
}

call_state begin_renew(leasehold_job* job) {
  auto x = jobs::get(job);
  const lent_thread scope{own_step};
  return {x, x->run.renew(), [run = &x->run](auto& got) {
            if (got)
              run->check().value();
          }};
}

call_state begin_read(leasehold_job* job, const char** state, size_t* size) {
  output("state", state);
  output("size", size);
  auto show = [state, size](std::optional<open_call::answer>& got) {
    thread_local std::optional<std::string> last;
    if (!got)
      return;
    last = std::move(got->value().state);
    *state = last ? last->c_str() : nullptr;
    *size = last ? last->size() : 0;
  };
  auto x = jobs::get(job);
  const lent_thread scope{own_step};
  return {x, x->run.read(), show};
}

call_state begin_release(leasehold_job* job, int mode, const char* failure) {
  using clock = std::chrono::steady_clock;
  auto outcome = outcome_of(mode, text("failure", failure));
  auto x = jobs::take(job);
  x->own_hold = nullptr;
  // The end of a run passes through actors that call the user's code.
  const lent_thread scope{x->is_lock ? own_step : duration::zero()};
  auto call = x->run.finish(std::move(outcome), mode != LEASEHOLD_RETURNED);
  auto give_up = [call, from = clock::now() + open_call::signal_echo] {
    if (clock::now() > from)
      call->give_up();
  };
  std::unique_lock guard{x->stops->mtx};
  auto& all = x->stops->on_further_stop;
  auto unlist = [x, pos = all.insert(all.end(), give_up)](void*) {
    std::lock_guard own{x->stops->mtx};
    x->stops->on_further_stop.erase(pos);
  };
  guard.unlock();
  return {{x.get(), unlist}, call, [own = x.get()](auto& got) {
            if (got)
              own->series->has_sequel = own->run.has_sequel();
          }};
}

/// Lends this thread to the actors for about the time `limit`.
std::shared_ptr<job_state> request(leasehold_client* client,
                                   const char* work_id,
                                   const leasehold_terms* terms,
                                   leasehold_job** job, duration limit) {
  auto& handle = output("job", job);
  auto owner = clients::get(client);
  auto own = sized("terms", terms, offsetof(leasehold_terms, afresh));
  const lent_thread scope{own.lock != 0 ? limit : duration::zero()};
  auto x = std::make_shared<job_state>(*owner, text("work_id", work_id), own);
  handle = jobs::add(x);
  return x;
}

const leasehold_grant* grant_of(job_state& x) {
  x.run.begin().value();
  std::call_once(x.described, &job_state::describe_grant, x);
  return &x.grant;
}

} // namespace

int leasehold_request(leasehold_client* client, const char* work_id,
                      const leasehold_terms* terms, leasehold_job** job) {
  return guarded([&] { request(client, work_id, terms, job, {}); });
}

int leasehold_begin_acquire(leasehold_client* client, const char* work_id,
                            const leasehold_terms* terms, leasehold_job** job,
                            const leasehold_grant** grant) {
  return guarded([&] {
    auto& out = output("grant", grant);
    auto x = request(client, work_id, terms, job, own_step);
    sleep_until_event(x->run.decided(), own_step);
    if (x->run.decided().stop_requested() && x->run.begin().ok())
      out = grant_of(*x);
  });
}

int leasehold_await(leasehold_job* job, const leasehold_grant** grant) {
  return guarded([&] {
    auto& out = output("grant", grant);
    out = grant_of(*jobs::get(job));
  });
}

int leasehold_acquire(leasehold_client* client, const char* work_id,
                      const leasehold_terms* terms, leasehold_job** job,
                      const leasehold_grant** grant) {
  std::shared_ptr<blocking::thread_holds> holds;
  leasehold_terms own{};
  if (auto code = guarded([&] {
        output("job", job);
        output("grant", grant);
        holds = blocking::open_run::holds_of(clients::get(client)->leases)
                  .shared_from_this();
        own = sized("terms", terms, offsetof(leasehold_terms, afresh));
        own.size = sizeof own;
        own.nested
          = own.nested != 0 || holds->has(text("work_id", work_id)) ? 1 : 0;
        request(client, work_id, &own, job, own_step);
      }))
    return code;
  auto code = leasehold_await(*job, grant);
  if (code == LEASEHOLD_OK)
    code = guarded([&] {
      auto x = jobs::get(*job);
      x->own_hold = holds->add(work_id, [run = &x->run] {
        return run->window_left() > duration::zero();
      });
    });
  if (code != LEASEHOLD_OK)
    leasehold_release(std::exchange(*job, {}), LEASEHOLD_ABANDONED, nullptr);
  return code;
}

int leasehold_lead(leasehold_client* client, const char* name,
                   leasehold_job** job, const leasehold_grant** grant) {
  leasehold_terms terms{};
  terms.size = sizeof terms;
  terms.wait = 1;
  terms.poll = 1;
  return leasehold_acquire(client, name, &terms, job, grant);
}

int leasehold_lock(leasehold_client* client, const char* name, double timeout,
                   leasehold_job** job, const leasehold_grant** grant) {
  auto terms = lock_terms(timeout);
  return leasehold_acquire(client, name, &terms, job, grant);
}

int leasehold_lock_shared(leasehold_client* client, const char* name,
                          double timeout, leasehold_job** job,
                          const leasehold_grant** grant) {
  auto terms = lock_terms(timeout);
  terms.shared = 1;
  return leasehold_acquire(client, name, &terms, job, grant);
}

int leasehold_watch(leasehold_job* job, int event, int* descriptor) {
  return guarded([&] {
    output("descriptor", descriptor) = -1;
    *descriptor = jobs::get(job)->event(event).open();
  });
}

int leasehold_follow(leasehold_job* job, leasehold_events* events, int event) {
  return guarded([&] {
    jobs::get(job)->event(event).follow(event_queues::get(events),
                                        {job, event});
  });
}

int leasehold_wait(leasehold_job* job, int event, double seconds,
                   int* has_come) {
  return guarded([&] {
    auto& result = output("has_come", has_come);
    auto x = jobs::get(job);
    const auto& token = x->event(event).token();
    sleep_until_event(token, c::seconds("seconds", seconds));
    result = token.stop_requested() ? 1 : 0;
  });
}

int leasehold_stop_job(leasehold_job* job) {
  return guarded([&] { jobs::get(job)->stop.own.request_stop(); });
}

int leasehold_window(leasehold_job* job, double* left,
                     const char** stop_reason) {
  return guarded([&] {
    auto& time = output("left", left);
    auto& reason = output("stop_reason", stop_reason);
    auto x = jobs::get(job);
    x->run.check().value();
    time = real_seconds{x->run.window_left()}.count();
    if (x->run.is_overdue())
      reason = "timeout";
    else if (auto why = x->run.stop_reason(); why != release_reason::none)
      reason = name_of<release_reason::unused>(why);
  });
}

int leasehold_due(leasehold_job* job, int64_t* seconds) {
  return guarded([&] {
    auto& time = output("seconds", seconds);
    auto x = jobs::get(job);
    x->run.begin().value();
    time = std::chrono::floor<std::chrono::seconds>(duration{x->run.due_us()})
             .count();
  });
}

int leasehold_checkpoint(leasehold_job* job, const void* state, size_t size) {
  return run_blocking(begin_checkpoint, job, state, size);
}

int leasehold_begin_checkpoint(leasehold_job* job, const void* state,
                               size_t size, leasehold_call** call) {
  return in_steps(call, begin_checkpoint, job, state, size);
}

int leasehold_renew(leasehold_job* job) {
  return run_blocking(begin_renew, job);
}

int leasehold_begin_renew(leasehold_job* job, leasehold_call** call) {
  return in_steps(call, begin_renew, job);
}

int leasehold_read(leasehold_job* job, const char** state, size_t* size) {
  return run_blocking(begin_read, job, state, size);
}

int leasehold_begin_read(leasehold_job* job, const char** state, size_t* size,
                         leasehold_call** call) {
  return in_steps(call, begin_read, job, state, size);
}

int leasehold_release(leasehold_job* job, int exit_mode, const char* failure) {
  return run_blocking(begin_release, job, exit_mode, failure);
}

int leasehold_begin_release(leasehold_job* job, int exit_mode,
                            const char* failure, leasehold_call** call) {
  return in_steps(call, begin_release, job, exit_mode, failure);
}
