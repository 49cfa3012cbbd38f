// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend/shared_sessions.hpp"

#include "leasehold/backend/calls.hpp"
#include "leasehold/backend/catalogue.hpp"
#include "leasehold/support/full_store.hpp"
#include "leasehold/support/lent_call.hpp"
#include "leasehold/support/threads.hpp"

#include <algorithm>
#include <condition_variable>
#include <functional>
#include <mutex>

namespace leasehold::internal {

namespace {

/// Returns the failure in `got` if the connection may be its cause. A refused
/// login is `store_failed`.
template <class Result>
backend::outcome fault_in(const Result& got) {
  if (!is_outage(got.code) && got.code != ec::store_failed)
    return {};
  return failed_with<backend::outcome>(got.code, got.detail);
}

backend::outcome fault_in(const std::vector<backend::outcome>& all) {
  auto is_answer = [](auto& x) { return x.ok() || fault_in(x).ok(); };
  if (all.empty() || std::ranges::any_of(all, is_answer))
    return {};
  auto in_doubt
    = std::ranges::find(all, ec::unknown_outcome, &backend::outcome::code);
  return fault_in(in_doubt != all.end() ? *in_doubt : all.front());
}

/// Whether the server is there, but has turned the call away.
bool is_turned_away(const backend::outcome& fault) {
  return fault.code == ec::store_failed
         || (fault.code == ec::unavailable
             && says_server_is_full(fault.detail));
}

backend::listing probe_session(backend::store& x) {
  return x.list(probe_query());
}

/// Decides which session each call gets. Thread-safe.
class session_lender {
public:
  enum class health : std::uint8_t {
    /// It has never answered, or has failed a probe.
    closed,
    /// It or another session has failed a call since its last answer.
    doubtful,
    working,
  };

  struct session {
    backend::store_ptr store;
    health state = health::closed;
    bool is_busy = false;
    bool is_probed = false;
    bool has_ever_worked = false;
    /// Its last call was turned away.
    bool is_refused = false;
    std::thread prober;
  };

  /// A call that needs a session.
  struct claim {
    session& own;
    /// The call may take so long that it loses its connection.
    bool is_heavy;
    bool has_checkpoint = false;
    bool needs_no_connection = false;
    /// Stays null if the call has waited for a connection in vain.
    session* given = nullptr;
    std::optional<std::string> outage{};
    std::condition_variable decided{};
  };

  explicit session_lender(std::size_t count) : sessions(count) {
    // nop
  }

  ~session_lender() {
    for (auto& x : sessions)
      if (x.prober.joinable())
        x.prober.join();
  }

  /// Waits for a session. Returns false if there is an `outage` instead, or a
  /// lent call would have to wait.
  bool take(claim& call) {
    std::unique_lock guard{mtx_};
    if (call.own.state != health::working || call.own.is_busy)
      start_probes(call);
    if (!serve(call) && !lent_call::leave()) {
      waiting_.push_back(&call);
      call.decided.wait(guard, [&] { return call.given || call.outage; });
    }
    return call.given != nullptr;
  }

  /// Calls `fn` on a session that is marked as busy, and frees that session
  /// unless a lent call was left there.
  template <class F>
  auto use(session& x, F fn) try {
    auto result = fn(*x.store);
    if (!lent_call::was_left())
      give_back(x, fault_in(result));
    return result;

  } catch (const std::exception&) {

    give_back(x, {});
    throw;
  }

  /// Whether a session other than `x` may have a connection.
  bool has_alternative_to(const session& x) {
    std::lock_guard guard{mtx_};
    return is_other_open(x);
  }

  std::vector<session> sessions;
  std::atomic<bool> only_waits{true};

private:
  bool is_for_renewals(const session& x) const {
    return &x == &sessions.back();
  }

  bool is_other_open(const session& x) const {
    return std::ranges::any_of(
      sessions, [&](auto& y) { return &y != &x && y.state != health::closed; });
  }

