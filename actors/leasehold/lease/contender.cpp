// SPDX-License-Identifier: Apache-2.0
#include "leasehold/lease/contender.hpp"

#include "leasehold/backend/actor_port.hpp"
#include "leasehold/fleet/places.hpp"
#include "leasehold/lease/outage_wait.hpp"
#include "leasehold/protocol/run_end.hpp"

namespace leasehold::internal {

namespace {

using namespace std::chrono_literals;

// How often the waiters at the front of the queue poll if the store sends no
// notifications. Waiters further back poll less often.
constexpr duration next_waiter_poll = 100ms;

/// Implements contender_actor, with one store request in flight at a time. A
/// semaphore has a fixed number of places, and each place is a lease. Only
/// those leases limit the number of holders. The waiters also queue up in the
/// store, but only to make their order fair.
class contender : public contender_actor::base {
public:
  contender(caf::actor_config& cfg, const lease_actor& lease,
            random_source_ptr random)
    : contender_actor::base(cfg), lease_(lease), random_(std::move(random)),
      holder_id_(fleet::facts_of(lease)->holder_id),
      io_(std::make_unique<port>(this, *fleet::facts_of(lease))),
      watches_(this) {
    // nop
  }

  const char* name() const override {
    return "leasehold.contender";
  }

protected:
  behavior_type make_behavior() override {
    watches_.add(this, lease_, [this](const caf::error&) { quit(); });
    return {
      [this](acquire_request& x) -> caf::result<grant> {
        call_ = std::move(x);
        caller_ = current_sender();
        if (call_.timeout > 0s)
          deadline_ = io_->now() + std::min(call_.timeout, max_duration);
        auto promise = promise_ = make_response_promise<grant>();
        step();
        return promise;
      },
      [this](const cancel_acquire&) {
        // An acquire of a place that is in flight may go on for one store
        // timeout before it is cancelled.
        if (!std::exchange(is_cancelled_, true) && is_busy_)
          reminder_.send(this, lease_, fleet::facts_of(lease_)->store_timeout,
                         cancel_acquire{ticket_});
        step();
      },
      [this](const freed& x) {
        store_notifies_ = true;
        auto is_ours = [this](auto& id) { return id.starts_with(prefix()); };
        auto count = std::ranges::count_if(x.work_ids, is_ours);
        releases_to_skip_ -= count;
        if (x.work_ids.empty() || (count > 0 && releases_to_skip_ < 0))
          step();
      },
      [this](const wake&) {
        if (io_->on_wake())
          step();
      },
    };
  }

  void on_exit() override {
    if (auto promise = std::exchange(promise_, {}); promise.pending())
      promise.deliver(fail(ec::cancelled, "the lease actor ended"));
    lease_ = nullptr;
    caller_ = nullptr;
    io_.reset();
  }

private:
  using port = fleet::actor_port<contender_actor>;

  std::string prefix() const {
    return fleet::semaphore_prefix(call_.work_id);
  }

  void step() {
    is_list_stale_ = std::exchange(is_busy_, true);
    if (is_list_stale_)
      return;
    auto title = "a place of " + printable(call_.work_id);
    if (is_cancelled_ || is_gone(caller_))
      return answer(
        fail(ec::cancelled, "the wait for " + title + " was cancelled"));
    if (io_->now() >= deadline_)
      return answer(outage_.error() ? outage_.error()
                                    : fail(ec::deadline_exceeded,
                                           title + " was not free within "
                                             + approximate(call_.timeout)));
    io_->list({.prefix = prefix()},
              [this](const backend::listing& got) { on_list(got); });
  }

  void step_again() {
    is_busy_ = false;
    step();
  }

  void on_failure(const caf::error& why) {
    if (!call_.wait
        || !outage_.outlasts(why, call_.repeats, fleet::facts_of(lease_)->ttl,
                             clock().now(), clock().now()))
      return answer(why);
    is_busy_ = false;
    renew_at_ = fleet::long_ago;
    io_->wake_at(std::min(io_->now() + outage_wait::pause, deadline_));
  }

