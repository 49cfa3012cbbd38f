// SPDX-License-Identifier: Apache-2.0
#include "leasehold/lease_actor.hpp"

#include "leasehold/backend/actor_port.hpp"
#include "leasehold/compat/placement.hpp"
#include "leasehold/fleet/places.hpp"
#include "leasehold/lease/acquirer.hpp"
#include "leasehold/lease/contender.hpp"
#include "leasehold/lease/outbox.hpp"
#include "leasehold/protocol/run_end.hpp"
#include "leasehold/renewal/hold.hpp"
#include "leasehold/renewal/renewal.hpp"

#include <algorithm>
#include <functional>
#include <memory>
#include <unordered_map>
#include <utility>
#include <vector>

namespace leasehold {

namespace internal {

namespace {

using std::chrono::duration_cast;

caf::error fenced_error(const token& tok) {
  return fail(ec::fenced, printable(tok.work_id()) + " is no longer held by "
                            + printable(tok.holder_id()) + " with token "
                            + std::to_string(tok.number()));
}

void answer(caf::typed_response_promise<confirmation>& promise,
            const token& tok, const backend::outcome& got) {
  if (!promise.pending())
    return;
  if (got.ok())
    promise.deliver(confirmation{got.expires_us});
  else if (got.code == ec::fenced)
    promise.deliver(fenced_error(tok));
  else
    promise.deliver(to_error(got));
}

auto placement_for(const lease_options& options) {
  return options.own_threads ? own_thread : nullptr;
}

} // namespace

/// See lease_actor. Tracks the leases that this process holds and serves the
/// calls that take a token; the acquirer handles everything before the grant.
class lease : public lease_impl::base {
public:
  lease(caf::actor_config& cfg, backend_actor store, lease_options options)
    : lease_impl::base(cfg), facts{store.address(), options.store_timeout,
                                   options.ttl,     options.holder_id,
                                   options.contact, options.peers},
      options_(std::move(options)), outbox_(this, std::move(store), options_),
      acquirer_(this, outbox_, options_,
                std::bind_front(&lease::install, this)),
      watches_(this) {
    // nop
  }

  const char* name() const override {
    return "leasehold.lease";
  }

  const fleet::lease_facts facts;

  /// See internal::mark_fenced.
  void mark_fenced(const token& tok) {
    if (auto* entry = find(tok); entry != nullptr && !entry->stopped)
      lose(*entry, ec::fenced, ec::none, detail_of(fenced_error(tok)));
  }

protected:
  behavior_type make_behavior() override {
    spawn_renewal();
    return exit_aware(
      this,
      [this](caf::exit_msg& msg) {
        end_holds(msg.reason);
        quit(std::move(msg.reason));
      },
      [this](acquire_request& x) -> caf::result<grant> {
        if (is_remote(this, current_sender()))
          return local_only_error(x.work_id);
        prune();
        return x.places == 0 ? acquirer_.start(x) : contend(x);
      },
      [this](const cancel_acquire& x) {
        acquirer_.cancel(x);
        for (auto [pos, end] = contenders_.equal_range(x.ticket);
             pos != end && x.ticket != 0; ++pos)
          post_anon(pos->second, x);
      },
      [this](const keep_request& x) -> caf::result<confirmation> {
        auto* entry = find(x.tok);
        if (entry == nullptr || entry->stopped || !entry->hold)
          return fail(ec::lease_expired, printable(x.tok.work_id())
                                           + " is no longer held with token "
                                           + std::to_string(x.tok.number())
                                           + "; acquire it again");
        if (auto why = loss_error(x.tok))
          return why;
        entry->managed = true;
        send_keep(*entry);
        return confirmation{x.tok.expires_us()};
      },
      [this](const stop_request& x) {
        if (auto* entry = find(x.tok))
          stop(*entry);
      },
      [this](read_request& x) {
        return x.note ? annotate(x.tok, *x.note) : read(x);
      },
      [this](checkpoint_request& x) { return checkpoint(x); },
      [this](renew_request& x) { return renew(x); },
      [this](release_request& x) { return release(x); },
      [this](forget_request& x) { return forget(x); },
      [this](const flush&) { outbox_.on_flush(); },
      [this](const wake&) {
        acquirer_.on_wake();
        outbox_.on_wake();
      },
      [this](const freed& x) {
        acquirer_.on_notification(x);
        for (auto& each : contenders_)
          post_anon(each.second, x);
      });
  }

