// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/actor_port.hpp"
#include "leasehold/lease/acquirer.hpp"
#include "leasehold/lease/lone_slots.hpp"
#include "leasehold/lease/outer_leases.hpp"
#include "leasehold/lease/refusals.hpp"
#include "leasehold/outbox/repeater.hpp"
#include "leasehold/renewal/renewal.hpp"
#include "leasehold/waiting/joint_turns.hpp"
#include "leasehold/waiting/refusals.hpp"

#include <functional>
#include <memory>
#include <unordered_map>
#include <utility>
#include <vector>

namespace leasehold::internal {

struct last_checkpoint;

/// Implements lease_actor. It tracks the leases that this process holds and
/// serves the calls that take a token. The acquirer handles everything before
/// the grant.
class lease : public lease_impl::base,
              public shares<const fleet::lease_facts>,
              public shares<release_gauge>,
              public shares<lone_slots> {
public:
  lease(caf::actor_config& cfg, backend_actor store, lease_options options)
    : lease_impl::base(cfg),
      shares<const fleet::lease_facts>{
        {store.address(), options.store_timeout.value(), options.ttl,
         options.holder_id, options.contact, options.peers}},
      options_(std::move(options)), outbox_(this, std::move(store), options_),
      state_waits_(this, renewal_),
      states_(this, outbox_, state_waits_, options_),
      releases_(this, options_, shares<release_gauge>::shared),
      repeater_(this, outbox_, releases_, options_),
      record_calls_(this, outbox_, options_),
      lines_(this, record_calls_, repeater_, releases_),
      acquirer_(this, outbox_, repeater_, releases_, states_, record_calls_,
                lines_, options_, std::bind_front(&lease::install, this)),
      watches_(this),
      readers_(this, record_calls_, releases_, watches_, renewal_, options_,
               std::bind_front(&lease::wake_waiters, this)),
      joint_turns_(this, record_calls_, lines_, readers_),
      outer_(record_calls_, std::bind_front(&lease::begin_wait, this)) {
    // nop
  }

  const char* name() const override;

  /// See internal::note_fenced.
  void note_fenced(const token& tok);

protected:
  behavior_type make_behavior() override;

  void on_exit() override;

private:
  using attempt = repeater::attempt;

  /// The promise for a call's reply is shared, because both the store's answer
  /// and a loss of the lease can fulfill it. The first of them does.
  using promise_ptr
    = std::shared_ptr<caf::typed_response_promise<confirmation>>;

  /// A granted lease. The entry survives a loss, so that late calls with its
  /// token are refused locally, until the token is released or forgotten or the
  /// work ID is granted again.
  struct held {
    token tok;
    lease_window_ptr window{};
    lease_terms_ptr terms;
    /// The HOLD: the actor that workers monitor, and whose end tells them that
    /// the lease is over. Null once it has ended.
    hold_actor hold{};
    /// The actor ID of the HOLD, by which RENEWAL identifies this lease.
    caf::actor_id hold_id = 0;
    /// The sequence number of the last checkpoint.
    std::int64_t sequence = 0;
    bool managed = true;
    /// These two are as in acquire_request.
    bool is_run = true;
    std::uint32_t of_places = 0;
    exit_mode found = exit_mode::none;
    caf::actor_clock::time_point granted_at;
    /// For a place that is not released: the token of its reader.
    token reader{};
    /// The holder has ended the automatic renewals on purpose. From then on,
    /// the LEASE passes calls to the store even if `window` has run out.
    bool stopped = false;
    /// The exit mode of a release that the store has not answered; else `none`.
    exit_mode unanswered_release = exit_mode::none;
    /// A retry of the unanswered release has succeeded after its caller was
    /// told of the outage.
    bool is_released_late = false;
    /// The details that the holder has last stored for this run's history
    /// entry; usually null.
    std::unique_ptr<const run_note> note{};
    /// Replies deferred until the HOLD is down, so that a worker gets its down
    /// message first.
    std::vector<std::function<void()>> after_down{};
    /// Calls in flight. A loss fails them at once, so that their callers do not
    /// keep working while the store is silent.
    std::vector<promise_ptr> pending{};
  };

  caf::result<grant> accept(acquire_request& request, bool is_reader);

  void begin_wait(grant_call x);

  /// Fails all calls that wait for a grant.
  void end_waits();

  /// Tells the waiters that the store has confirmed a release or a deletion.
  void on_released(const std::string& work_id);

  void wake_waiters(const std::string& work_id);

  // -- held leases: lease_actor.cpp -------------------------------------------

  /// Turns the outcome of a successful acquire into a held lease. Returns
  /// nothing if the answer came so late that the lease is no longer safe to
  /// use.
  std::optional<grant> install(const token& tok, const lease_terms_ptr& terms,
                               const acquire_request& how,
                               backend::outcome& got, const send_time& sent);

  /// Called when a HOLD has ended. This is also how the LEASE learns of a loss
  /// that its RENEWAL has found.
  void on_hold_down(const token& tok, caf::actor_id id);

  /// Notes a loss in the unit's history, and fails the calls that still wait
  /// for the store.
  void report_loss(const held& x, ec why);

  /// Ends everything except the releases that have begun, and quits after
  /// those.
  void wind_down(const caf::error& reason);

  void await(const await_releases& which, std::function<void()> then);

  /// Makes the end of the BACKEND end all waits for it.
  void watch_store();

  void give_up(const pending_releases::selection& these);

  /// Drops what is known about leases that ended long ago, which piles up if
  /// work IDs are used only once.
  void prune();

  // -- RENEWAL ----------------------------------------------------------------

  void send_keep(const held& x);

  void send_drop(const held& x);

  void spawn_renewal();

  /// Replaces a crashed RENEWAL and passes it all held leases.
  void replace_renewal();

  // -- calls with a token: token_calls.cpp ------------------------------------

  static caf::error fenced_error(const token& tok);

  static void answer(caf::typed_response_promise<confirmation>& promise,
                     const token& tok, const backend::outcome& got);

  held* find(const token& tok);

  /// Removes a lease from `held_`, and sends its deferred replies.
  void erase(const std::string& work_id);

  /// Why a call with `tok` must not reach the store; no error if it may.
  caf::error loss_error(const token& tok);

  /// Answers with `why`, after the HOLD is down.
  caf::result<confirmation> refuse(const token& tok, caf::error why);

  /// Sends an operation. If `entry` is not null, a release or a call with
  /// `repeats` goes through the repeater, which retries it during an outage.
  /// `then` takes an outcome and a repeater::attempt.
  template <class F>
  void submit(const held* entry, backend::operation op, repeats_ptr repeats,
              F then);

  caf::result<confirmation> checkpoint(checkpoint_request& request);

  /// Returns the `last_checkpoint` object that the lease's HOLD keeps for the
  /// LEASE and the SLOT. Null if the lease is unknown, or its HOLD has ended.
  static last_checkpoint* last_checkpoint_of(const held* entry);

  void record_checkpoint(const token& tok, ec code, std::uint32_t digest);

  caf::result<confirmation> renew(renew_request& request);

  caf::result<confirmation> release(release_request& request);

  /// Calls `begin` with a callback that answers the present message.
  caf::result<confirmation>
  answer_later(const std::function<void(const readers::on_end&)>& begin);

  using on_attempt = repeater::on_attempt;

  /// Sends the release or the deletion of a lease. For a place it also releases
  /// its reader, and `then` hears of a success only after that.
  void submit_end(held* entry, backend::operation op,
                  const repeats_ptr& repeats, const on_attempt& then);

  /// Records a failed release in the history, because the lease will lapse and
  /// that must not look like a crash. `sent` is the encoded run_note that the
  /// release carried.
  void note_release(const token& tok, ec code, const std::string& sent);

  caf::result<confirmation> forget(forget_request& request);

  caf::result<confirmation> annotate(note_request& request);

  caf::result<prior> read(read_request& request);

  /// Creates the promise for a call. If `x` is not null, a loss of that lease
  /// fails the promise without waiting for the store.
  promise_ptr make_promise(held* x);

  /// Ends the automatic renewals, and ends the HOLD normally. If the lease is
  /// lost already, it stays lost.
  void stop(held& x);

  /// Handles a loss: marks the window as lost, and has RENEWAL end the HOLD.
  void lose(held& x, ec cause, ec also, const std::string& detail);

  /// Extends the lease's window or handles its loss, as the store's answer
  /// `got` says, and then answers the caller. Does nothing if a retry follows.
  void settle(const token& tok, std::string_view operation,
              const backend::outcome& got, const attempt& how,
              const promise_ptr& promise);

  lease_options options_;
  outbox outbox_;
  renewal_impl renewal_;
  state_waits state_waits_;
  state_fetcher states_;
  pending_releases releases_;
  repeater repeater_;
  record_calls record_calls_;
  lines lines_;
  acquirer acquirer_;
  watches watches_;
  readers readers_;
  joint_turns joint_turns_;
  outer_leases outer_;
  /// The held leases by work ID. Each key points into the token of its entry.
  std::unordered_map<std::string_view, held> held_;
  std::size_t prune_at_ = 1000;
  /// Set by an exit message.
  caf::error exit_reason_;
  /// The reason of an exit message that waits for the end of `lone_slots`.
  caf::error postponed_exit_;
};

} // namespace leasehold::internal
