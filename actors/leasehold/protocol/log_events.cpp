// SPDX-License-Identifier: Apache-2.0
#include "leasehold/log_events.hpp"

#include "leasehold/errors.hpp"

#include <algorithm>
#include <atomic>
#include <cstdio>
#include <map>
#include <mutex>
#include <utility>

namespace leasehold {

namespace {

constexpr int log_burst = 10;
constexpr std::chrono::minutes log_period{1};

/// What has gone wrong; empty for other events.
std::string problem_in(const event_view& x) {
  auto code = x.result.code;
  // A lease that is held or not yet due and a cancelled call are normal, and a
  // lost lease has an event of its own. So none of these is logged as a failed
  // call.
  auto call = [code](const char* text) {
    return code == ec::none || code == ec::lease_held || code == ec::not_due
               || code == ec::cancelled || code == ec::fenced
             ? ""
             : text;
  };
  switch (x.kind) {
    case event_kind::acquire:
      return call("could not be acquired");
    case event_kind::checkpoint:
      return call("could not store its checkpoint");
    case event_kind::renew:
      return call("could not be renewed");
    case event_kind::release:
    case event_kind::forget:
      return call("could not be released");
    case event_kind::read_checkpoint:
      return call("could not be read");
    case event_kind::sweep:
      return call("a sweep failed");
    case event_kind::window_low:
      return "will be lost in " + internal::approximate(x.window_left)
             + " unless the store confirms a renewal";
    case event_kind::lost:
      return "is no longer held";
    case event_kind::slot_lost:
    case event_kind::leader_lost:
      return "was lost";
    case event_kind::slot_backoff:
      return "will be tried again";
    case event_kind::slot_dead:
      return "is given up";
    case event_kind::slot_gave_up:
      return x.note->ending == run_ending::quarantined
               ? "is quarantined until it is triggered or reset"
               : "gets no further attempt";
    case event_kind::slot_stuck:
      return "did not stop within " + internal::format_duration(x.span)
             + "; make its work look at its stop token";
    case event_kind::entity_failed:
    case event_kind::term_failed:
      return "failed";
    case event_kind::election_failed:
      return "could not be contested";
    case event_kind::fleet_warning:
      return code == ec::config_invalid ? "the members disagree"
                                        : "the pool goes on without a feature";
    default:
      return {};
  }
}

/// What has gone well; empty for other events.
std::string progress_in(const event_view& x) {
  switch (x.kind) {
    case event_kind::slot_acquired:
    case event_kind::elected:
      return "was acquired with token " + std::to_string(x.tok.number())
             + "; prior exit: " + to_string(x.found.exit);
    case event_kind::slot_released:
    case event_kind::relinquished:
      return "was released as " + to_string(x.exit);
    case event_kind::window_safe:
      return "was renewed in time";
    case event_kind::fleet_interrupt:
      return "is asked to stop: " + std::string{x.result.detail};
    case event_kind::fleet_share:
      return "the pool's share is " + std::to_string(x.share)
             + "; members: " + std::to_string(x.members);
    default:
      return {};
  }
}

/// Whether the event tells how the store has answered a call.
bool is_of_store(const event_view& x) {
  using enum event_kind;
  return x.kind <= forget || x.kind == fleet_view
         || ((x.kind == slot_backoff || x.kind == election_failed)
             && x.tok.empty());
}

class event_logger {
public:
  explicit event_logger(event_log_options options)
    : options_(std::move(options)) {
    if (!options_.write)
      options_.write = [](bool, const std::string& line) {
        std::fprintf(stderr, "%s\n", line.c_str());
      };
  }

  void read(const event_view& x) {
    if (is_of_store(x))
      follow_outage(x.result.code);
    auto line = problem_in(x);
    auto is_problem = !line.empty();
    if (!is_problem && options_.verbose)
      line = progress_in(x);
    if (line.empty())
      return;
    std::lock_guard guard{mtx_};
    // A stall makes all leases safe again at once.
    auto is_limited = is_problem || x.kind == event_kind::window_safe;
    auto note = is_limited ? admit(x) : "";
    if (!note)
      return;
    if (!x.work_id.empty())
      line = internal::printable(x.work_id) + ' ' + line;
    // Append the error. A detail that starts with the name of the code is a
    // rendered error already, so it is used as it is.
    if (auto& got = x.result; got.code != ec::none)
      line += ": "
              + (got.detail.starts_with(to_string(got.code) + ':')
                   ? std::string{got.detail}
                   : render(got.code, got.also, std::string{got.detail}));
    // Replace control characters, since the detail may be any text of the work.
    std::ranges::replace_if(
      line, [](unsigned char c) { return c < ' ' || c == 0x7f; }, ' ');
    options_.write(is_problem, line + *note);
  }

private:
  struct quota {
    window_time until = window_time::min();
    int written = 0;
    std::uint64_t left_out = 0;
  };

  void follow_outage(ec code) {
    if (is_outage(code))
      is_store_away_ = true;
    if (code != ec::none || !is_store_away_ || !is_store_away_.exchange(false))
      return;
    std::lock_guard guard{mtx_};
    // A store that fails only some calls seems to return again and again.
    if (auto note = admit({.kind = event_kind::fleet_view}))
      options_.write(false, "the store answers again" + *note);
  }

  /// Applies the rate limit to a problem. Returns the text to append to its
  /// line, or nothing if the line must be left out.
  std::optional<std::string> admit(const event_view& x) {
    auto& own = quotas_[{x.kind, x.result.code}];
    if (auto now = options_.clock->now(); now >= own.until)
      own = {now + log_period, 0, own.left_out};
    if (own.written == log_burst) {
      ++own.left_out;
      return std::nullopt;
    }
    if (++own.written == log_burst)
      return " (more like this are left out for up to a minute)";
    if (auto count = std::exchange(own.left_out, 0))
      return " (" + std::to_string(count) + " like this were left out)";
    return "";
  }

  event_log_options options_;
  std::atomic<bool> is_store_away_{false};
  std::mutex mtx_;
  std::map<std::pair<event_kind, ec>, quota> quotas_;
};

} // namespace

event_stream_ptr log_events(event_log_options options) {
  return stream_events_to(
    {[log = std::make_shared<event_logger>(std::move(options))](
       const event_view& x) { log->read(x); }});
}

} // namespace leasehold
