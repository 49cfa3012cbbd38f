// SPDX-License-Identifier: Apache-2.0
#include "leasehold/process/supervisor.hpp"

#include "leasehold/process/child.hpp"
#include "leasehold/process/guard/descendants.hpp"
#include "leasehold/process/shortage.hpp"
#include "leasehold/process/signals.hpp"
#include "leasehold/process/start_pace.hpp"
#include "leasehold/support/threads.hpp"

#include <sys/epoll.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <list>
#include <map>
#include <system_error>
#include <thread>
#include <unordered_map>

using namespace std::chrono_literals;

namespace leasehold::process {

class supervisor::impl {
  friend supervisor;

public:
  impl(const runtime_folder& folder, supervisor_options options)
    : options_(std::move(options)), folder_(folder),
      sink_(loop_, options_.output_fd, options_.output_buffer_bytes,
            options_.on_output_lost),
      context_{loop_,
               sink_,
               codec_,
               relay_,
               options_,
               [this](auto pump) { keep(std::move(pump)); },
               [this](auto pump) { keep_for_daemons(std::move(pump)); },
               [this](child_id id) { on_gone(id); },
               [this](pid_t command) { return kill_strays(command); }} {
    // While SIGCHLD is ignored, the kernel discards exit statuses.
    if (app::is_signal_ignored(SIGCHLD))
      std::signal(SIGCHLD, SIG_DFL);
    // What a guard that was killed has cared for comes to us.
    adopt_orphans();
    if (options_.owns_all_children)
      watch_children();
    thread_ = internal::start_thread([this] { loop_.run(); });
  }

  ~impl() {
    inbox().post([this] { shut_down(); });
    thread_.join();
    codec_.stop();
    inbox().close();
  }

  /// A child that is still queued starts now, or never if `what` `ends` it.
  void post(child_id id, std::function<void(child&)> what, bool ends = false) {
    inbox().post([this, id, ends, what = std::move(what)] {
      dequeue(id, ends);
      if (auto at = children_.find(id); at != children_.end())
        what(*at->second);
    });
  }

private:
  mailbox& inbox() noexcept {
    return *loop_.inbox();
  }

  void watch_children() {
    ended_ = app::open_signalfd(app::signal_set({SIGCHLD}));
    ended_watch_
      = loop_.add(ended_.get(), EPOLLIN, [this](auto) { collect_ended(); });
  }

  void collect_ended() {
    signalfd_siginfo info;
    while (::read(ended_.get(), &info, sizeof(info)) > 0) {
      // Many may have ended at once.
    }
    for (pid_t pid; (pid = ::waitpid(-1, nullptr, WNOHANG)) > 0;)
      if (auto at = guards_.find(pid); at != guards_.end())
        at->second->forget_guard();
    // The kernel has walked all our children for that. Only orphans depend on
    // it, so the more there are, the less often.
    ended_watch_.change(0);
    loop_.arm(ended_timer_, loop_.now() + std::ssize(guards_) * 100us,
              [this] { ended_watch_.change(EPOLLIN); });
  }

  bool kill_strays(pid_t command) const {
    pid_list all;
    all.add_children(::getpid());
    auto left = !all.is_complete();
    for (auto pid : all) {
      // Others, too, lose their parents to process 1 of a container.
      auto is_ours = ::getpid() != 1 || ::getpgid(pid) == command
                     || ::getsid(pid) == command;
      if (!is_ours || guards_.contains(pid) || is_detached(pid))
        continue;
      ::kill(pid, SIGKILL);
      // One that has just ended may have left us children that are not listed.
      left |= ::waitpid(pid, nullptr, WNOHANG) >= 0;
    }
    return left;
  }

  void relay_output(prepared_child& x) {
    try {
      if (!relay_)
        relay_.emplace(options_.on_output_file_error);
      for (auto& log : x.logs)
        relay_->add(log);
    } catch (const std::system_error& error) {
      x.logs.clear();
      auto& failure = x.failure.emplace();
      failure.code = error.code().value();
      failure.detail = "cannot start the thread for output files: "
                       + explain_shortage(failure.code);
    }
  }

  // One in each round of the loop. Thousands of starts take many seconds, and
  // the children that run must be answered and stopped meanwhile.
  void start_next() {
    is_starting_ = !queued_.empty();
    if (!is_starting_)
      return;
    auto& window = queued_.begin()->second.spec.window;
    auto left = window ? window->until_end() : window_time::max();
    auto began = loop_.now();
    dequeue(queued_.begin()->first, ending_);
    auto now = loop_.now();
    if (auto pause = pause_after_start(now - began, left, queued_.size());
        pause > 0ms)
      loop_.arm(start_timer_, now + pause, [this] { start_next(); });
    else
      inbox().post([this] { start_next(); });
  }

