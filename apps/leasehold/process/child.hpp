// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/process/checkpoint/checkpoint_server.hpp"
#include "leasehold/process/guard/guard_loop.hpp"
#include "leasehold/process/interrupt_witness.hpp"
#include "leasehold/process/output/file_relay.hpp"
#include "leasehold/process/output/output_pump.hpp"
#include "leasehold/process/supervisor.hpp"

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace leasehold::process {

/// What can be done for a start in the caller's thread: all that touches the
/// file system, which may be slow.
struct prepared_child {
  child_spec spec;
  child_events events;
  launch_plan plan;
  socket_file socket;
  descriptor input;
  descriptor output;
  /// The parent's ends for mode prefix: standard output and error. Two pipes,
  /// so that a line of one is not torn by the other.
  std::vector<descriptor> pipes;
  /// The child's end of the second pipe.
  descriptor error_output;
  descriptor stop_output;
  /// For mode file; null if the child writes to the file directly.
  std::vector<file_relay::stream_ptr> logs;
  /// Why it cannot be started.
  std::optional<child_exit> failure;
};

prepared_child prepare_child(child_id id, child_spec spec, child_events events,
                             const runtime_folder& folder);

/// What children share; belongs to the loop's thread.
struct child_context {
  event_loop& loop;
  output_sink& sink;
  task_thread& codec;
  /// Started by the first child that needs it.
  std::optional<file_relay>& relay;
  const supervisor_options& options;
  /// Takes pipes of a child that has ended and whose lines have no room yet.
  std::function<void(std::unique_ptr<output_pump>)> keep_pump;
  /// Takes pipes that a daemon may still write to, which must stay open.
  std::function<void(std::unique_ptr<output_pump>)> keep_daemon_pump;
  /// Destroys the child; called last in a handler, right after on_exit.
  std::function<void(child_id)> on_gone;
  /// Kills what a command whose guard is gone has left to us. Returns whether
  /// something of it is still there.
  std::function<bool(pid_t command)> kill_strays;
};

/// One child from its start until nothing that it has started is left. Belongs
/// to the loop's thread.
class child {
public:
  child(child_context& context, child_id id, prepared_child prepared);

  child(const child&) = delete;

  /// May end the child at once, and with it this object.
  void start();

  void stop(std::string_view reason = "stop", int number = 0);

  void kill();

  void spare_daemons();

  void signal(int number);

  void interrupt();

  /// Compares the window with the clock, does what is due and sets the next
  /// look.
  void check();

  /// The guard; 0 if there was none.
  pid_t guard() const noexcept {
    return guard_;
  }

  /// Somebody has taken the exit status of the guard: from now on its number
  /// may belong to anybody.
  void forget_guard() noexcept {
    has_guard_ = false;
  }

private:
  enum class phase : std::uint8_t {
    running,
    /// The command has ended; what it has left behind may finish.
    leaving,
    /// What is left is being killed.
    killing,
    gone,
  };

  bool alive() const noexcept {
    return phase_ < phase::killing;
  }

  void tell(guard_message::kind what, int number = 0,
            window_time at = window_time{0}) noexcept;
  /// The first reason stays.
  void note_reason(std::string_view reason);
  void cut_off();
  void capture(descriptor pipe);
  bool read_captured();
  void answer(child_request request, child_events::answer_function reply);
  void on_status(bool ended);
  void read_guard();
  void on_message(const guard_message& message);
  void on_end(const guard_message& message);
  void set_result(const guard_message& message);
  void await_leftovers();
  /// The result with what the command has said of its work.
  child_exit declared_result() const;
  /// Sends a signal that asks for a stop.
  void ask(int number);
  void on_guard_gone();
  void await_strays();
  window_time guard_time() const;
  void fail_to_start(int code, std::string detail);
  void finish();
  void report_exit();

  child_context& context_;
  child_id id_;
  child_spec spec_;
  child_events events_;
  prepared_child prepared_;
  phase phase_ = phase::running;
  child_exit result_;
  /// The grace period of a stop has begun.
  bool is_stopping_ = false;
  /// All processes have got `stop_signal`, and not only the command.
  bool has_asked_all_ = false;
  /// The command has asked that its exit code 0 count as 1.
  bool has_reported_failure_ = false;
  /// What the command has last said of its work, if anything.
  std::optional<bool> is_complete_;
  std::string stop_reason_;
  /// The guard has said that nothing is left.
  bool is_over_ = false;
  pid_t pid_ = 0;
  pid_t guard_ = 0;
  bool has_guard_ = false;
  descriptor line_;
  descriptor status_;
  descriptor captured_;
  std::optional<interrupt_witness> witness_;
  std::optional<window_time> grace_end_;
  window_time guard_deadline_{0};
  /// What was killed after the command had ended by itself.
  std::map<pid_t, std::string> left_over_;
  std::vector<std::unique_ptr<output_pump>> pumps_;
  std::shared_ptr<checkpoint_server> server_;
  event_loop::watch line_watch_;
  event_loop::watch status_watch_;
  event_loop::watch capture_watch_;
  event_loop::timer timer_;
  /// For what comes after the command.
  event_loop::timer leftover_timer_;
};

} // namespace leasehold::process
