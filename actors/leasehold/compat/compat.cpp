// SPDX-License-Identifier: Apache-2.0
//
// The non-template parts of compat/, so that includers do not compile them.
#include "leasehold/caf.hpp"
#include "leasehold/compat/placement.hpp"

#include <sstream>
#include <utility>

namespace leasehold {

std::string caf_version() {
  return std::to_string(CAF_MAJOR_VERSION) + '.'
         + std::to_string(CAF_MINOR_VERSION) + '.'
         + std::to_string(CAF_PATCH_VERSION);
}

void forget_system() {
#if LEASEHOLD_CAF_017
  caf::logger::set_current_actor_system(nullptr);
#else
  caf::logger::current_logger(nullptr);
#endif
}

caf::error shutdown_with(caf::message context) {
#if LEASEHOLD_CAF_017
  caf::error plain = caf::exit_reason::user_shutdown;
  return {plain.code(), plain.category(), std::move(context)};
#else
  return {caf::exit_reason::user_shutdown, std::move(context)};
#endif
}

caf::error detail::apply_settings(caf::actor_system_config& cfg,
                                  const std::vector<std::string>& settings) {
  std::vector<std::string> args;
  args.reserve(settings.size());
  for (auto& x : settings) {
    auto strip = LEASEHOLD_CAF_017 && x.starts_with("caf.");
    args.push_back("--" + x.substr(strip ? 4 : 0));
  }
  std::istringstream no_file;
  return cfg.parse(std::move(args), no_file);
}

void detail::pick_scheduler(caf::actor_system_config& cfg) {
  std::string root = LEASEHOLD_CAF_017 ? "" : "caf.";
  auto tuning
    = caf::get_if<caf::settings>(&cfg.content, root + "work-stealing");
  if (caf::get_if(&cfg.content, root + "scheduler.policy") != nullptr
      || (tuning && !tuning->empty()))
    return;
#if LEASEHOLD_CAF_017
  cfg.set("scheduler.policy", caf::atom("sharing"));
#else
  cfg.set("caf.scheduler.policy", "sharing");
#endif
}

#if LEASEHOLD_CAF_017

namespace {

// CAF's clock holds a strong reference to the receiver; this holds a weak one.
class relay : public caf::monitorable_actor {
public:
  relay(caf::actor_config& cfg, caf::actor_addr to)
    : caf::monitorable_actor(cfg), to_(std::move(to)) {
    // nop
  }

  void enqueue(caf::mailbox_element_ptr what,
               caf::execution_unit* host) override {
    if (auto to = caf::actor_cast<caf::strong_actor_ptr>(to_))
      to->enqueue(std::move(what), host);
  }

private:
  caf::actor_addr to_;
};

} // namespace

caf::actor reminder::make_relay(caf::actor_system& sys, caf::actor_addr to) {
  return make_passive<relay, caf::actor>(sys, std::move(to));
}

void caller_runs::add(caf::resumable* job, internal::placement* home) {
  turn_->jobs_.emplace_back(job, home);
}

void caller_runs::exec_later(caf::resumable* job) {
  if (takes_jobs(this))
    add(job);
  else
    system().scheduler().enqueue(job);
}

caller_runs::turn::turn(caller_runs& unit, caf::scoped_actor& self)
  : turn(unit, self.ptr()) {
  waiter_ = self.ptr();
}

caller_runs::turn::turn(caller_runs& unit, caf::local_actor* self)
  : unit_(&unit), self_(self), context_(self->context()),
    outer_(std::exchange(turn_, this)) {
  self->context(&unit);
}

caller_runs::turn::~turn() {
  leave();
  if (waiter_ == nullptr)
    self_->context(context_);
}

void caller_runs::turn::run(int more) {
  auto waits = [this] { return waiter_ && !waiter_->has_next_message(); };
  while (!jobs_.empty() && (waits() || more-- > 0)) {
    auto [job, home] = jobs_.front();
    jobs_.pop_front();
    if (job->resume(unit_, 1) == caf::resumable::resume_later)
      jobs_.emplace_back(job, home);
    else
      caf::intrusive_ptr_release(job);
  }
  leave();
}

void caller_runs::turn::leave() {
  if (turn_ == this)
    turn_ = outer_;
  for (auto [job, home] : std::exchange(jobs_, {}))
    if (home != nullptr)
      home->run(job, nullptr);
    else
      unit_->system().scheduler().enqueue(job);
}

#endif

} // namespace leasehold
