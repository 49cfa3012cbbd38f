// SPDX-License-Identifier: Apache-2.0
#include "leasehold/run/command_actors.hpp"

#include "leasehold/backend_actor.hpp"
#include "leasehold/caf_extensions/callbacks.hpp"
#include "leasehold/log/supervisor_log.hpp"
#include "leasehold/process/signals.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/text/output.hpp"

#include <unistd.h>

#include <stdexcept>
#include <utility>

namespace leasehold::app {

signal_sets::signal_sets() {
  auto all = deadly_signals();
  for (auto number : {SIGTERM, SIGINT, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2,
                      SIGWINCH, SIGTSTP, SIGTTIN})
    all.push_back(number);
  for (auto number : all)
    (is_signal_ignored(number) ? ignored : handled).push_back(number);
}

process::supervisor_options supervisor_options_for(const run_settings& settings,
                                                   logger& log) {
  process::supervisor_options options;
  options.max_state_bytes = default_max_state_bytes;
  options.owns_all_children = true;
  if (!settings.quiet && isatty(STDERR_FILENO) != 0)
    options.on_rest_waits = [](const std::string& label, duration left) {
      print_diagnostic(
        formatted("the command for {} has exited; waiting up to {} for the "
                  "processes it left behind (Ctrl-C stops them)",
                  internal::printable(label), internal::format_duration(left)));
    };
  log_supervisor_problems(options, log);
  return options;
}

lease_options lease_options_for(const run_settings& settings) {
  lease_options options;
  options.holder_id = settings.holder;
  options.contact = settings.contact;
  options.ttl = settings.ttl;
  options.renew = settings.renew;
  options.margin = settings.margin;
  options.store_timeout = settings.store_timeout;
  return options;
}

command_actors::command_actors(const backend::store_source& source,
                               lease_options options) {
  if (auto err = cfg_.apply(
        {"caf.scheduler.policy=sharing", "caf.scheduler.max-threads=2"}))
    throw std::runtime_error("cannot configure the actor system: "
                             + render(err));
  auto& sys = sys_.emplace(cfg_);
  auto open = [&source] { return source.open(); };
  store_ = own(source.single_writer() ? spawn_backend(sys, open())
                                      : internal::spawn_backends(sys, open, 1));
  lease_ = own(*spawn_lease(sys, store_, std::move(options)));
}

command_actors::~command_actors() {
  for (; !owned_.empty(); owned_.pop_back())
    caf::anon_send_exit(owned_.back(), caf::exit_reason::kill);
}

void command_actors::after_releases(const std::function<void()>& then) const {
  internal::ask_then<confirmation>(internal::releases_of(lease_),
                                   internal::await_releases{},
                                   [then](const auto&) { then(); });
}

} // namespace leasehold::app