  void on_exit() override {
    // Empty after an exit message; otherwise it failed or was abandoned.
    for (auto& [work_id, entry] : held_)
      if (entry.hold)
        caf::anon_send_exit(entry.hold, caf::exit_reason::user_shutdown);
    held_.clear();
    caf::anon_send_exit(renewal_, caf::exit_reason::user_shutdown);
    contenders_.clear();
    acquirer_.close();
    outbox_.close();
    renewal_ = nullptr;
  }

private:
  /// Shared between the store callback and loss handling; the first one
  /// answers.
  using promise_ptr
    = std::shared_ptr<caf::typed_response_promise<confirmation>>;

  /// A granted lease. The entry survives a loss, so that late calls with its
  /// token are refused locally, until the token is released or forgotten or the
  /// work ID is granted again.
  struct held {
    token tok;
    lease_window_ptr window;
    lease_terms_ptr terms;
    /// Null once it ended.
    hold_actor hold;
    /// What its RENEWAL knows it by.
    caf::actor_id hold_id = 0;
    bool managed = true;
    /// Managed renewal was ended on purpose: windows no longer decide.
    bool stopped = false;
    /// The sequence number of the last checkpoint.
    std::int64_t sequence = 0;
    /// A release with this mode got no answer.
    exit_mode unanswered_release = exit_mode::none;
    /// The last that its holder has stored; mostly null.
    std::unique_ptr<const run_note> note;
    /// Replies deferred until the HOLD is down, so that a worker gets its down
    /// message first.
    std::vector<std::function<void()>> after_down;
    /// Calls in flight. A loss fails them at once, so that their callers do not
    /// keep working while the store is silent.
    std::vector<promise_ptr> pending;
  };

  caf::result<grant> contend(acquire_request& request) {
    if (auto problem
        = fleet::semaphore_problem(request.work_id, request.places);
        !problem.empty())
      return fail(ec::invalid_argument, std::move(problem));
    if (request.wait)
      acquirer_.subscribe();
    auto pos = contenders_.emplace(
      request.ticket, spawn_contender(system(), lease_actor{lease_impl{this}},
                                      options_.random));
    watches_.add(this, pos->second,
                 [this, pos](const caf::error&) { contenders_.erase(pos); });
    return post(this, std::move(request)).delegate(pos->second);
  }

  // -- held leases ------------------------------------------------------------

  /// See acquirer::installer.
  std::optional<grant> install(const token& tok, const lease_terms_ptr& terms,
                               bool managed, backend::outcome& got,
                               const send_time& sent) {
    auto& work_id = tok.work_id();
    if (auto pos = held_.find(work_id); pos != held_.end()) {
      // A new grant proves that the older token is superseded.
      lose(pos->second, ec::fenced, ec::none, "acquired again by this process");
      erase(work_id);
    }
    // A repeated request may be answered with a grant that is older than it.
    auto lasts = std::min(terms->ttl, duration{got.expires_us - got.now_us});
    auto until = sent.window + lasts - terms->margin;
    if (options_.clock->now() >= until)
      return std::nullopt;
    held x;
    x.tok = tok;
    x.managed = managed;
    x.terms = terms;
    x.window = std::make_shared<lease_window>(*options_.clock, until);
    x.hold = make_passive<hold, hold_actor>(system(), x.tok);
    x.hold_id = x.hold.id();
    // The first monitor is notified last: see held::after_down.
    watches_.add(this, x.hold, [this, tok, id = x.hold_id](const caf::error&) {
      on_hold_down(tok, id);
    });
    send_keep(x);
    grant result{x.tok, std::move(got.previous), x.hold, x.window};
    held_.emplace(work_id, std::move(x));
    return result;
  }

  /// This is also how the LEASE learns of a loss that its RENEWAL found.
  void on_hold_down(const token& tok, caf::actor_id id) {
    auto* entry = find(tok);
    // After a failover, a unit may be granted the same number again.
    if (entry == nullptr || entry->hold_id != id)
      return;
    entry->hold = nullptr;
    if (auto why = entry->window->why_lost(); why != ec::none)
      report_loss(*entry, why);
    entry->pending.clear();
    for (auto& answer : std::exchange(entry->after_down, {}))
      answer();
  }

