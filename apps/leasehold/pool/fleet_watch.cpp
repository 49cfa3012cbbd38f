// SPDX-License-Identifier: Apache-2.0
#include "leasehold/pool/fleet_watch.hpp"

#include "leasehold/store/choice.hpp"
#include "leasehold/text/fleet.hpp"

#include <set>
#include <tuple>
#include <utility>

namespace leasehold::app {

namespace {

constexpr std::chrono::seconds view_interval{2};

/// Logs the wishes in `some` that are not in `others`.
void log_wishes(logger& log, const std::vector<fleet::wish>& some,
                const std::vector<fleet::wish>& others, bool in_force) {
  std::set<std::tuple<fleet::wish_kind, std::string_view, std::int64_t>> known;
  for (auto& x : others)
    known.emplace(x.kind, x.subject, x.since_us);
  for (auto& x : some)
    if (!known.contains({x.kind, x.subject, x.since_us}))
      log.write(log_level::info, in_force ? "wish" : "wish_ended",
                {{"kind", to_string(x.kind)},
                 {"subject", subject_of(x)},
                 {"by", x.by},
                 {"reason", x.reason.empty() ? "-" : x.reason},
                 {"until", x.until_us == 0 ? "-" : rfc3339(x.until_us)}});
}

} // namespace

/// Reads the events of one pool that need the process's view or settings.
class fleet_watch::pool_reader {
public:
  pool_reader(fleet_watch& owner, const fleet::options& options,
              std::shared_ptr<pool_board> board)
    : owner_(owner), log_(owner.context_.log), pool_(options.name),
      schedule_(options.schedule), board_(std::move(board)) {
    // nop
  }

  void operator()(const event_view& x) {
    if (x.kind == event_kind::fleet_view)
      on_view(*x.view);
    else if (x.kind == event_kind::fleet_warning)
      on_warning(x.result);
  }

private:
  void on_view(const fleet::view& all) {
    owner_.note(all);
    if (!schedule_ || all.now_us < next_due_us_)
      return;
    next_due_us_ = schedule_->next(all.now_us);
    board_->note_next_due(next_due_us_);
    log_.write(log_level::info, "scheduled",
               {{"pool", pool_}, {"next", rfc3339(next_due_us_)}});
  }

  void on_warning(const result_info& x) {
    // The schema check at startup has logged this.
    if (x.code == ec::schema_outdated
        && owner_.store_.schema != config::schema_policy::off)
      return;
    log_.write(log_level::warning, "fleet_limited",
               {{"pool", pool_},
                {"error", to_string(x.code)},
                {"detail", std::string{x.detail}}});
  }

  fleet_watch& owner_;
  logger& log_;
  std::string pool_;
  std::optional<fleet::schedule> schedule_;
  std::shared_ptr<pool_board> board_;
  std::int64_t next_due_us_ = 0;
};

class fleet_watch::poller : public caf::event_based_actor {
public:
  poller(caf::actor_config& cfg, fleet_watch* owner, backend_actor store)
    : caf::event_based_actor(cfg), owner_(owner), store_(std::move(store)) {
    // nop
  }

  const char* name() const override {
    return "leasehold.fleet_reader";
  }

protected:
  caf::behavior make_behavior() override {
    poll();
    return {[this](const internal::wake&) { poll(); }};
  }

  void on_exit() override {
    store_ = nullptr;
  }

private:
  void poll() {
    if (owner_->is_fresh())
      return poll_later();
    list_request query;
    query.query = fleet::view_query();
    post(this, std::move(query))
      .request(store_, 2 * owner_->store_.timeout)
      .then(
        [this](const backend::listing& got) {
          if (got.code == ec::none)
            owner_->note(fleet::to_view(got));
          poll_later();
        },
        [this](const caf::error&) { poll_later(); });
  }

  void poll_later() {
    post(this, internal::wake{}).delay(view_interval).send(caf::actor{this});
  }

  fleet_watch* owner_;
  backend_actor store_;
};

fleet::options fleet_watch::options_for(const config::pool& x,
                                        const pool_watch& watched) {
  fleet::options result;
  result.name = x.name;
  result.weight = x.weight;
  if (x.share != config::share_mode::greedy)
    result.share = x.share == config::share_mode::move
                     ? fleet::share_mode::move
                     : fleet::share_mode::even;
  if (!x.schedule.cron.empty())
    result.schedule.emplace(x.schedule.cron, x.schedule.timezone);
  if (x.schedule.missed == config::missed_mode::skip)
    result.missed = fleet::missed_mode::skip;
  // A schedule that a reload adds must fail on plain locks, not be ignored.
  result.enabled = has_fencing_tokens(context_.source) || result.schedule;
  result.observer = stream_events_to(
    {pool_reader{*this, result, watched.board},
     std::bind_front(&event_stream::on_event, watched.events)});
  return result;
}

caf::actor fleet_watch::spawn_reader(caf::actor_system& sys,
                                     const backend_actor& store) {
  return caf::actor{sys.spawn<poller>(this, store)};
}

void fleet_watch::note(const fleet::view& all) {
  auto fresh = is_fresh();
  std::lock_guard guard{mtx_};
  // Pools may overtake each other, but the store's clock may also go back.
  if (fresh && all.now_us < seen_us_)
    return;
  seen_us_ = all.now_us;
  seen_at_ = std::chrono::steady_clock::now();
  context_.watch.note_view(all);
  log_wishes(context_.log, wishes_, all.wishes, false);
  log_wishes(context_.log, all.wishes, wishes_, true);
  wishes_ = all.wishes;
}

bool fleet_watch::is_fresh() {
  std::lock_guard guard{mtx_};
  return std::chrono::steady_clock::now() - seen_at_ < view_interval;
}

} // namespace leasehold::app
