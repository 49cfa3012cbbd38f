// SPDX-License-Identifier: Apache-2.0
#include "leasehold/lease_actor.hpp"

#include "leasehold/caf_extensions/placement.hpp"
#include "leasehold/lease/lease.hpp"
#include "leasehold/protocol/run_end.hpp"
#include "leasehold/renewal/hold.hpp"

#include <algorithm>
#include <set>

namespace leasehold {

namespace internal {

const char* lease::name() const {
  return "leasehold.lease";
}

void lease::note_fenced(const token& tok) {
  if (auto* entry = find(tok); entry != nullptr && !entry->stopped)
    lose(*entry, ec::fenced, ec::none, detail_of(fenced_error(tok)));
}

lease::behavior_type lease::make_behavior() {
  spawn_renewal();
  return exit_aware(
    this, [this](caf::exit_msg& msg) { wind_down(msg.reason); },
    [this](acquire_request& x) { return accept(x, false); },
    [this](reader_request& x) { return accept(x.call, true); },
    [this](const cancel_acquire& x) {
      outer_.cancel(x.ticket);
      acquirer_.cancel(x);
      joint_turns_.cancel(x.ticket);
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
      if (readers_.contains(x.tok))
        readers_.stop(x.tok);
      else if (auto* entry = find(x.tok))
        stop(*entry);
    },
    [this](read_request& x) -> caf::result<prior> {
      if (readers_.contains(x.tok))
        return prior{};
      return read(x);
    },
    [this](note_request& x) -> caf::result<confirmation> {
      if (readers_.contains(x.tok))
        return confirmation{};
      return annotate(x);
    },
    [this](checkpoint_request& x) -> caf::result<confirmation> {
      if (readers_.contains(x.tok))
        return fail(
          ec::invalid_argument,
          "a reader of " + printable(x.tok.work_id())
            + " has no checkpoint; hold the lease alone to store one");
      return checkpoint(x);
    },
    [this](renew_request& x) { return renew(x); },
    [this](release_request& x) { return release(x); },
    [this](forget_request& x) { return forget(x); },
    [this](const await_releases& x) {
      return answer_later([&](const readers::on_end& reply) {
        auto confirm = [reply] { reply(caf::error{}); };
        await(x, confirm);
      });
    },
    [this](const flush&) { outbox_.on_flush(); },
    [this](const wake&) {
      acquirer_.on_wake();
      record_calls_.on_wake();
      joint_turns_.on_wake();
      lines_.on_wake();
      outbox_.on_wake();
      repeater_.on_wake();
      releases_.on_wake();
      if (postponed_exit_)
        wind_down(std::exchange(postponed_exit_, {}));
    },
    [this](const freed& x) {
      // A POOL sends this message too, but only within this process.
      lines_.on_notification(x, !current_sender()
                                  || current_sender() == outbox_.store());
      acquirer_.on_notification(x);
    });
}

caf::result<grant> lease::accept(acquire_request& request, bool is_reader) {
  if (is_remote(this, current_sender()))
    return local_only_error(request.work_id);
  if (exit_reason_ || postponed_exit_)
    return ended_error();
  prune();
  // Other stores wake a subscriber at each release of any process, so only a
  // refusal subscribes there.
  if (request.wait && is_in_memory(outbox_.store()))
    lines_.subscribe();
  auto caller = current_sender();
  auto promise = make_response_promise<grant>();
  outer_.check({std::move(request), is_reader, std::move(caller), promise});
  return promise;
}

void lease::begin_wait(grant_call x) {
  x.request.wait = x.request.wait && !x.request.is_nested;
  if (x.is_reader || x.request.places != 0)
    joint_turns_.start(std::move(x));
  else
    acquirer_.start(std::move(x));
}

void lease::end_waits() {
  outer_.close();
  joint_turns_.close();
  acquirer_.close();
}

void lease::on_exit() {
  // HOLD actors still run at this point only if the LEASE has failed, was
  // killed, or is no longer referred to by anything.
  for (auto& [work_id, entry] : held_) {
    if (entry.hold)
      caf::anon_send_exit(entry.hold, caf::exit_reason::user_shutdown);
    for (auto& reply : entry.after_down)
      reply();
  }
  held_.clear();
  record_calls_.close();
  readers_.stop_all(caf::exit_reason::user_shutdown);
  caf::anon_send_exit(renewal_, caf::exit_reason::user_shutdown);
  state_waits_.clear();
  states_.clear();
  end_waits();
  releases_.close();
  outbox_.close();
  repeater_.close();
  renewal_ = nullptr;
}

void lease::on_released(const std::string& work_id) {
  acquirer_.on_release(work_id);
  wake_waiters(work_id);
}

void lease::wake_waiters(const std::string& work_id) {
  acquirer_.on_free(work_id);
  lines_.on_free(work_id);
}

std::optional<grant> lease::install(const token& tok,
                                    const lease_terms_ptr& terms,
                                    const acquire_request& how,
                                    backend::outcome& got,
                                    const send_time& sent) {
  auto& work_id = tok.work_id();
  if (auto pos = held_.find(work_id); pos != held_.end()) {
    // A new grant proves that the older token is superseded.
    lose(pos->second, ec::fenced, ec::none, "acquired again by this process");
    if (readers_.contains(pos->second.reader))
      readers_.stop(pos->second.reader);
    erase(work_id);
  }
  auto lasts = terms->window_of_grant(duration{got.expires_us - got.now_us});
  auto until = sent.window + lasts;
  if (options_.clock->now() >= until)
    return std::nullopt;
  held x{.tok = tok,
         .terms = terms,
         .managed = how.managed,
         .is_run = how.is_run,
         .of_places = how.of_places,
         .found = got.previous.exit,
         .granted_at = sent.actor};
  // Earlier versions let the holder of a place store a checkpoint.
  if (how.of_places != 0)
    got.previous.state.reset();
  const auto* reader
    = how.of_places != 0 ? joint_turns_.reader_for(how.ticket) : nullptr;
  x.window = std::make_shared<lease_window>(
    *options_.clock, until, reader != nullptr ? reader->window : nullptr);
  if (reader != nullptr) {
    x.reader = reader->tok;
    watches_.add(this, reader->hold, [this, tok](const caf::error& why) {
      if (auto* place = find(tok);
          place != nullptr && place->hold && is_loss(code_of(why)))
        lose(*place, code_of(why), also_of(why), detail_of(why));
    });
  }
  x.hold = make_passive<hold, hold_actor>(system(), x.tok);
  x.hold_id = x.hold.id();
  // CAF notifies the first monitor last. So workers get their down messages
  // before the LEASE sends the replies in held::after_down.
  watches_.add(this, x.hold, [this, tok, id = x.hold_id](const caf::error&) {
    on_hold_down(tok, id);
  });
  send_keep(x);
  grant result{x.tok, std::move(got.previous), x.hold, x.window};
  held_.emplace(work_id, std::move(x));
  return result;
}

void lease::on_hold_down(const token& tok, caf::actor_id id) {
  auto* entry = find(tok);
  // Compare the HOLD's ID too: after a failover of the store, a unit may be
  // granted the same token number again.
  if (entry == nullptr || entry->hold_id != id)
    return;
  entry->hold = nullptr;
  if (readers_.contains(entry->reader))
    readers_.stop(entry->reader);
  if (auto why = entry->window->why_lost(); why != ec::none)
    report_loss(*entry, why);
  entry->pending.clear();
  for (auto& reply : std::exchange(entry->after_down, {}))
    reply();
}

void lease::report_loss(const held& x, ec why) {
  if (x.is_run)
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

void lease::wind_down(const caf::error& reason) {
  if (!reason || exit_reason_)
    return;
  if (shares<lone_slots>::shared.count > 0) {
    postponed_exit_ = reason;
    return;
  }
  exit_reason_ = reason;
  watch_store();
  for (auto& [work_id, entry] : held_) {
    if (entry.hold) {
      send_drop(entry);
      send_exit(std::exchange(entry.hold, nullptr), reason);
    }
    for (auto& reply : std::exchange(entry.after_down, {}))
      reply();
  }
  auto is_dropped = [this](auto& x) { return !releases_.contains(x); };
  std::erase_if(held_, [&](auto& x) { return is_dropped(x.second.window); });
  repeater_.give_up(is_dropped);
  end_waits();
  readers_.stop_all(reason);
  acquirer_.after_attempts([this, reason, alive = lease_impl{this}] {
    await({}, [this, reason, alive] { quit(reason); });
  });
}

void lease::await(const await_releases& which, std::function<void()> then) {
  if (which.work_id.empty())
    acquirer_.end_unattended_waits();
  auto these = releases_.select(which);
  if (which.gives_up)
    give_up(std::exchange(these, {}));
  if (!these.empty())
    watch_store();
  releases_.await(std::move(these), std::move(then));
}

void lease::watch_store() {
  watches_.add(this, outbox_.store(), [this](const caf::error&) {
    // This answers the waiters at once. Later they would find the releases that
    // follow the failed checkpoints, and wait for those.
    await({.gives_up = true}, [] {});
    if (exit_reason_)
      quit(exit_reason_);
  });
}

void lease::give_up(const pending_releases::selection& these) {
  std::set<lease_window_ptr> all{these.begin(), these.end()};
  repeater_.give_up([&](auto& window) { return all.contains(window); });
  for (auto& window : these)
    releases_.remove(window);
  releases_.on_wake();
}

void lease::prune() {
  auto known = [this] {
    return held_.size() + acquirer_.remembered() + readers_.size();
  };
  // Scan only when the number of entries has doubled since the last scan, so
  // that the cost for each entry stays constant.
  if (known() < prune_at_)
    return;
  std::erase_if(held_, [](const auto& x) {
    auto& entry = x.second;
    return !entry.hold && entry.pending.empty() && entry.after_down.empty()
           && entry.window->until_end() < -entry.terms->ttl;
  });
  acquirer_.prune();
  readers_.prune();
  prune_at_ = std::max<std::size_t>(1000, 2 * known());
}

void lease::send_keep(const held& x) {
  const auto scope = lent_thread::for_one_message();
  post(this, keep{x.tok, x.hold, x.window, x.terms, x.managed}).send(renewal_);
}

void lease::send_drop(const held& x) {
  const auto scope = lent_thread::for_one_message();
  post(this, drop_hold{x.hold_id}).send(renewal_);
}

void lease::spawn_renewal() {
  // RENEWAL does not use `own_thread_with_grouped_wakes`, which would delay the
  // down messages that it causes when a lease is lost.
  auto make_where = options_.own_threads ? own_thread : nullptr;
  renewal_
    = spawn_lendable<renewal>(system(), make_where, lending::for_one_message,
                              outbox_.store(), address(), options_);
  watches_.add(this, renewal_,
               [this](const caf::error&) { replace_renewal(); });
}

void lease::replace_renewal() {
  spawn_renewal();
  for (auto& [work_id, entry] : held_)
    if (entry.hold && !entry.stopped)
      send_keep(entry);
  readers_.keep_all();
  state_waits_.repeat();
}

release_waiter releases_of(const lease_actor& whom) {
  return fleet::facts_of(whom) != nullptr
           ? caf::actor_cast<release_waiter>(whom)
           : release_waiter{};
}

release_gauge& gauge_of(const lease_actor& whom) {
  return *shared_by<release_gauge>(whom);
}

void note_fenced(const lease_actor& whom, const token& tok) {
  object_of<lease>(whom)->note_fenced(tok);
}

} // namespace internal

const fleet::lease_facts* fleet::facts_of(const lease_actor& lease) {
  return internal::shared_by<const lease_facts>(lease);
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
  options.store_timeout = internal::timeout_on(store, options.store_timeout);
  auto make_where
    = options.own_threads ? internal::own_thread_with_grouped_wakes : nullptr;
  auto stays = options.own_threads
               || (options.observer && options.observer->runs_user_code());
  return lease_actor{internal::spawn_lendable<internal::lease>(
    sys, make_where,
    stays ? internal::lending::never : internal::lending::for_calls,
    std::move(store), internal::filled_in(std::move(options)))};
}

} // namespace leasehold