  /// Tells the history, and the callers that wait for the store.
  void report_loss(const held& x, ec why) {
    outbox_.annotate(x.tok, loss_note(why, x.note ? *x.note : run_note{}));
    auto error = why == ec::fenced
                   ? fenced_error(x.tok)
                   : fail(why,
                          printable(x.tok.work_id())
                            + " was lost before the store answered",
                          ec::unknown_outcome);
    for (auto& promise : x.pending)
      promise->deliver(error);
  }

  void end_holds(const caf::error& reason) {
    for (auto& [work_id, entry] : held_) {
      if (entry.hold)
        send_exit(entry.hold, reason);
      for (auto& answer : entry.after_down)
        answer();
    }
    held_.clear();
  }

  /// Drops stale entries, which pile up if work IDs are used only once.
  void prune() {
    auto known = [this] { return held_.size() + acquirer_.unresolved(); };
    // The threshold doubles, which amortizes the scan.
    if (known() < prune_at_)
      return;
    std::erase_if(held_, [](const auto& x) {
      auto& entry = x.second;
      return !entry.hold && entry.pending.empty() && entry.after_down.empty()
             && entry.window->until_end() < -entry.terms->ttl;
    });
    acquirer_.prune();
    prune_at_ = std::max<std::size_t>(1000, 2 * known());
  }

  // -- RENEWAL ----------------------------------------------------------------

  void send_keep(const held& x) {
    post(this, keep{x.tok, x.hold, x.window, x.terms, x.managed})
      .send(renewal_);
  }

  void spawn_renewal() {
    renewal_ = spawn_placed<renewal>(system(), placement_for(options_),
                                     outbox_.store(), address(), options_);
    watches_.add(this, renewal_,
                 [this](const caf::error&) { replace_renewal(); });
  }

  /// Replaces a crashed RENEWAL and passes it all held leases.
  void replace_renewal() {
    spawn_renewal();
    for (auto& [work_id, entry] : held_)
      if (entry.hold && !entry.stopped)
        send_keep(entry);
  }

  // -- operations with a token ------------------------------------------------

  held* find(const token& tok) {
    auto pos = held_.find(tok.work_id());
    if (pos == held_.end() || pos->second.tok.number() != tok.number())
      return nullptr;
    return &pos->second;
  }

  /// Removes an entry and sends its deferred replies.
  void erase(const std::string& work_id) {
    auto node = held_.extract(work_id);
    if (!node.empty())
      for (auto& answer : node.mapped().after_down)
        answer();
  }

  /// Why a call with `tok` must not reach the store; no error if it may.
  caf::error loss_error(const token& tok) {
    auto* entry = find(tok);
    if (entry == nullptr || entry->stopped)
      return {};
    auto why = entry->window->why_lost();
    if (why == ec::none)
      return {};
    if (why == ec::fenced)
      return fenced_error(tok);
    return fail(why,
                printable(tok.work_id())
                  + " was lost by this process; its token is no longer valid");
  }

  /// Answers with `why`, after the HOLD is down.
  caf::result<confirmation> refuse(const token& tok, caf::error why) {
    auto* entry = find(tok);
    if (entry == nullptr || !entry->hold)
      return why;
    // A worker must get its down message first.
    lose(*entry, entry->window->why_lost(), ec::none, {});
    auto promise = make_response_promise<confirmation>();
    entry->after_down.push_back(
      [promise, why]() mutable { promise.deliver(std::move(why)); });
    return promise;
  }

  caf::result<confirmation> checkpoint(checkpoint_request& request) {
    if (auto why = loss_error(request.tok))
      return refuse(request.tok, std::move(why));
    auto* entry = find(request.tok);
    auto sequence = entry != nullptr ? ++entry->sequence : 0;
    auto size = request.state ? request.state->size() : 0;
    auto ttl = entry != nullptr ? entry->terms->ttl : options_.ttl;
    auto op = backend::operation::checkpoint(
      request.tok, ttl, std::move(request.state), sequence);
    // The IDs of our own tokens were checked at acquisition. The size limit is
    // ours to enforce: a user's store may have another one, or none.
    if (entry == nullptr || size > options_.max_state_bytes)
      if (auto bad = check(op, options_.max_state_bytes); !bad.ok())
        return to_error(bad);
    auto promise = make_promise(entry);
    outbox_.submit(std::move(op), [this, promise, size,
                                   tok = request.tok](backend::outcome& got,
                                                      const send_time& sent) {
      options_.observer->on_checkpoint(tok, size, outbox_.info_of(got, sent));
      settle(tok, "Checkpoint", got, sent, promise);
    });
    return *promise;
  }