  /// Whether `call` can rely on `x` without a new connection.
  bool suits(const session& x, const claim& call) const {
    if (&x == &call.own || x.state == health::closed)
      return x.state == health::working;
    if (is_for_renewals(x))
      return x.state == health::working && !is_other_open(x) && !call.is_heavy
             && !(call.has_checkpoint && spares_renewals_);
    // A session whose calls keep timing out on a locked record stays doubtful,
    // and may still have the only connection. But its probe may hang at a
    // former primary, so a call waits for that only if it cannot connect
    // itself.
    return x.state == health::working
           || (call.own.state == health::closed
               && (!x.is_probed || call.own.is_refused));
  }

  /// Returns a session for `call`, which is a free one if possible.
  session& choose(const claim& call) {
    auto* best = suits(call.own, call) ? &call.own : nullptr;
    for (auto& x : sessions)
      if ((best == nullptr || best->is_busy) && suits(x, call))
        best = &x;
    if (best != nullptr)
      return *best;
    // The first session may have the connection of the schema check.
    auto& first = sessions.front();
    return only_waits || !first.has_ever_worked ? first : call.own;
  }

  bool serve(claim& call) {
    auto& x = choose(call);
    if (x.is_busy)
      return false;
    x.is_busy = true;
    call.given = &x;
    return true;
  }

  void start_probes(const claim& call) {
    // A probe may have failed on a locked table, and kept its connection.
    auto is_alone = !is_other_open(call.own);
    for (auto& x : sessions)
      if (is_alone && call.own.is_refused && x.has_ever_worked && !x.is_refused)
        start_probe(x);
    if (is_alone && call.own.state != health::working)
      return;
    // After a failover, each idle connection would cost a call its timeout. So
    // they are all tested at once, and the call takes the first that answers.
    for (auto& x : sessions)
      if (x.state == health::doubtful)
        start_probe(x);
    auto& chosen = choose(call);
    auto is_served = chosen.state == health::working && !chosen.is_busy
                     && !is_for_renewals(call.own) && !is_for_renewals(chosen);
    if (only_waits || is_served)
      return;
    if (call.own.state == health::closed)
      return start_probe(call.own);
    // Another call has borrowed this call's session, for want of its own.
    auto spare = std::ranges::find(sessions, health::closed, &session::state);
    if (call.own.state == health::working && spare < sessions.end() - 1)
      start_probe(*spare);
  }

  void start_probe(session& x) try {
    if (x.is_busy)
      return;
    if (x.prober.joinable())
      x.prober.join();
    x.prober = start_thread([this, &x] {
      try {
        use(x, probe_session);
      } catch (const std::exception&) {
        // The next call reports a store that throws.
      }
    });
    x.is_busy = x.is_probed = true;

  } catch (const std::system_error&) {

    // Without a thread for the probe, the calls go on sharing what works.
  }

  void note_result(session& x, const backend::outcome& fault) {
    x.has_ever_worked |= fault.ok();
    x.is_refused = is_turned_away(fault);
    if (fault.ok())
      x.state = health::working;
    else if (x.is_probed)
      x.state = health::closed;
    else if (x.state == health::working)
      for (auto& each : sessions)
        each.state = std::min(each.state, health::doubtful);
    if (is_for_renewals(x))
      spares_renewals_ &= fault.ok();
    else if (fault.code == ec::unknown_outcome)
      spares_renewals_ = sessions.back().state != health::closed;
  }

  void give_back(session& x, const backend::outcome& fault) {
    std::lock_guard guard{mtx_};
    note_result(x, fault);
    x.is_busy = x.is_probed = false;
    std::erase_if(waiting_, [&](claim* call) {
      // The call has spent its time while this session tried to connect.
      if (is_outage(fault.code) && x.state == health::closed
          && !call->needs_no_connection && &choose(*call) == &x)
        call->outage = fault.detail;
      else if (!serve(*call))
        return false;
      call->decided.notify_one();
      return true;
    });
  }

