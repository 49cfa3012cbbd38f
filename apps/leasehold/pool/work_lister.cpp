// SPDX-License-Identifier: Apache-2.0
#include "leasehold/pool/work_lister.hpp"

#include "leasehold/config/load_part.hpp"
#include "leasehold/log/log.hpp"
#include "leasehold/worker/child_environment.hpp"
#include "leasehold/worker/child_worker.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace leasehold::app {

namespace {

using namespace std::chrono_literals;

// A command that takes longer is killed.
constexpr duration longest_run = 1min;

constexpr duration pause_after_failure = 10s;

class work_lister : public caf::event_based_actor {
public:
  work_lister(caf::actor_config& cfg, listing_options options)
    : caf::event_based_actor(cfg), own_(std::move(options)),
      has_work_(own_.has_work) {
    // nop
  }

  const char* name() const override {
    return "leasehold.work_lister";
  }

protected:
  caf::behavior make_behavior() override {
    start();
    return exit_aware(
      this,
      [this](caf::exit_msg&) {
        leaving_ = true;
        if (running_)
          own_.children->kill(child_);
        else
          quit();
      },
      [this](const internal::wake&) {
        // While it runs, its list may be older than the wish for one.
        if (running_)
          again_ = true;
        else
          start();
      },
      [this](const internal::flush&) {
        // The pause of an earlier run may end in a later one.
        if (!running_ && clock().now() >= next_)
          start();
      },
      [this](const child_ended& x) { on_end(x.how); });
  }

private:
  void start() {
    running_ = true;
    again_ = false;
    process::child_spec spec;
    spec.capture_limit = config::max_unit_list_bytes();
    // The shell also runs a script without #!.
    spec.argv = {"/bin/sh", "-c", "exec \"$@\"", "work.command"};
    spec.argv.insert(spec.argv.end(), own_.source.command.begin(),
                     own_.source.command.end());
    spec.label = own_.pool + " work.command";
    withhold_variables(spec, own_.run);
    // A window of its own ends it, whatever it does.
    auto& window_clock = system_window_clock();
    spec.window = std::make_shared<lease_window>(
      window_clock, window_clock.now() + longest_run);
    process::child_events events;
    events.on_exit = [me = caf::actor{this}](const process::child_exit& how) {
      post_anon(me, child_ended{how});
    };
    child_ = own_.children->start(std::move(spec), std::move(events));
  }

  void on_end(const process::child_exit& how) {
    running_ = false;
    if (leaving_) {
      quit();
      return;
    }
    config::unit_list got;
    if (auto limit = config::max_unit_list_bytes();
        how.output && how.output->size() > limit)
      got.problem = fmt::format("work.command printed more than {} MiB and was "
                                "stopped; it must print one work ID a line",
                                limit >> 20);
    else if (how.output && how.how == process::child_exit::kind::exited
             && how.code == 0)
      got = config::parse_units(*how.output);
    else
      got.problem = result_of(how, {}).detail;
    auto pause = own_.source.every;
    auto is_good = got.problem.empty();
    if (!is_good) {
      own_.log->write(log_level::warning, "work_list_failed",
                      {{"pool", own_.pool}, {"detail", got.problem}});
      pause = pause > 0s ? std::min(pause, pause_after_failure)
                         : pause_after_failure;
    } else if (is_doubtful(got)) {
      pause = pause_after_failure;
    } else {
      has_work_ = !got.units.empty();
      own_.tell(std::move(got.units));
    }
    if (again_) {
      start();
      return;
    }
    if (pause <= 0s)
      return;
    next_ = clock().now() + pause;
    post(this, internal::flush{}).delay(pause).send(caf::actor{this});
  }

  /// Whoever prints nothing may have failed, as a pipeline does that exits with
  /// 0 all the same. All work stops only if that stays so.
  bool is_doubtful(const config::unit_list& got) {
    if (!got.is_blank) {
      blank_since_.reset();
      return false;
    }
    auto now = clock().now();
    auto is_new = !blank_since_;
    if (is_new)
      blank_since_ = now;
    auto stays = now - *blank_since_ >= pause_after_failure;
    if (is_new && !has_work_)
      tell_of_blank("there is no work for this pool");
    else if (is_new)
      tell_of_blank(
        "if it prints nothing again in 10s, all units of work in this pool "
        "will stop; print \"# none\" to stop them immediately");
    else if (has_work_ && stays)
      tell_of_blank("stopping all units of work in this pool");
    return has_work_ && !stays;
  }

  void tell_of_blank(const std::string& what) {
    own_.log->write(log_level::warning, "work_list_empty",
                    {{"pool", own_.pool},
                     {"detail", "work.command printed nothing: " + what}});
  }

  listing_options own_;
  /// By the last good list.
  bool has_work_ = false;
  /// Since when it prints nothing.
  std::optional<caf::actor_clock::time_point> blank_since_;
  process::child_id child_{};
  bool running_ = false;
  bool leaving_ = false;
  /// Somebody wants a list that is newer than that of the run.
  bool again_ = false;
  caf::actor_clock::time_point next_;
};

} // namespace

caf::actor spawn_work_lister(caf::actor_system& sys, listing_options options) {
  return caf::actor{sys.spawn<work_lister>(std::move(options))};
}

} // namespace leasehold::app