  caf::result<confirmation> renew(renew_request& request) {
    // Look the entry up only once: among thousands, each lookup is a cache
    // miss.
    auto* known = find(request.tok);
    if (known != nullptr && !known->window->held())
      if (auto why = loss_error(request.tok))
        return refuse(request.tok, std::move(why));
    auto ttl = known != nullptr ? known->terms->ttl : options_.ttl;
    auto promise = make_promise(known);
    outbox_.submit(
      backend::operation::renew(request.tok, ttl),
      [this, promise, tok = request.tok,
       window = known != nullptr ? known->window : nullptr](
        backend::outcome& got, const send_time& sent) {
        auto margin
          = window ? window->left() : std::chrono::nanoseconds::zero();
        options_.observer->on_renew(tok, 1, duration_cast<duration>(margin),
                                    outbox_.info_of(got, sent));
        settle(tok, "Renew", got, sent, promise);
      });
    return *promise;
  }

  caf::result<confirmation> release(release_request& request) {
    auto* known = find(request.tok);
    auto valid = known != nullptr && is_declarable(request.exit);
    auto repeat = valid && known->unanswered_release == request.exit;
    auto op = backend::operation::release(request.tok, request.exit, repeat);
    op.reason = request.reason;
    auto op_note = op.note = encode_note(request.note);
    // Cannot be left to the store: an invalid mode must not stop the renewal.
    if (!valid)
      if (auto bad = check(op, options_.max_state_bytes); !bad.ok())
        return to_error(bad);
    if (known != nullptr)
      stop(*known);
    auto promise = make_promise(nullptr);
    outbox_.submit(
      std::move(op),
      [this, promise, tok = request.tok, mode = request.exit,
       note = op_note](backend::outcome& got, const send_time& sent) {
        options_.observer->on_release(tok, mode, outbox_.info_of(got, sent));
        note_release(tok, got.code, note);
        if (auto* entry = find(tok)) {
          if (got.code == ec::unknown_outcome)
            entry->unanswered_release = mode;
          else if (is_released(got.code))
            erase(tok.work_id());
        }
        settle(tok, "Release", got, sent, promise);
        if (got.ok())
          acquirer_.on_free(tok.work_id());
      });
    acquirer_.hand_off(request.tok.work_id());
    return *promise;
  }

  /// A lease whose release fails will lapse, which must not look like a crash.
  void note_release(const token& tok, ec code, const std::string& sent) {
    if (code == ec::none)
      return outbox_.forget_note(tok);
    auto note = loss_note(code, decode_note(sent));
    if (is_outage(code))
      outbox_.annotate_later(tok, note);
    else if (is_released(code))
      outbox_.annotate(tok, note);
  }

  caf::result<confirmation> forget(forget_request& request) {
    if (auto* entry = find(request.tok))
      stop(*entry);
    auto promise = make_promise(nullptr);
    outbox_.submit(
      backend::operation::forget(request.tok),
      [this, promise, tok = request.tok](backend::outcome& got,
                                         const send_time& sent) {
        options_.observer->on_forget(tok, outbox_.info_of(got, sent));
        if (find(tok) != nullptr && (got.ok() || got.code == ec::fenced))
          erase(tok.work_id());
        settle(tok, "Forget", got, sent, promise);
        if (got.ok())
          acquirer_.on_free(tok.work_id());
      });
    return *promise;
  }

  caf::result<prior> annotate(const token& tok, run_note note) {
    auto promise = make_response_promise<prior>();
    if (auto* entry = find(tok)) {
      if (!note.standing && entry->note && entry->note->standing)
        note = with_start(std::move(note), *entry->note);
      entry->note = std::make_unique<run_note>(note);
    }
    outbox_.annotate(
      tok, note, [promise](backend::outcome& got, const send_time&) mutable {
        // A store that knows no notes has read the record instead.
        if (got.ok() || got.code == ec::fenced)
          promise.deliver(prior{});
        else
          promise.deliver(to_error(got));
      });
    return promise;
  }

