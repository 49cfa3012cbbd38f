// SPDX-License-Identifier: Apache-2.0
#include "leasehold/blocking/open_run.hpp"

#include "event_socket.hpp"
#include "handles.hpp"

#include <array>

using namespace leasehold;
using namespace leasehold::c;

namespace {

blocking::run_options run_options_of(const leasehold_terms& terms,
                                     const client_state& owner) {
  return {.wait = terms.wait != 0,
          .poll = seconds("poll", terms.poll, std::chrono::seconds{1}),
          .timeout = seconds("timeout", terms.timeout),
          .stop = owner.stop.get_token(),
          // Nothing can end the caller's work, so the lease has to outlast it.
          .grace = max_duration,
          .at_most_every = seconds("at_most_every", terms.at_most_every),
          .places = terms.places};
}

struct job_state {
  static constexpr std::uintptr_t tag = 3;
  static constexpr auto name = "the job";
  static constexpr auto if_gone = " is released; acquire its lease again";

  job_state(client_state& owner, const std::string& work_id,
            const leasehold_terms& terms)
    : run(owner.leases, work_id, run_options_of(terms, owner)),
      table(owner.table), max_state_bytes(owner.max_state_bytes) {
    // nop
  }

  void describe_grant() {
    auto& found = run.found();
    grant = {run.token().work_id().c_str(),
             run.token().holder_id().c_str(),
             run.token().number(),
             found.state ? found.state->c_str() : nullptr,
             found.state ? found.state->size() : 0,
             name_of<exit_mode::expired>(found.exit),
             name_of<release_reason::unused>(found.reason),
             found.holder_id.c_str(),
             table.c_str()};
  }

  blocking::open_run run;
  std::string table;
  std::size_t max_state_bytes;
  /// By the number of their event.
  std::array<event_socket, 3> sockets{event_socket{run.decided()},
                                      event_socket{run.stopping()},
                                      event_socket{run.ended()}};
  std::once_flag described;
  leasehold_grant grant{};
};

using jobs = handles<leasehold_job, job_state>;

work_result outcome_of(int mode, const std::string& failure) {
  if (mode == LEASEHOLD_FINISHED)
    return blocking::completed();
  if (mode == LEASEHOLD_RETIRED)
    return blocking::retired();
  if (mode != LEASEHOLD_ABANDONED)
    refuse("exit mode " + std::to_string(mode)
             + " is unknown; use LEASEHOLD_FINISHED, _ABANDONED or _RETIRED",
           ec::invalid_exit_mode);
  return failure.empty() ? blocking::stopped() : blocking::failed(failure);
}

} // namespace

int leasehold_request(leasehold_client* client, const char* work_id,
                      const leasehold_terms* terms, leasehold_job** job) {
  return guarded([&] {
    auto& handle = output("job", job);
    handle = jobs::add(std::make_shared<job_state>(
      *clients::get(client), text("work_id", work_id), sized("terms", terms)));
  });
}

int leasehold_await(leasehold_job* job, const leasehold_grant** grant) {
  return guarded([&] {
    auto& out = output("grant", grant);
    auto x = jobs::get(job);
    x->run.begin().value();
    std::call_once(x->described, &job_state::describe_grant, x);
    out = &x->grant;
  });
}

int leasehold_acquire(leasehold_client* client, const char* work_id,
                      const leasehold_terms* terms, leasehold_job** job,
                      const leasehold_grant** grant) {
  if (auto code = guarded([&] { output("job", job), output("grant", grant); }))
    return code;
  if (auto code = leasehold_request(client, work_id, terms, job))
    return code;
  auto code = leasehold_await(*job, grant);
  if (code != LEASEHOLD_OK)
    leasehold_release(std::exchange(*job, {}), LEASEHOLD_ABANDONED, nullptr);
  return code;
}

int leasehold_lead(leasehold_client* client, const char* name,
                   leasehold_job** job, const leasehold_grant** grant) {
  leasehold_terms terms{sizeof terms, /*wait=*/1, 0, 0, 0, 0};
  return leasehold_acquire(client, name, &terms, job, grant);
}

int leasehold_watch(leasehold_job* job, int event, int* descriptor) {
  return guarded([&] {
    output("descriptor", descriptor) = -1;
    auto x = jobs::get(job);
    if (event < LEASEHOLD_ON_ANSWER || event > LEASEHOLD_ON_LOSS)
      refuse("event " + std::to_string(event)
             + " is unknown; use LEASEHOLD_ON_ANSWER, _ON_STOP or _ON_LOSS");
    *descriptor = x->sockets[static_cast<std::size_t>(event)].open();
  });
}

int leasehold_window(leasehold_job* job, double* left,
                     const char** stop_reason) {
  return guarded([&] {
    auto& time = output("left", left);
    auto& reason = output("stop_reason", stop_reason);
    auto x = jobs::get(job);
    x->run.check().value();
    time = real_seconds{x->run.window_left()}.count();
    if (auto why = x->run.stop_reason(); why != release_reason::none)
      reason = name_of<release_reason::unused>(why);
  });
}

int leasehold_checkpoint(leasehold_job* job, const void* state, size_t size) {
  return guarded([&] {
    auto x = jobs::get(job);
    // Before the copy, which would read that many bytes.
    if (size > x->max_state_bytes)
      refuse("the state has " + std::to_string(size)
               + " bytes, but max_state_bytes is "
               + std::to_string(x->max_state_bytes)
               + "; store less, or a reference to it",
             ec::state_too_large);
    if (state == nullptr && size != 0)
      refuse("state is NULL, but has a size; pass 0 to clear the checkpoint");
    auto* bytes = static_cast<const char*>(state);
    x->run.checkpoint({bytes, bytes + size}).value();
  });
}

int leasehold_renew(leasehold_job* job) {
  return guarded([&] { jobs::get(job)->run.renew().value(); });
}

int leasehold_read(leasehold_job* job, const char** state, size_t* size) {
  return guarded([&] {
    thread_local std::optional<std::string> last;
    auto& bytes = output("state", state);
    auto& count = output("size", size);
    last = jobs::get(job)->run.read().value().state;
    bytes = last ? last->c_str() : nullptr;
    count = last ? last->size() : 0;
  });
}

int leasehold_release(leasehold_job* job, int exit_mode, const char* failure) {
  return guarded([&] {
    auto outcome = outcome_of(exit_mode, text("failure", failure));
    jobs::take(job)->run.finish(std::move(outcome)).value();
  });
}
