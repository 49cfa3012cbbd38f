// SPDX-License-Identifier: Apache-2.0
#include "leasehold/daemon/work_lister.hpp"

#include "leasehold/backend/catalogue.hpp"
#include "leasehold/child_worker/child_environment.hpp"
#include "leasehold/child_worker/child_worker.hpp"
#include "leasehold/config/load.hpp"
#include "leasehold/daemon/problem_board.hpp"
#include "leasehold/input/text_file.hpp"
#include "leasehold/log/repeat_filter.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/waiting/places.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

namespace leasehold::app {

namespace {

using namespace std::chrono_literals;

// A `work.command` that takes longer is killed.
constexpr duration list_timeout = 1min;

constexpr duration pause_after_failure = 10s;

class work_lister : public caf::event_based_actor {
public:
  work_lister(caf::actor_config& cfg, const pool_context* context,
              config::pool pool, bool has_work,
              std::shared_ptr<const std::atomic<std::int64_t>> wanted_us,
              list_receiver on_list)
    : caf::event_based_actor(cfg), context_(*context), pool_(std::move(pool)),
      wanted_us_(std::move(wanted_us)), on_list_(std::move(on_list)),
      failures_(context_.log, {"pool", pool_.name}, "work_list_failed"),
      has_work_(has_work) {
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
        // Withdraw any problem that this actor has reported, unless the process
        // is stopping: the pool must then still know that its list of units may
        // be wrong.
        if (!context_.is_stopping)
          context_.problems.set(problem_source::list, {.pool = pool_.name});
        if (running_)
          context_.children.kill(child_);
        else
          quit();
      },
      [this](const internal::wake&) {
        // If the command is running, run it again afterwards, since it may have
        // read its input before this request.
        if (running_)
          again_ = true;
        else
          start();
      },
      [](actor_task& x) { x.run(); });
  }

private:
  void start() {
    again_ = false;
    due_us_ = *wanted_us_;
    is_file() ? read_file() : start_command();
  }

  bool is_file() const {
    return pool_.source.command.empty();
  }

  void read_file() {
    auto text
      = internal::read_text(pool_.source.file, config::max_unit_list_bytes);
    take(text ? config::parse_units(*text)
              : config::unit_list{.problem = "work.file cannot be read: "
                                             + text.error().detail});
  }

  void start_command() {
    running_ = true;
    process::child_spec spec;
    spec.capture_limit = config::max_unit_list_bytes;
    // The command runs through a shell, so that a script without #! works.
    spec.argv = {"/bin/sh", "-c", "exec \"$@\"", "work.command"};
    spec.argv.insert(spec.argv.end(), pool_.source.command.begin(),
                     pool_.source.command.end());
    spec.label = pool_.name + " work.command";
    withhold_variables(spec, pool_.run);
    spec.set_time_limit(list_timeout);
    process::child_events events;
    events.on_exit
      = [this, me = caf::actor{this}](const process::child_exit& how) {
          post_anon(me, actor_task{[this, how] { on_end(how); }});
        };
    child_ = context_.children.start(std::move(spec), std::move(events));
  }

  void on_end(const process::child_exit& how) {
    running_ = false;
    if (leaving_) {
      quit();
      return;
    }
    config::unit_list got;
    if (auto limit = config::max_unit_list_bytes;
        how.output && how.output->size() > limit)
      got.problem = formatted("work.command printed more than {} MiB and was "
                              "stopped; it must print one work ID a line",
                              limit >> 20);
    else if (how.output && how.how == process::child_exit::kind::exited
             && how.code == 0)
      got = config::parse_units(*how.output);
    else
      got.problem = result_of(how, {}).detail;
    take(std::move(got));
  }