  caf::result<prior> read(read_request& request) {
    auto promise = make_response_promise<prior>();
    outbox_.submit(backend::operation::read(request.tok),
                   [this, promise, tok = request.tok](
                     backend::outcome& got, const send_time& sent) mutable {
                     options_.observer->on_read_checkpoint(
                       tok, got.previous, outbox_.info_of(got, sent));
                     if (got.ok())
                       promise.deliver(std::move(got.previous));
                     else if (got.code == ec::fenced)
                       promise.deliver(fenced_error(tok));
                     else
                       promise.deliver(to_error(got));
                   });
    return promise;
  }

  /// Creates a promise that a loss of `x`, if not null, fails early.
  promise_ptr make_promise(held* x) {
    auto result = std::make_shared<caf::typed_response_promise<confirmation>>(
      make_response_promise<confirmation>());
    if (x != nullptr && x->hold)
      x->pending.push_back(result);
    return result;
  }

  /// Ends managed renewal and the HOLD, normally. A token that was lost before
  /// stays dead.
  void stop(held& x) {
    if (x.stopped)
      return;
    if (auto why = x.window->why_lost(); why != ec::none) {
      // Already lost: the HOLD must end with the loss, not normally.
      if (x.hold)
        lose(x, why, ec::none, {});
      return;
    }
    x.stopped = true;
    post(this, drop_hold{x.hold_id, {}}).send(renewal_);
    if (x.hold)
      send_exit(x.hold, caf::error{});
  }

  /// Marks the window, and has the RENEWAL end the HOLD: the lease is lost.
  void lose(held& x, ec cause, ec also, const std::string& detail) {
    x.window->lose(cause);
    post_anon(renewal_,
              drop_hold{x.hold_id, {x.tok.number(), cause, also, detail}});
  }

  /// Applies what an answer says about the lease, then answers the caller.
  void settle(const token& tok, std::string_view operation,
              const backend::outcome& got, const send_time& sent,
              const promise_ptr& promise) {
    if (got.code == ec::fenced)
      options_.observer->on_fenced(tok, operation);
    auto* entry = find(tok);
    if (entry != nullptr)
      std::erase(entry->pending, promise);
    if (entry == nullptr || entry->stopped) {
      answer(*promise, tok, got);
      return;
    }
    if (got.ok()) {
      entry->window->extend(sent.window + entry->terms->window());
    } else if (got.code == ec::fenced) {
      lose(*entry, ec::fenced, ec::none, got.detail);
    } else if (got.code == ec::lease_expired) {
      lose(*entry, ec::lease_window_exhausted, ec::lease_expired, got.detail);
    } else if (auto why = entry->window->why_lost(); why != ec::none) {
      // The timer that watches the window may come late, after a suspend say.
      lose(*entry, why, ec::none, got.detail);
    }
    if (!got.ok() && entry->window->why_lost() != ec::none && entry->hold)
      entry->after_down.push_back(
        [got, tok, promise] { answer(*promise, tok, got); });
    else
      answer(*promise, tok, got);
  }

  lease_options options_;
  outbox outbox_;
  acquirer acquirer_;
  renewal_impl renewal_;
  watches watches_;
  /// A key is the work ID in the token of its entry.
  std::unordered_map<std::string_view, held> held_;
  /// By the ticket of their call.
  std::multimap<std::uint64_t, contender_actor> contenders_;
  std::size_t prune_at_ = 1000;
};

void mark_fenced(const lease_actor& whom, const token& tok) {
  object_of<lease>(whom)->mark_fenced(tok);
}

} // namespace internal

const fleet::lease_facts* fleet::facts_of(const lease_actor& lease) {
  auto* ours = internal::object_of<internal::lease>(lease);
  return ours != nullptr ? &ours->facts : nullptr;
}

backend_actor store_of(const lease_actor& lease) {
  const auto* facts = lease ? fleet::facts_of(lease) : nullptr;
  return facts != nullptr ? caf::actor_cast<backend_actor>(facts->store_address)
                          : backend_actor{};
}

spawned<lease_actor> spawn_lease(caf::actor_system& sys, backend_actor store,
                                 lease_options options) {
  if (!store)
    return fail(ec::nil_backend, {}, ec::config_invalid);
  if (auto err = check(options))
    return err;
  auto place = internal::placement_for(options);
  return lease_actor{internal::spawn_placed<internal::lease>(
    sys, place, std::move(store), completed(std::move(options)))};
}

} // namespace leasehold