  void on_list(const backend::listing& got) {
    if (got.code != ec::none)
      return on_failure(fail(got.code, got.detail, got.also));
    auto choice
      = fleet::choose_place(call_.work_id, call_.places, waiter_token_, got);
    releases_to_skip_
      = (static_cast<std::ptrdiff_t>(choice.ahead) - call_.places) / 2;
    std::vector<backend::operation> ops;
    for (auto& x : choice.lapsed)
      if (choice.ahead == 0)
        ops.push_back(backend::operation::forget(x));
    if (!ops.empty())
      io_->execute(std::move(ops), [](auto&) {});
    if (!choice.place.empty())
      return try_place(choice.place);
    if (!call_.wait)
      return answer(
        fail(ec::lease_held,
             "semaphore " + printable(call_.work_id) + " has no free place"
               + (choice.ahead == 0
                    ? ""
                    : ", and a queue of " + std::to_string(choice.ahead))));
    if (waiter_token_.empty() || io_->now() >= renew_at_)
      return renew_waiter_record();
    outage_.on_answer();
    if (is_list_stale_)
      return step_again();
    is_busy_ = false;
    auto poll = std::min(call_.poll > 0s ? call_.poll : 2s, choice.left + 1ms);
    if (!store_notifies_)
      poll
        = std::min(poll, next_waiter_poll
                           * static_cast<int>(1 + choice.ahead / call_.places));
    io_->wake_at(std::min({io_->now() + poll, renew_at_, deadline_}));
  }

  /// Creates or renews this waiter's record in the queue. It renews by a
  /// checkpoint, which also revives a record that has lapsed.
  void renew_waiter_record() {
    renew_at_ = io_->now() + fleet::waiter_ttl / 3;
    auto op = waiter_token_.empty() ? backend::operation::acquire(
                fleet::waiter_work_id(call_.work_id, random_->next()),
                holder_id_, fleet::waiter_ttl)
                                    : backend::operation::checkpoint(
                                      waiter_token_, fleet::waiter_ttl, {});
    io_->execute({op}, [this, id = op.work_id](auto& outcomes) {
      const backend::outcome& got = outcomes.front();
      if (!is_released(got.code))
        return on_failure(to_error(got));
      if (!got.ok())
        waiter_token_ = {};
      else if (waiter_token_.empty())
        waiter_token_ = token_access::make(id, holder_id_, got.number, 0);
      step_again();
    });
  }

  void try_place(const std::string& place) {
    post(this, acquire_request{.work_id = place,
                               .managed = call_.managed,
                               .ticket = ticket_,
                               .ttl = call_.ttl,
                               .renew = call_.renew,
                               .due = call_.due,
                               .repeats = std::min(call_.repeats,
                                                   acquire_repeats::in_doubt),
                               .skips_retired = call_.skips_retired})
      .request(lease_, caf::infinite)
      .then(
        [this](grant& won) {
          run_note note;
          fleet::note_place(note);
          post_anon(lease_, note_request(won.tok, std::move(note)));
          answer(std::move(won));
        },
        [this](caf::error& err) {
          if (err != ec::lease_held)
            return on_failure(err);
          // An open transaction can hold a place that the list shows as free,
          // so try again soon.
          is_busy_ = false;
          io_->wake_at(io_->now() + 10ms);
        });
  }

  /// Answers the caller and quits. It deletes the waiter's record first, since
  /// the process may end right after the answer.
  template <class T>
  void answer(T what) {
    if (waiter_token_.empty()) {
      if constexpr (std::is_same_v<T, grant>)
        if (is_gone(caller_))
          post_anon(lease_,
                    release_request{what.tok, unused_exit(what.found.exit),
                                    release_reason::unused});
      std::exchange(promise_, {}).deliver(std::move(what));
      return quit();
    }
    io_->execute({backend::operation::forget(std::exchange(waiter_token_, {}))},
                 [this, what](auto&) { answer(what); });
  }

  lease_actor lease_;
  random_source_ptr random_;
  std::string holder_id_;
  std::unique_ptr<port> io_;
  watches watches_;
  acquire_request call_;
  caf::strong_actor_ptr caller_;
  outage_wait outage_;
  /// The ticket of this contender's acquires, with which it can cancel them.
  std::uint64_t ticket_ = random_->next() | 1;
  reminder reminder_;
  caf::typed_response_promise<grant> promise_;
  /// The token of this waiter's record in the queue; empty if it has none.
  token waiter_token_;
  fleet::moment renew_at_ = fleet::long_ago;
  fleet::moment deadline_ = fleet::not_planned;
  /// How many notifications of releases to ignore before the semaphore's
  /// records are listed again. It is positive for a waiter far back in the
  /// queue.
  std::ptrdiff_t releases_to_skip_ = 0;
  bool is_busy_ = false;
  /// An event came while a request was in flight, so the semaphore's records
  /// must be listed again.
  bool is_list_stale_ = false;
  bool is_cancelled_ = false;
  bool store_notifies_ = false;
};

} // namespace

contender_actor spawn_contender(caf::actor_system& sys,
                                const lease_actor& lease,
                                random_source_ptr random) {
  return sys.spawn<contender>(lease, std::move(random));
}

} // namespace leasehold::internal
