// SPDX-License-Identifier: Apache-2.0
#include "leasehold/process/child.hpp"

#include "leasehold/process/shortage.hpp"
#include "leasehold/process/start_failure.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/support/transient_error.hpp"

#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <cerrno>
#include <csignal>

using namespace std::chrono_literals;

namespace leasehold::process {

namespace {

// The window is rechecked after half the remaining time, down to this interval,
// so that the guard learns of renewals long before its deadline.
constexpr auto min_check_interval = 10ms;

// How long leftover processes get before the next, stronger signal.
constexpr auto escalation_delay = 1s;

// Polling interval for the orphans of a guard that was killed.
constexpr auto stray_pause = 5ms;

std::string explain_end(const guard_message& how) {
  if (how.code == 0)
    return "took more than 30s and was killed";
  return how.code == CLD_EXITED
           ? formatted("exited with {}", how.number)
           : formatted("was killed by signal {}", how.number);
}

/// Process names can contain arbitrary bytes.
std::string plain(std::string name) {
  for (auto& c : name)
    if (std::isalnum(static_cast<unsigned char>(c)) == 0
        && std::string_view{"-_.+:/@"}.find(c) == std::string_view::npos)
      c = '?';
  return name;
}

std::string name_with_pid(const std::string& name, pid_t pid) {
  return formatted("{} ({})", name, pid);
}

} // namespace

int shell_exit_code(const child_exit& x) noexcept {
  switch (x.how) {
    case child_exit::kind::exited:
      return x.code;
    case child_exit::kind::signalled:
      return 128 + x.code;
    default:
      return x.step == start_step::execute && x.code == ENOENT ? 127 : 126;
  }
}

bool may_start_later(const child_exit& x) noexcept {
  return x.how != child_exit::kind::not_started
         || internal::is_transient_error(x.code);
}

child::child(child_context& context, child_id id, prepared_child prepared)
  : context_(context), id_(id), spec_(std::move(prepared.spec)),
    events_(std::move(prepared.events)), prepared_(std::move(prepared)) {
  // nop
}

void child::start() {
  if (prepared_.failure) {
    result_ = *prepared_.failure;
    finish();
    return;
  }
  auto& window = spec_.window;
  if (window && (!window->held() || window->until_end() <= spec_.kill_before)) {
    cut_off();
    fail_to_start(ECANCELED, "not started: the lease window has closed");
    return;
  }
  if (window) {
    guard_deadline_ = guard_time();
    prepared_.plan.reserve = spec_.kill_before / 2;
  }
  if (spec_.notes_interrupts && !witness_.emplace())
    return fail_to_start(errno,
                         "cannot start a process: " + explain_shortage(errno));
  auto process = launch(prepared_.plan, guard_deadline_);
  if (process.error != 0) {
    fail_to_start(process.error,
                  "cannot start a process: " + explain_shortage(process.error));
    return;
  }
  guard_ = process.guard;
  has_guard_ = true;
  line_ = std::move(process.line);
  status_ = std::move(process.status);
  // Our copies would keep the pipes open forever.
  prepared_.input.reset();
  prepared_.output.reset();
  prepared_.error_output.reset();
  prepared_.stop_output.reset();
  spec_.passed.reset();
  line_watch_
    = context_.loop.add(line_.get(), EPOLLIN, [this](auto) { read_guard(); });
  if (!line_watch_) {
    auto code = errno;
    // This makes the guard kill the command.
    line_.reset();
    ::waitpid(guard_, nullptr, 0);
    has_guard_ = false;
    return fail_to_start(code, "cannot watch the process");
  }
  status_watch_ = context_.loop.add(status_.get(), EPOLLIN,
                                    [this](auto) { on_status(false); });
  if (spec_.capture_limit != 0 && !prepared_.pipes.empty()) {
    capture(std::move(prepared_.pipes.front()));
    prepared_.pipes.erase(prepared_.pipes.begin());
  }
  for (auto& pipe : prepared_.pipes)
    pumps_.push_back(std::make_unique<output_pump>(
      context_.loop, context_.sink, std::move(pipe),
      line_prefix(spec_.label, context_.sink.coloured()),
      &pipe == &prepared_.pipes.back() ? spec_.error_tail : nullptr));
  server_ = std::make_shared<checkpoint_server>(
    context_.loop, context_.codec, std::move(prepared_.socket),
    context_.options.max_state_bytes, std::bind_front(&child::answer, this),
    events_.on_too_large);
  check();
}

void child::fail_to_start(int code, std::string detail) {
  result_.code = code;
  result_.detail = std::move(detail);
  finish();
}

void child::tell(guard_message::kind what, int number,
                 window_time at) noexcept {
  guard_message message{.time = at.count(), .number = number, .what = what};
  stop_reason_.copy(message.name, sizeof(message.name) - 1);
  // A stopped guard would not read the message.
  if (has_guard_ && what != guard_message::kill_at)
    ::kill(guard_, SIGCONT);
  ::send(line_.get(), &message, sizeof(message), MSG_NOSIGNAL | MSG_DONTWAIT);
}

void child::note_reason(std::string_view reason) {
  if (stop_reason_.empty())
    stop_reason_ = spec_.window && !spec_.window->held() ? "lost" : reason;
}

void child::cut_off() {
  note_reason("lost");
  if (phase_ < phase::leaving)
    result_.is_cut_off = true;
}

void child::capture(descriptor pipe) {
  captured_ = std::move(pipe);
  set_nonblocking(captured_);
  result_.output = std::make_shared<std::string>();
  capture_watch_ = context_.loop.add(captured_.get(), EPOLLIN,
                                     [this](auto) { read_captured(); });
}

// Returns whether there may be more at once.
bool child::read_captured() {
  std::array<char, 65536> block;
  auto n = ::read(captured_.get(), block.data(), block.size());
  if (n < 0 && (errno == EAGAIN || errno == EINTR))
    return false;
  if (n > 0) {
    result_.output->append(block.data(), static_cast<std::size_t>(n));
    if (result_.output->size() <= spec_.capture_limit)
      return true;
    kill();
  }
  capture_watch_.reset();
  captured_.reset();
  return false;
}

void child::stop(std::string_view reason, int number) {
  if (!alive() || is_stopping_)
    return;
  note_reason(reason);
  is_stopping_ = true;
  ask(number != 0 ? number : spec_.stop_signal);
  grace_end_ = context_.loop.now() + spec_.grace;
  check();
}

void child::interrupt() {
  if (phase_ >= phase::leaving)
    return stop();
  note_reason("stop");
  ask(SIGINT);
}

void child::ask(int number) {
  result_.stop_requested |= phase_ < phase::leaving;
  auto spares = spec_.spares_children && phase_ < phase::leaving;
  has_asked_all_ |= !spares && number == spec_.stop_signal;
  tell(spares ? guard_message::ask_command : guard_message::ask_all, number);
}

void child::kill() {
  if (!alive())
    return;
  if (phase_ < phase::leaving)
    result_.killed = true;
  note_reason("stop");
  phase_ = phase::killing;
  timer_.reset();
  leftover_timer_.reset();
  tell(guard_message::kill_now);
}

void child::signal(int number) {
  if (alive())
    tell(guard_message::pass_signal, number);
}

void child::check() {
  if (!alive())
    return;
  auto now = context_.loop.now();
  auto next = window_time::max();
  if (grace_end_) {
    if (*grace_end_ <= now && phase_ == phase::leaving && !is_stopping_) {
      // The leftovers have not had the stop signal yet.
      is_stopping_ = true;
      ask(spec_.stop_signal);
      grace_end_ = now + std::min<window_time>(spec_.grace, escalation_delay);
    }
    if (*grace_end_ <= now) {
      kill();
      return;
    }
    next = *grace_end_;
  }
  if (auto& window = spec_.window) {
    auto left = window->until_end();
    if (left <= spec_.kill_before) {
      cut_off();
      kill();
      return;
    }
    if (!is_stopping_ && (left <= spec_.stop_before || !window->held())) {
      cut_off();
      stop(); // which comes back here
      return;
    }
    auto kill_at = now + left - spec_.kill_before;
    next = std::min(next, kill_at);
    if (!is_stopping_)
      next = std::min(next, now + left - spec_.stop_before);
    if (auto half = (kill_at - now) / 2; half > min_check_interval)
      next = std::min(next, now + half);
    auto guard_at = guard_time();
    if (guard_at > guard_deadline_ + 1ms) {
      guard_deadline_ = guard_at;
      tell(guard_message::kill_at, 0, guard_at);
    }
  }
  if (next != window_time::max())
    context_.loop.arm(timer_, next, [this] { check(); });
}

// After our own deadline: the guard is only the fallback.
window_time child::guard_time() const {
  return context_.loop.now() + spec_.window->until_end()
         - spec_.kill_before / 2;
}

void child::answer(child_request request, child_events::answer_function reply) {
  child_reply result;
  result.stop_requested = result_.stop_requested;
  if (request.op == checkpoint_op::window && spec_.window) {
    result.window_left
      = std::chrono::duration_cast<duration>(spec_.window->left());
    result.max_state_bytes = context_.options.max_state_bytes;
    result.stop_requested |= !spec_.window->held();
    if (result.stop_requested && stop_reason_.empty())
      result.stop_reason = "lost";
    else
      result.stop_reason = stop_reason_;
  } else if (request.op == checkpoint_op::fail) {
    // The exit code must change here, before reports and metrics see it.
    has_reported_failure_ = true;
  } else if (request.op == checkpoint_op::complete
             || request.op == checkpoint_op::incomplete) {
    is_complete_ = request.op == checkpoint_op::complete;
  } else if (request.op == checkpoint_op::retract) {
    is_complete_.reset();
  } else if (request.op == checkpoint_op::store) {
    result.state = spec_.store;
  } else if (events_.on_request) {
    events_.on_request(std::move(request), std::move(reply));
    return;
  } else {
    result.code = ec::unavailable;
  }
  reply(std::move(result));
}

// `ended`: the process is gone, so nothing more can come. A copy of the pipe
// that another thread's fork made may keep it open all the same.
void child::on_status(bool ended) {
  launch_message message{};
  ssize_t n = 0;
  for (;;) {
    n = ::read(status_.get(), &message, sizeof(message));
    if (n == sizeof(message) && message.pid != 0)
      pid_ = message.pid;
    else if (n >= 0 || errno != EINTR)
      break;
  }
  if (n < 0 && errno == EAGAIN && !ended)
    return;
  status_watch_.reset();
  status_.reset();
  if (n == sizeof(message)) {
    result_.code = message.error;
    result_.step = message.step;
    result_.detail = explain_start_failure(message, prepared_.plan);
    return;
  }
  if (witness_)
    witness_->join(pid_);
  if (events_.on_start)
    events_.on_start(pid_);
}

void child::read_guard() {
  guard_message message;
  for (;;) {
    auto n = ::recv(line_.get(), &message, sizeof(message), MSG_DONTWAIT);
    if (n == sizeof(message)) {
      on_message(message);
      continue;
    }
    if (n < 0 && errno == EINTR)
      continue;
    if (n < 0 && errno == EAGAIN)
      return;
    on_guard_gone();
    return;
  }
}

void child::on_message(const guard_message& message) {
  switch (message.what) {
    case guard_message::ended:
      on_end(message);
      break;
    case guard_message::stopped:
      // on_start must come before on_stopped.
      if (status_)
        on_status(false);
      if (events_.on_stopped)
        events_.on_stopped(message.number);
      break;
    case guard_message::left_over:
      if (message.number != 0 && result_.cut_process.empty())
        result_.cut_process = plain(message.name);
      if (left_over_.size() < max_names)
        left_over_.emplace(message.pid, plain(message.name));
      break;
    case guard_message::out_of_reach:
      if (context_.options.on_out_of_reach)
        context_.options.on_out_of_reach(spec_.label, message.pid,
                                         plain(message.name));
      break;
    case guard_message::stop_failed:
      result_.is_uncertain = true;
      if (context_.options.on_stop_failed)
        context_.options.on_stop_failed(spec_.label, explain_end(message));
      break;
    case guard_message::spared:
      result_.daemons.push_back(
        name_with_pid(plain(message.name), message.pid));
      break;
    case guard_message::detached:
      // The guard lives on, and is later collected like an orphan.
      has_guard_ = false;
      is_over_ = true;
      break;
    case guard_message::all_gone:
      is_over_ = true;
      break;
    default:
      break;
  }
}

void child::on_end(const guard_message& message) {
  // The status pipe may not have been read yet.
  if (status_)
    on_status(true);
  if (result_.detail.empty())
    set_result(message);
  result_.is_interrupted = witness_ && witness_->end();
  result_.stop_requested |= result_.is_interrupted;
  if (phase_ == phase::killing)
    return;
  phase_ = phase::leaving;
  if (message.pid != 0 && events_.on_rest)
    events_.on_rest(declared_result());
  // Even if there seem to be none: only the guard knows for certain.
  await_leftovers();
}

// Leftovers get time to finish: a wrapper shell exits at once while the real
// work saves its checkpoint, and a `tee` or a mailer briefly outlives its job.
void child::await_leftovers() {
  if (result_.stop_requested) {
    // Many programs take a repeated signal as a request to abort.
    if (!has_asked_all_)
      context_.loop.arm(
        leftover_timer_, context_.loop.now() + escalation_delay,
        [this] { is_stopping_ ? ask(spec_.stop_signal) : stop(); });
    return;
  }
  grace_end_ = context_.loop.now() + std::max(spec_.grace, spec_.least_rest);
  if (context_.options.on_rest_waits && spec_.grace > escalation_delay)
    context_.loop.arm(leftover_timer_, context_.loop.now() + escalation_delay,
                      [this] {
                        context_.options.on_rest_waits(
                          spec_.label, spec_.grace - escalation_delay);
                      });
  check();
}

void child::spare_daemons() {
  if (alive())
    tell(guard_message::spare_daemons);
}

void child::set_result(const guard_message& message) {
  auto exited = message.code == CLD_EXITED;
  result_.how = exited ? child_exit::kind::exited : child_exit::kind::signalled;
  result_.code = message.number;
  result_.is_guard_signalled = message.is_signalled;
  if (exited) {
    // It exited before our SIGKILL arrived.
    result_.killed = false;
  } else if (message.number == SIGKILL && message.time != 0) {
    // The guard does it when we cannot.
    result_.is_cut_off |= !result_.killed;
    result_.killed = true;
  }
}

void child::on_guard_gone() {
  line_watch_.reset();
  line_.reset();
  if (std::exchange(has_guard_, false))
    ::waitpid(guard_, nullptr, 0);
  if (status_)
    on_status(true);
  if (!is_over_ && pid_ == 0 && result_.detail.empty())
    result_.detail = "not started: its guard has ended; if nobody has killed "
                     "it, install lease-guard again";
  if (is_over_ || pid_ == 0) {
    finish();
    return;
  }
  // The guard was killed.
  if (phase_ < phase::leaving && result_.detail.empty()) {
    result_.how = child_exit::kind::signalled;
    result_.code = SIGKILL;
    result_.is_uncertain = true;
  }
  // Nobody has run it, or seen its end.
  result_.is_uncertain |= !spec_.stop_command.empty();
  phase_ = phase::killing;
  timer_.reset();
  if (context_.options.on_guard_lost)
    context_.options.on_guard_lost(spec_.label);
  await_strays();
}

void child::await_strays() {
  if (!context_.kill_strays(pid_)) {
    finish();
    return;
  }
  context_.loop.arm(leftover_timer_, context_.loop.now() + stray_pause,
                    [this] { await_strays(); });
}

void child::finish() {
  phase_ = phase::gone;
  leftover_timer_.reset();
  server_.reset();
  while (captured_ && read_captured()) {
    // nop
  }
  capture_watch_.reset();
  for (auto& pump : pumps_) {
    if (!result_.daemons.empty()) {
      context_.keep_daemon_pump(std::move(pump));
      continue;
    }
    pump->drain();
    if (!pump->done())
      context_.keep_pump(std::move(pump));
  }
  pumps_.clear();
  auto logs = std::exchange(prepared_, {}).logs;
  if (logs.empty()) {
    report_exit();
    return;
  }
  // The file must be complete before the next run appends to it.
  for (; logs.size() > 1; logs.pop_back())
    context_.relay->flush(logs.back(), [] {});
  context_.relay->flush(logs.back(), [this, inbox = context_.loop.inbox()] {
    inbox->post([this] { report_exit(); });
  });
}

child_exit child::declared_result() const {
  auto result = result_;
  if (result.how != child_exit::kind::exited || result.code != 0)
    return result;
  // After a stop, incomplete work has not failed.
  if (has_reported_failure_
      || (is_complete_ == false && !result.stop_requested)) {
    result.code = 1;
    result.detail = "the command exited with 0, but has reported that its "
                    "work failed or is incomplete";
  } else {
    result.is_complete = is_complete_;
  }
  return result;
}

void child::report_exit() {
  if (!left_over_.empty() && !result_.stop_requested
      && context_.options.on_left_over) {
    std::vector<std::string> names;
    for (auto& [pid, name] : left_over_)
      names.push_back(name_with_pid(name, pid));
    if (left_over_.size() == max_names)
      names.emplace_back("possibly more");
    context_.options.on_left_over(spec_.label, names);
  }
  if (auto tell = std::exchange(events_.on_exit, nullptr))
    tell(declared_result());
  context_.on_gone(id_);
}

} // namespace leasehold::process
