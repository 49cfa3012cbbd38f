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

class fleet_watch::observer final : public fleet::observer {
public:
  observer(fleet_watch& owner, const fleet::options& options,
           std::shared_ptr<pool_board> board)
    : owner_(owner), log_(owner.context_.log), pool_(options.name),
      schedule_(options.schedule), board_(std::move(board)) {
    // nop
  }

  void on_view(const fleet::view& all) override {
    owner_.note(all);
    if (!schedule_ || all.now_us < next_due_us_)
      return;
    next_due_us_ = schedule_->next(all.now_us);
    board_->note_next_due(next_due_us_);
    log_.write(log_level::info, "scheduled",
               {{"pool", pool_}, {"next", rfc3339(next_due_us_)}});
  }

  void on_share(std::uint32_t members, std::uint32_t share) override {
    board_->note_share(members, share);
    // The share alone changes with every unit that retires.
    auto is_news = std::exchange(members_, members) != members;
    log_.write(is_news ? log_level::info : log_level::debug, "share",
               {{"pool", pool_},
                {"members", std::to_string(members)},
                {"share", std::to_string(share)}});
  }

  void on_elsewhere(std::string_view work_id) override {
    board_->note_elsewhere(work_id);
  }

  void on_interrupt(std::string_view work_id, release_reason reason,
                    std::string_view detail) override {
    board_->note_interrupt(reason);
    log_.write(log_level::info, "interrupted",
               {{"pool", pool_},
                {"work", std::string{work_id}},
                {"reason", to_string(reason)},
                {"detail", std::string{detail}}});
  }

  void on_warning(ec code, std::string_view detail) override {
    // The check at startup has said so.
    if (code == ec::schema_outdated
        && owner_.store_.schema != config::schema_policy::off)
      return;
    log_.write(log_level::warning, "fleet_limited",
               {{"pool", pool_},
                {"error", to_string(code)},
                {"detail", std::string{detail}}});
  }

private:
  fleet_watch& owner_;
  logger& log_;
  std::string pool_;
  std::optional<fleet::schedule> schedule_;
  std::shared_ptr<pool_board> board_;
  std::int64_t next_due_us_ = 0;
  std::uint32_t members_ = 1;
};

class fleet_watch::reader : public caf::event_based_actor {
public:
  reader(caf::actor_config& cfg, fleet_watch* owner, backend_actor store)
    : caf::event_based_actor(cfg), owner_(owner), store_(std::move(store)) {
    // nop
  }

  const char* name() const override {
    return "leasehold.fleet_reader";
  }

protected:
  caf::behavior make_behavior() override {
    look();
    return {[this](const internal::wake&) { look(); }};
  }

  void on_exit() override {
    store_ = nullptr;
  }

private:
  void look() {
    if (owner_->is_fresh())
      return look_later();
    list_request query;
    query.query = fleet::view_query();
    post(this, std::move(query))
      .request(store_, 2 * owner_->store_.timeout)
      .then(
        [this](const backend::listing& got) {
          if (got.code == ec::none)
            owner_->note(fleet::to_view(got));
          look_later();
        },
        [this](const caf::error&) { look_later(); });
  }

  void look_later() {
    post(this, internal::wake{}).delay(view_interval).send(caf::actor{this});
  }

  fleet_watch* owner_;
  backend_actor store_;
};

fleet::options fleet_watch::options_for(const config::pool& x,
                                        std::shared_ptr<pool_board> board) {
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
  result.observer = std::make_shared<observer>(*this, result, std::move(board));
  return result;
}

caf::actor fleet_watch::spawn_reader(caf::actor_system& sys,
                                     const backend_actor& store) {
  return caf::actor{sys.spawn<reader>(this, store)};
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
