// SPDX-License-Identifier: Apache-2.0
//
// The calls of a LEASE that take a token.
#include "leasehold/backend/catalogue.hpp"
#include "leasehold/backend/due.hpp"
#include "leasehold/lease/lease.hpp"
#include "leasehold/protocol/run_end.hpp"
#include "leasehold/renewal/hold.hpp"
#include "leasehold/state_trail.hpp"
#include "leasehold/unit/counting.hpp"

namespace leasehold::internal {

using std::chrono::duration_cast;

namespace {

caf::error no_run_error(const std::string& work_id, std::uint32_t of_places) {
  if (of_places == 0)
    return fail(ec::invalid_argument,
                printable(work_id)
                  + " is held as a lock or for a dry run, which has no "
                    "checkpoint; hold it for a run to store one");
  return fail(
    ec::invalid_argument,
    printable(work_id)
      + " is a place of a semaphore, which has no checkpoint; hold "
        "the job's own lease inside it, as in: leasehold lock --places "
      + std::to_string(of_places) + ' '
      + printable(fleet::place_in(work_id).semaphore)
      + " -- leasehold run JOB --store URL -- COMMAND");
}

} // namespace

caf::error lease::fenced_error(const token& tok) {
  return fail(ec::fenced, printable(tok.work_id()) + " is no longer held by "
                            + printable(tok.holder_id()) + " with token "
                            + std::to_string(tok.number()));
}

void lease::answer(caf::typed_response_promise<confirmation>& promise,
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

lease::held* lease::find(const token& tok) {
  auto pos = held_.find(tok.work_id());
  if (pos == held_.end() || pos->second.tok.number() != tok.number())
    return nullptr;
  return &pos->second;
}

void lease::erase(const std::string& work_id) {
  auto node = held_.extract(work_id);
  if (!node.empty())
    for (auto& reply : node.mapped().after_down)
      reply();
}

caf::error lease::loss_error(const token& tok) {
  auto* entry = find(tok);
  if (entry == nullptr && exit_reason_)
    return ended_error();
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

caf::result<confirmation> lease::refuse(const token& tok, caf::error why) {
  auto* entry = find(tok);
  if (entry == nullptr || !entry->hold)
    return why;
  // Defer the reply, because a worker must get its down message first.
  lose(*entry, entry->window->why_lost(), ec::none, {});
  auto promise = make_response_promise<confirmation>();
  entry->after_down.push_back(
    [promise, why]() mutable { promise.deliver(std::move(why)); });
  return promise;
}

template <class F>
void lease::submit(const held* entry, backend::operation op,
                   repeats_ptr repeats, F then) {
  if (entry != nullptr && (repeats || op.kind == backend::op_kind::release))
    repeater_.submit(std::move(op), entry->window, entry->terms,
                     std::move(repeats), std::move(then));
  else
    outbox_.submit(std::move(op),
                   [fn = std::move(then)](auto& got, auto& sent) mutable {
                     fn(got, repeater::attempt{sent});
                   });
}

caf::result<confirmation> lease::checkpoint(checkpoint_request& request) {
  if (auto why = loss_error(request.tok))
    return refuse(request.tok, std::move(why));
  auto* entry = find(request.tok);
  if (entry != nullptr && !entry->is_run) {
    record_checkpoint(request.tok, ec::invalid_argument, 0);
    return no_run_error(request.tok.work_id(), entry->of_places);
  }
  auto sequence = entry != nullptr ? ++entry->sequence : 0;
  auto size = request.state ? request.state->size() : 0;
  auto ttl = entry != nullptr ? entry->terms->ttl : options_.ttl;
  auto* last = last_checkpoint_of(entry);
  auto digest
    = last != nullptr && last->is_watched ? state_digest(request.state) : 0;
  if (entry != nullptr)
    token_access::trail_of(entry->tok).note_checkpoint(request.state);
  auto op = backend::operation::checkpoint(request.tok, ttl,
                                           std::move(request.state), sequence);
  // Check the operation only if its token is unknown or its state is too large.
  // The IDs of a known token were checked by its acquire. The size cannot be
  // left to the store, since a user's own store may have another limit, or
  // none.
  if (entry == nullptr || size > options_.max_state_bytes)
    if (auto bad = check(op, options_.max_state_bytes); !bad.ok()) {
      record_checkpoint(request.tok, bad.code, 0);
      return to_error(bad);
    }
  auto promise = make_promise(entry);
  caf::actor_id waiting = 0;
  if (entry != nullptr && request.repeats && has_large_state(op)) {
    waiting = entry->hold_id;
    state_waits_.begin(waiting, entry->tok, entry->window, entry->terms);
  }
  submit(entry, std::move(op), std::move(request.repeats),
         [this, promise, size, digest, waiting,
          tok = request.tok](backend::outcome& got, const attempt& how) {
           if (waiting != 0 && how.is_last)
             state_waits_.end(waiting);
           if (how.is_last)
             record_checkpoint(tok, got.code, digest);
           if (how.was_sent)
             outbox_.report({.kind = event_kind::checkpoint,
                             .tok = tok,
                             .state_bytes = size},
                            got, how.sent);
           settle(tok, "Checkpoint", got, how, promise);
         });
  return *promise;
}

last_checkpoint* lease::last_checkpoint_of(const held* entry) {
  return entry != nullptr && entry->hold
           ? shared_by<last_checkpoint>(entry->hold)
           : nullptr;
}

void lease::record_checkpoint(const token& tok, ec code, std::uint32_t digest) {
  auto* last = last_checkpoint_of(find(tok));
  if (last != nullptr && (last->failure = code) == ec::none && digest != 0) {
    last->state = digest;
    last->at = clock().now();
  }
}

caf::result<confirmation>
lease::answer_later(const std::function<void(const readers::on_end&)>& begin) {
  auto promise = make_promise(nullptr);
  caf::result<confirmation> result = *promise;
  begin([promise](const caf::error& why) {
    if (why)
      promise->deliver(why);
    else
      promise->deliver(confirmation{});
  });
  return result;
}

caf::result<confirmation> lease::renew(renew_request& request) {
  if (readers_.contains(request.tok))
    return answer_later([&](auto& then) { readers_.renew(request.tok, then); });
  // Look the entry up only once: among thousands, each lookup is a cache
  // miss.
  auto* known = find(request.tok);
  if (known == nullptr || !known->window->held())
    if (auto why = loss_error(request.tok))
      return refuse(request.tok, std::move(why));
  auto ttl = known != nullptr ? known->terms->ttl : options_.ttl;
  auto promise = make_promise(known);
  auto conclude = [this, promise, tok = request.tok,
                   window = known != nullptr ? known->window : nullptr](
                    backend::outcome& got, const attempt& how) {
    auto margin = window ? window->left() : std::chrono::nanoseconds::zero();
    if (how.was_sent)
      outbox_.report({.kind = event_kind::renew,
                      .tok = tok,
                      .attempt = 1,
                      .window_left = duration_cast<duration>(margin)},
                     got, how.sent);
    settle(tok, "Renew", got, how, promise);
  };
  auto op = backend::operation::renew(request.tok, ttl);
  if (known == nullptr || !readers_.contains(known->reader)) {
    submit(known, std::move(op), std::move(request.repeats),
           std::move(conclude));
    return *promise;
  }
  // A place is worth no more than the stake in its name.
  readers_.renew(known->reader, [=, this](const caf::error& why) {
    if (!why)
      submit(find(request.tok), op, request.repeats, conclude);
    else if (promise->pending())
      promise->deliver(why);
  });
  return *promise;
}

void lease::submit_end(held* entry, backend::operation op,
                       const repeats_ptr& repeats, const on_attempt& then) {
  acquirer_.on_release(op.work_id,
                       entry != nullptr ? entry->granted_at : clock().now());
  if (entry == nullptr || entry->reader.empty())
    return submit(entry, std::move(op), repeats, then);

  struct meeting {
    std::optional<caf::error> of_reader;
    std::function<void()> rest;
  };

  auto both = std::make_shared<meeting>();
  readers_.release(std::exchange(entry->reader, {}), exit_mode::finished,
                   repeats, [both](const caf::error& why) {
                     both->of_reader = why;
                     if (both->rest)
                       std::exchange(both->rest, nullptr)();
                   });
  submit(entry, std::move(op), repeats,
         [both, then](backend::outcome& got, const attempt& how) {
           if (!got.ok())
             return then(got, how);
           both->rest = [own = both.get(), then, got, how]() mutable {
             // A `break` of the name has ended the place before its release.
             if (code_of(own->of_reader.value_or(caf::error{})) == ec::fenced)
               got.code = ec::fenced;
             then(got, how);
           };
           if (both->of_reader)
             std::exchange(both->rest, nullptr)();
         });
}

caf::result<confirmation> lease::release(release_request& request) {
  if (readers_.contains(request.tok))
    return answer_later([&](auto& then) {
      readers_.release(request.tok, request.exit, request.repeats, then);
    });
  auto* known = find(request.tok);
  auto valid = known != nullptr && is_declarable(request.exit);
  if (valid && !known->is_run) {
    // Worklease's table keeps no reason, so the exit must be the one found.
    if (known->found != exit_mode::none || request.exit == exit_mode::retired)
      request.exit = unused_exit(known->found);
    request.reason = release_reason::unused;
    request.note = {};
  }
  auto repeat = valid && known->unanswered_release == request.exit;
  if (repeat && known->is_released_late) {
    erase(request.tok.work_id());
    return confirmation{};
  }
  auto op_note = encode_note(request.note);
  auto op = backend::operation::release(
    request.tok, request.exit,
    {.reason = request.reason,
     .note = op_note,
     .clears_state = (request.clears_state || request.note.is_afresh)
                     && is_success(request.exit, request.reason),
     .standing = std::move(request.standing)});
  if (repeat)
    op = backend::operation::repeat_of(std::move(op));
  // Check the request here and not in the store, because an invalid exit mode
  // must not stop the renewals.
  if (!valid)
    if (auto bad = check(op, options_.max_state_bytes); !bad.ok())
      return to_error(bad);
  if (known != nullptr)
    stop(*known);
  auto promise = make_promise(nullptr);
  on_attempt conclude =
    [this, promise, tok = request.tok, mode = request.exit, note = op_note,
     is_bare = !request.repeats](backend::outcome& got, const attempt& how) {
      if (how.was_sent)
        outbox_.report({.kind = event_kind::release, .tok = tok, .exit = mode},
                       got, how.sent);
      if (how.is_last)
        note_release(tok, got.code, note);
      if (auto* entry = find(tok)) {
        if (is_outage(got.code))
          entry->unanswered_release = mode;
        else if (got.ok() && entry->unanswered_release == mode
                 && !promise->pending())
          entry->is_released_late = true;
        else if (is_released(got.code))
          erase(tok.work_id());
      }
      settle(tok, "Release", got, how, promise);
      if (is_bare && !how.is_last)
        answer(*promise, tok, got);
      if (got.ok())
        on_released(tok.work_id());
    };
  // A lock that has found no record leaves none, unless its database user may
  // not delete. A later deletion would lose the race with the next waiter.
  if (valid && !known->is_run && known->of_places == 0
      && known->found == exit_mode::none)
    submit_end(
      known, backend::operation::forget(request.tok),
      request.repeats ? request.repeats : make_repeats(),
      [this, op, conclude, tok = request.tok,
       repeats = request.repeats](backend::outcome& got, const attempt& how) {
        if (got.code == ec::store_failed)
          submit(find(tok), op, repeats, conclude);
        else
          conclude(got, how);
      });
  else
    submit_end(known, std::move(op), request.repeats, conclude);
  acquirer_.hand_off(request.tok.work_id());
  return *promise;
}

void lease::note_release(const token& tok, ec code, const std::string& sent) {
  if (code == ec::none)
    return outbox_.forget_note(tok);
  auto note = loss_note(code, decode_note(sent));
  if (is_outage(code))
    outbox_.annotate_later(tok, note);
  else if (is_released(code))
    outbox_.annotate(tok, note);
}

caf::result<confirmation> lease::forget(forget_request& request) {
  if (readers_.contains(request.tok))
    return answer_later([&](auto& then) {
      readers_.release(request.tok, exit_mode::finished, request.repeats, then);
    });
  auto* entry = find(request.tok);
  if (entry != nullptr)
    stop(*entry);
  auto promise = make_promise(nullptr);
  submit_end(entry, backend::operation::forget(request.tok), request.repeats,
             [this, promise, tok = request.tok](backend::outcome& got,
                                                const attempt& how) {
               if (how.was_sent)
                 outbox_.report({.kind = event_kind::forget, .tok = tok}, got,
                                how.sent);
               if (find(tok) != nullptr && (got.ok() || got.code == ec::fenced))
                 erase(tok.work_id());
               settle(tok, "Forget", got, how, promise);
               if (got.ok())
                 on_released(tok.work_id());
             });
  return *promise;
}

caf::result<confirmation> lease::annotate(note_request& request) {
  auto& note = request.note;
  duration ttl{0};
  if (auto* entry = find(request.tok)) {
    if (!entry->is_run)
      return confirmation{};
    // A note that says why the lease lapses is worth more than that of a loss.
    if (note.ending == run_ending::lost && entry->note
        && entry->note->ending != run_ending::running)
      note = *entry->note;
    if (!note.standing && entry->note
        && (entry->note->standing || entry->note->is_afresh))
      note = with_start(std::move(note), *entry->note);
    // Neither the SLOT's report of stuck work nor the work's own progress may
    // erase the other.
    if (entry->note) {
      if (note.is_stuck && !note.progress)
        note.progress = entry->note->progress;
      note.is_stuck = note.is_stuck || entry->note->is_stuck;
    }
    entry->note = std::make_unique<run_note>(note);
    // On a slow store, the note may keep a renewal out for the whole window.
    if (entry->managed && !entry->stopped && entry->window->held()
        && slowest_call_of(outbox_.store()) != duration::zero())
      ttl = entry->terms->ttl;
  }
  auto promise = make_response_promise<confirmation>();
  outbox_.annotate(
    request.tok, note,
    [this, promise, ttl, tok = request.tok](backend::outcome& got,
                                            const send_time& sent) mutable {
      if (auto* entry = find(tok);
          entry != nullptr && got.ok() && ttl != duration::zero()
          && got.expires_us - got.now_us >= ttl.count())
        entry->window->extend(sent.window + entry->terms->window());
      if (got.ok())
        promise.deliver(confirmation{});
      else
        promise.deliver(to_error(got));
    },
    std::move(request.standing), ttl);
  return promise;
}

caf::result<prior> lease::read(read_request& request) {
  auto promise = make_response_promise<prior>();
  auto conclude = [this, promise, tok = request.tok](
                    backend::outcome& got, const attempt& how) mutable {
    if (how.was_sent)
      outbox_.report({.kind = event_kind::read_checkpoint,
                      .tok = tok,
                      .found = got.previous},
                     got, how.sent);
    if (!how.is_last)
      return;
    if (auto* entry = find(tok); entry != nullptr && entry->of_places != 0)
      got.previous.state.reset();
    if (got.ok())
      promise.deliver(std::move(got.previous));
    else if (got.code == ec::fenced)
      promise.deliver(fenced_error(tok));
    else
      promise.deliver(to_error(got));
  };
  submit(find(request.tok), backend::operation::read_if_small(request.tok),
         std::move(request.repeats),
         [this, conclude, tok = request.tok](backend::outcome& got,
                                             const attempt& how) mutable {
           if (got.deferred_bytes == 0)
             return conclude(got, how);
           states_.fetch(tok, nullptr, got, how.sent,
                         [conclude](auto& whole, auto& sent) mutable {
                           conclude(whole, attempt{sent});
                         });
         });
  return promise;
}

lease::promise_ptr lease::make_promise(held* x) {
  auto result = std::make_shared<caf::typed_response_promise<confirmation>>(
    make_response_promise<confirmation>());
  if (x != nullptr && x->hold)
    x->pending.push_back(result);
  return result;
}

void lease::stop(held& x) {
  if (x.stopped)
    return;
  if (auto why = x.window->why_lost(); why != ec::none) {
    // Already lost: the HOLD must end with the loss, not normally.
    if (x.hold)
      lose(x, why, ec::none, {});
    return;
  }
  x.stopped = true;
  send_drop(x);
  if (x.hold)
    send_exit(x.hold, caf::error{});
}

void lease::lose(held& x, ec cause, ec also, const std::string& detail) {
  x.window->lose(cause);
  post_anon(renewal_, drop_hold{x.hold_id, cause, also, detail});
}

void lease::settle(const token& tok, std::string_view operation,
                   const backend::outcome& got, const attempt& how,
                   const promise_ptr& promise) {
  if (!how.is_last)
    return;
  if (got.code == ec::fenced)
    options_.observer->on_event({.kind = event_kind::fenced,
                                 .tok = tok,
                                 .result = {.code = ec::fenced},
                                 .operation = operation});
  auto* entry = find(tok);
  // If a loss has ended the retries of this call, keep the promise in
  // `pending`. report_loss then fails it with the loss instead of the outage.
  if (entry != nullptr && (how.was_sent || got.ok() || !loss_error(tok)))
    std::erase(entry->pending, promise);
  if (entry == nullptr || entry->stopped) {
    answer(*promise, tok, got);
    return;
  }
  if (got.ok()) {
    entry->window->extend(how.sent.window + entry->terms->window());
  } else if (got.code == ec::fenced) {
    lose(*entry, ec::fenced, ec::none, got.detail);
  } else if (got.code == ec::lease_expired) {
    lose(*entry, ec::lease_window_exhausted, ec::lease_expired, got.detail);
  } else if (auto why = entry->window->why_lost(); why != ec::none) {
    // The lease has run out, but the timer that detects this may fire late, for
    // example after the machine was suspended.
    lose(*entry, why, ec::none, got.detail);
  }
  if (!got.ok() && entry->window->why_lost() != ec::none && entry->hold)
    entry->after_down.push_back(
      [got, tok, promise] { answer(*promise, tok, got); });
  else
    answer(*promise, tok, got);
}

} // namespace leasehold::internal