  void take(config::unit_list got) {
    auto pause = pool_.source.every;
    add_prefix(got);
    publish(got);
    // A due time stays open for as long as the list is blank.
    if (got.is_blank && pool_.may_have_times()
        && (pause <= 0s || pause > pause_after_failure))
      pause = pause_after_failure;
    if (!got.problem.empty()) {
      context_.log.write(failures_.on_failure({}, got.problem),
                         "work_list_failed",
                         {{"pool", pool_.name}, {"detail", got.problem}});
      pause = pause > 0s ? std::min(pause, pause_after_failure)
                         : pause_after_failure;
    } else if (needs_confirmation(got)) {
      pause = pause_after_failure;
    } else {
      has_work_ = !got.units.empty();
      if (has_work_ && !is_file())
        warn_of_header(got.units.front().substr(pool_.source.prefix.size()));
      on_list_({std::move(got.units), due_us_});
    }
    if (again_) {
      start();
      return;
    }
    if (pause <= 0s)
      return;
    next_ = clock().now() + pause;
    auto start_if_due = [this] {
      // The timer of an earlier run may fire during or after a later one.
      if (!running_ && clock().now() >= next_)
        start();
    };
    post(this, actor_task{start_if_due}).delay(pause).send(caf::actor{this});
  }

  void add_prefix(config::unit_list& got) const {
    for (auto& id : got.units) {
      id.insert(0, pool_.source.prefix);
      if (auto why = fleet::work_id_problem(id); !why.empty())
        got.problem = formatted("with work.prefix, work {} {}",
                                internal::printable(id), why);
      if (pool_.places != 0
          && id == (pool_.semaphore.empty() ? pool_.name : pool_.semaphore))
        got.problem
          = internal::own_semaphore_problem(id) + " in semaphore.name";
    }
  }

  /// Tells the fleet whether the command has failed or has printed nothing. The
  /// text never quotes the command's output, because it is written to the
  /// store.
  void publish(const config::unit_list& got) {
    if (got.problem.empty())
      failures_.on_success({});
    std::string text;
    if (!got.problem.empty())
      text = formatted("{}, so the list of units is missing or out of date; "
                       "see work_list_failed in the log",
                       is_file() ? "work.file cannot be used"
                                 : "work.command fails");
    else if (got.is_blank)
      text = is_file()
               ? "work.file is empty; if there is no work, write \"# none\""
               : "work.command prints nothing; if there is no work, let it "
                 "print \"# none\"";
    context_.problems.set(problem_source::list, {text, pool_.name});
  }

  /// Whether to hold back an empty list until a later run confirms it. Empty
  /// output may be a failure, as of a pipeline that still exits with 0, so the
  /// pool's work stops only if the output stays empty.
  bool needs_confirmation(const config::unit_list& got) {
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
      log_empty_output("there is no work for this pool");
    else if (is_new)
      log_empty_output(
        formatted("if it {} again in 10s, all units of work in this pool will "
                  "stop; {} \"# none\" to stop them immediately",
                  is_file() ? "is empty" : "prints nothing",
                  is_file() ? "write" : "print"));
    else if (has_work_ && stays)
      log_empty_output("stopping all units of work in this pool");
    return has_work_ && !stays;
  }

  void warn_of_header(const std::string& first) {
    auto text = config::header_warning(first);
    if (!text.empty() && !std::exchange(has_warned_, true))
      context_.log.write(log_level::warning, "work_list_header",
                         {{"pool", pool_.name}, {"detail", text}});
  }

  void log_empty_output(const std::string& consequence) {
    context_.log.write(
      log_level::warning, "work_list_empty",
      {{"pool", pool_.name},
       {"detail",
        (is_file() ? "work.file is empty: " : "work.command printed nothing: ")
          + consequence}});
  }

  const pool_context& context_;
  const config::pool pool_;
  std::shared_ptr<const std::atomic<std::int64_t>> wanted_us_;
  /// The value of `wanted_us_` when the last reading began.
  std::int64_t due_us_ = 0;
  list_receiver on_list_;
  repeat_filter failures_;
  /// Whether the last valid list had any units.
  bool has_work_ = false;
  /// The start of the current series of empty outputs.
  std::optional<caf::actor_clock::time_point> blank_since_;
  process::child_id child_{};
  bool has_warned_ = false;
  bool running_ = false;
  bool leaving_ = false;
  /// Another list was requested while the command ran.
  bool again_ = false;
  caf::actor_clock::time_point next_;
};

} // namespace

caf::actor
spawn_work_lister(caf::actor_system& sys, const pool_context& context,
                  const config::pool& pool, bool has_work,
                  std::shared_ptr<const std::atomic<std::int64_t>> wanted_us,
                  list_receiver on_list) {
  return caf::actor{sys.spawn<work_lister>(
    &context, pool, has_work, std::move(wanted_us), std::move(on_list))};
}

} // namespace leasehold::app