  void dequeue(child_id id, bool is_cancelled) {
    auto entry = queued_.extract(id);
    if (!entry)
      return;
    auto& prepared = entry.mapped();
    if (!prepared.logs.empty())
      relay_output(prepared);
    if (is_cancelled && !prepared.failure)
      prepared.failure = child_exit{
        .code = ECANCELED, .stop_requested = true, .detail = "not started"};
    auto x = std::make_unique<child>(context_, id, std::move(prepared));
    auto& ref = *x;
    children_.emplace(id, std::move(x));
    ref.start();
    if (ref.guard() != 0)
      guards_.insert_or_assign(ref.guard(), &ref);
  }

  void on_gone(child_id id) {
    // Later: it is the child's own handler that tells us.
    inbox().post([this, id] {
      auto gone = children_.find(id);
      if (auto at = guards_.find(gone->second->guard());
          at != guards_.end() && at->second == gone->second.get())
        guards_.erase(at);
      children_.erase(gone);
      end_if_idle();
    });
  }

  struct kept_pump {
    std::unique_ptr<output_pump> pump;
    event_loop::timer timer;
  };

  void keep(std::unique_ptr<output_pump> pump) {
    watch_pump(pumps_.emplace(pumps_.end(), std::move(pump)), loop_.now());
  }

  void keep_for_daemons(std::unique_ptr<output_pump> pump) {
    std::erase_if(daemon_pumps_, [](auto& x) { return x->done(); });
    daemon_pumps_.push_back(std::move(pump));
  }

  void watch_pump(std::list<kept_pump>::iterator at, window_time since) {
    loop_.arm(at->timer, loop_.now() + 20ms, [this, at, since] {
      if (at->pump->done() || loop_.now() - since >= options_.drain_limit) {
        pumps_.erase(at);
        end_if_idle();
      } else {
        watch_pump(at, since);
      }
    });
  }

  void shut_down() {
    ending_ = true;
    flush_until_ = loop_.now() + options_.drain_limit;
    while (!queued_.empty())
      dequeue(queued_.begin()->first, true);
    for (auto& [id, x] : children_)
      x->kill();
    end_if_idle();
  }

  void end_if_idle() {
    if (!ending_ || !children_.empty() || !queued_.empty())
      return;
    for (auto& pump : std::exchange(daemon_pumps_, {})) {
      pump->drain();
      if (!pump->done())
        keep(std::move(pump));
    }
    if ((pumps_.empty() && sink_.pending() == 0)
        || loop_.now() >= flush_until_) {
      pumps_.clear();
      loop_.stop();
      return;
    }
    loop_.arm(end_timer_, loop_.now() + 5ms, [this] { end_if_idle(); });
  }

  supervisor_options options_;
  const runtime_folder& folder_;
  std::atomic<std::uint64_t> last_id_{0};
  event_loop loop_;
  output_sink sink_;
  task_thread codec_;
  std::optional<file_relay> relay_;
  child_context context_;
  std::map<child_id, prepared_child> queued_;
  bool is_starting_ = false;
  event_loop::timer start_timer_;
  std::map<child_id, std::unique_ptr<child>> children_;
  std::unordered_map<pid_t, child*> guards_;
  std::list<kept_pump> pumps_;
  std::vector<std::unique_ptr<output_pump>> daemon_pumps_;
  /// Tells that children have ended.
  descriptor ended_;
  event_loop::watch ended_watch_;
  event_loop::timer ended_timer_;
  event_loop::timer end_timer_;
  window_time flush_until_{0};
  bool ending_ = false;
  std::thread thread_;
};

supervisor::supervisor(const runtime_folder& folder, supervisor_options options)
  : impl_(std::make_unique<impl>(folder, std::move(options))) {
  // nop
}

supervisor::~supervisor() = default;

child_id supervisor::start(child_spec spec, child_events events) {
  auto id = child_id{++impl_->last_id_};
  auto prepared = std::make_shared<prepared_child>(
    prepare_child(id, std::move(spec), std::move(events), impl_->folder_));
  impl_->inbox().post([self = impl_.get(), id, prepared] {
    self->queued_.emplace(id, std::move(*prepared));
    if (!self->is_starting_)
      self->start_next();
  });
  return id;
}

void supervisor::stop(child_id id, std::string reason, int number) {
  impl_->post(
    id, [why = std::move(reason), number](child& x) { x.stop(why, number); },
    true);
}

void supervisor::kill(child_id id) {
  impl_->post(id, &child::kill, true);
}

void supervisor::spare_daemons(child_id id) {
  impl_->post(id, &child::spare_daemons);
}

void supervisor::signal(child_id id, int number) {
  impl_->post(id, [number](child& x) { x.signal(number); });
}

void supervisor::interrupt(child_id id) {
  impl_->post(id, &child::interrupt, true);
}

void supervisor::check_now(child_id id) {
  impl_->post(id, [](child& x) { x.check(); });
}

void supervisor::reopen_output_files() {
  impl_->inbox().post([&relay = impl_->relay_] {
    if (relay)
      relay->reopen();
  });
}

} // namespace leasehold::process