  std::mutex mtx_;
  /// A call has lost its connection, while that of the renewals still works. So
  /// its retry could cost that connection too.
  bool spares_renewals_ = false;
  /// Oldest first.
  std::vector<claim*> waiting_;
};

/// The store that one BACKEND sees.
class shared_session final : public backend::store, public lendable_store {
public:
  shared_session(std::shared_ptr<session_lender> lender, std::size_t index)
    : lender_(std::move(lender)), own_(lender_->sessions[index]) {
    // nop
  }

  bool is_lendable() const noexcept override {
    const auto* x = dynamic_cast<const lendable_store*>(own_.store.get());
    return x != nullptr && x->is_lendable();
  }

  std::vector<backend::outcome>
  execute(std::span<const backend::operation> ops) override {
    if (&own_ == &lender_->sessions.back())
      lender_->only_waits = false;
    auto stores
      = [](auto& op) { return op.kind == backend::op_kind::checkpoint; };
    auto got = run<std::vector<backend::outcome>>(
      std::ranges::any_of(ops, has_large_state),
      std::ranges::any_of(ops, stores),
      [ops](auto& x) { return x.execute(ops); },
      [ops](const auto& why) {
        return std::vector(ops.size(),
                           failed_with<backend::outcome>(ec::unavailable, why));
      });
    for (std::size_t i = 0;
         lender_->only_waits && i < std::min(ops.size(), got.size()); ++i)
      if (got[i].ok() && !fleet::is_waiter_id(ops[i].work_id))
        lender_->only_waits = false;
    return got;
  }

  backend::listing list(const backend::list_query& query) override {
    return run_query(query.work_id.empty() && query.prefix.empty(),
                     [&](auto& x) { return x.list(query); });
  }

  backend::sweep_result sweep(const backend::sweep_query& query) override {
    return run_query(true, [&](auto& x) { return x.sweep(query); });
  }

  std::unique_ptr<backend::listener> listen(backend::on_freed tell) override {
    std::unique_ptr<backend::listener> result;
    session_lender::claim call{own_, false};
    call.needs_no_connection = true;
    if (!lender_->take(call))
      return nullptr;
    lender_->use(*call.given, [&](backend::store& x) {
      // The calls connect first, in case there is room for only one connection.
      auto got = probe_session(x);
      result = x.listen(std::move(tell));
      return got;
    });
    return result;
  }

private:
  template <class Result, class F, class Fail>
  Result run(bool is_heavy, bool has_checkpoint, F fn, Fail fail) {
    // A session finds out only in a call that its connection has ended. If it
    // gets no new one, the call moves to another session.
    for (auto is_first = true;; is_first = false) {
      session_lender::claim call{own_, is_heavy, has_checkpoint};
      call.given = std::exchange(left_on_, nullptr);
      if (call.given == nullptr && !lender_->take(call))
        return fail(call.outage.value_or(""));
      auto got = lender_->use(*call.given, fn);
      if (lent_call::was_left())
        left_on_ = call.given;
      if (left_on_ != nullptr || !is_first || !is_turned_away(fault_in(got))
          || !lender_->has_alternative_to(*call.given))
        return got;
    }
  }

  template <class F, class Result = std::invoke_result_t<F, backend::store&>>
  Result run_query(bool covers_table, F fn) {
    if (covers_table)
      lender_->only_waits = false;
    return run<Result>(covers_table, false, fn,
                       std::bind_front(failed_with<Result>, ec::unavailable));
  }

  const std::shared_ptr<session_lender> lender_;
  session_lender::session& own_;
  /// The session that stays busy for a lent call that was left.
  session_lender::session* left_on_ = nullptr;
};

} // namespace

std::vector<backend::store_ptr>
share_sessions(std::vector<backend::store_ptr> sessions) {
  if (!sessions.front()->may_wait())
    return sessions;
  auto lender = std::make_shared<session_lender>(sessions.size());
  for (std::size_t i = 0; i < sessions.size(); ++i)
    lender->sessions[i].store
      = std::exchange(sessions[i], std::make_unique<shared_session>(lender, i));
  return sessions;
}

} // namespace leasehold::internal
