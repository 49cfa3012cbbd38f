// SPDX-License-Identifier: Apache-2.0
#include "leasehold/entities/alarm_keeper.hpp"

#include "leasehold/protocol/run_end.hpp"
#include "leasehold/retry.hpp"
#include "leasehold/unit/reporter.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::internal {

namespace {

using namespace std::chrono_literals;

// The lease on an alarm's record serves only to reject late writes, and a
// checkpoint revives it after it has expired. So its ttl can be short, and the
// entity's next run hardly waits for it after a crash.
constexpr duration alarm_record_ttl = 2s;

constexpr retry_policy alarm_call_retries{10ms, 500ms, 0.2};

} // namespace

alarm_keeper::alarm_keeper(store_calls& store, std::span<marker_scan> scans,
                           settings how)
  : store_(store), scans_(scans), how_(std::move(how)) {
  // nop
}

duration alarm_keeper::record_ttl() const {
  return std::min(store_.how.ttl, alarm_record_ttl);
}

void alarm_keeper::take_new_time() {
  if (auto at_us = how_.link->take_alarm(); at_us && !is_sealed_) {
    plan_.ask(*at_us, store_.how.ttl);
    if (intent_ == intent::let_go)
      intent_ = intent::none;
  }
}

void alarm_keeper::proceed() {
  is_settled_ = false;
  while (!is_settled_) {
    take_new_time();
    if (auto& times = plan_.exact().times; !plan_.has_new_time())
      how_.link->show_alarm(times.empty() ? detail::entity_link::no_alarm
                                          : times.front());
    if (failure_ || is_busy_ || call_store())
      return;
    if (verdict_ == queue_head::blocked)
      verdict_ = queue_head::ready;
    auto [first_us, last_us] = plan_.served_times();
    is_settled_ = is_sealed_ || how_.link->resume(first_us, last_us);
  }
  delete_old_markers();
  notify();
}

void alarm_keeper::notify() {
  for (auto& then : std::exchange(waiting_, {}))
    then(failure_);
}

// -- requests and markers -----------------------------------------------------

void alarm_keeper::check(const due_marker_ptr& marker) {
  checked_ = marker;
  verdict_ = queue_head::blocked;
  intent_ = intent::none;
  take_new_time();
  plan_.set_begun(false);
  plan_.drop_slack();
  if (!is_loaded_ && !is_busy_ && marker->is_of_backlog && how_.follows_success)
    peek(marker->tok);
  // Let any new alarm time replace the old ones before checking whether the
  // alarm is due. The worker may have moved the alarm while it was handling no
  // request, so nothing has confirmed that time yet.
  confirm();
}

queue_head alarm_keeper::verdict_on(const due_marker_ptr& marker) const {
  return checked_.lock() == marker ? verdict_ : queue_head::unchecked_alarm;
}

void alarm_keeper::confirm(due_marker_ptr marker) {
  take_new_time();
  plan_.confirm(marker ? checked_us_ : 0);
  drop(std::move(marker));
}

void alarm_keeper::confirm_without_state() {
  take_new_time();
  plan_.confirm_without_state();
  proceed();
}

void alarm_keeper::fail(due_marker_ptr marker, const std::string& why) {
  take_new_time();
  plan_.doubt();
  if (marker)
    count_failure(store_.now_us(), why);
  drop(std::move(marker));
}

void alarm_keeper::count_failure(std::int64_t now_us, const std::string& why) {
  auto pause = plan_.fail(now_us, store_.how.random->fraction(), why);
  how_.on_failure(
    "its alarm comes again in "
    + format_duration(std::chrono::floor<std::chrono::seconds>(pause)) + ": "
    + why);
}

void alarm_keeper::drop(due_marker_ptr marker) {
  if (marker) {
    plan_.set_begun(false);
    if (marker->tok.work_id() == marker_.work_id())
      marker_ = {};
    old_markers_.push_back(std::move(marker));
  }
  proceed();
}

void alarm_keeper::when_stored(on_stored then) {
  waiting_.push_back(std::move(then));
  if (is_settled_ || failure_)
    notify();
}

void alarm_keeper::hold() {
  take_new_time();
  if (!is_loaded_ || !plan_.exact().times.empty())
    intent_ = intent::hold;
  proceed();
}

void alarm_keeper::seal() {
  is_sealed_ = true;
  intent_ = intent::none;
}

void alarm_keeper::cancel() {
  plan_.ask(detail::entity_link::no_alarm, {});
}

void alarm_keeper::let_go() {
  take_new_time();
  // If `has_begun` is still set, the due alarm was taken out of the entity's
  // queue before its handler was called. Clear the flag, or the next run would
  // count a crash of the handler.
  if (plan_.exact().has_begun) {
    plan_.set_begun(false);
    checked_.reset();
    verdict_ = queue_head::none;
  }
  plan_.drop_slack();
  intent_ = intent::let_go;
  proceed();
}

// -- the store ----------------------------------------------------------------

template <class F>
void alarm_keeper::call(backend::operation op, F then) {
  is_busy_ = true;
  auto kind = op.kind;
  store_.submit(std::move(op), [self = shared_from_this(), kind,
                                then](const backend::outcome& got) {
    auto is_last
      = kind == backend::op_kind::forget || kind == backend::op_kind::release;
    // Drop the token after a deletion or release, even after a failed one. A
    // failed call may still reach the store, so nothing more may be written
    // with this token.
    if (is_last || (!got.ok() && !is_outage(got.code)))
      self->tok_ = {};
    if (got.ok())
      then(got);
    self->on_answer(got);
  });
}

bool alarm_keeper::call_store() {
  auto& times = plan_.exact().times;
  if (auto name = fleet::marker_in(marker_.work_id());
      times.empty() || name.at_us > times.front() || name.list != plan_.list())
    retire_marker();
  auto wanted = plan_.record();
  wanted.marker = marker_;
  auto must_read = verdict_ == queue_head::blocked && !wanted.has_begun;
  auto lacks_marker = !times.empty() && marker_.empty();
  if (times.empty() && !must_read && !peeked_.empty()) {
    tok_ = std::exchange(peeked_, {});
    write(wanted);
  } else if (tok_.empty()) {
    if (!must_read && !lacks_marker && stored_ == wanted
        && intent_ != intent::hold)
      return false;
    acquire();
  } else if (must_read) {
    call(backend::operation::read(tok_), [this](auto& got) { on_read(got); });
  } else if (lacks_marker) {
    add_marker();
  } else if (stored_ != wanted
             || (intent_ == intent::let_go && times.empty())) {
    write(wanted);
  } else if (intent_ == intent::let_go) {
    release(std::move(wanted));
  } else {
    return false;
  }
  return true;
}

void alarm_keeper::peek(const token& marker) {
  auto number
    = static_cast<std::int64_t>(fleet::marker_in(marker.work_id()).unique);
  auto tok = token_access::make(fleet::alarm_work_id(store_.how.type, how_.id),
                                marker.holder_id(), number, 0);
  is_busy_ = true;
  store_.submit(
    backend::operation::read(tok),
    [this, self = shared_from_this(), tok](const backend::outcome& got) {
      // The alarm may be delivered without taking its lease, in the simplest
      // case: one time that is due, and no earlier attempt. That is safe for a
      // record that `is_final`, since its last holder writes nothing more. Any
      // change needs a new token, so the later deletion with this one fails.
      if (auto found = fleet::decode_alarm(got.previous.state);
          got.ok() && found.is_final && !found.has_begun && found.failures == 0
          && found.times.size() == 1 && found.times.front() <= got.now_us
          && is_held()) {
        peeked_ = tok;
        stored_ = std::move(found);
        on_read(got);
      }
      on_answer({});
    });
}

bool alarm_keeper::is_held() const {
  return !is_sealed_ && how_.window->held();
}

void alarm_keeper::acquire() {
  peeked_ = {};
  if (!is_held())
    return give_up(
      leasehold::fail(ec::lease_expired, "the entity's lease has ended"));
  is_busy_ = true;
  store_.acquire(fleet::alarm_work_id(store_.how.type, how_.id), record_ttl(),
                 [this, self = shared_from_this()](
                   const token& tok, const backend::outcome& got) {
                   if (got.ok() && is_held()) {
                     tok_ = tok;
                     stored_ = fleet::decode_alarm(got.previous.state);
                     on_read(got);
                   } else if (got.ok()) {
                     store_.submit(undo(tok, got.previous.exit));
                   }
                   on_answer(got);
                 });
}

void alarm_keeper::on_read(const backend::outcome& got) {
  auto now_us = got.now_us != 0 ? got.now_us : store_.now_us();
  if (stored_)
    stored_->is_final = false;
  if (stored_ && !std::exchange(is_loaded_, true)) {
    marker_ = stored_->marker;
    if (!how_.ignores_stored)
      plan_.load(*stored_);
    if (stored_->has_begun && !how_.ignores_stored && !plan_.was_set()
        && !plan_.has_new_time() && !plan_.exact().times.empty())
      count_failure(now_us,
                    "its process or its lease ended during the handler");
    // Replace the alarm's marker (the record by which a scan finds the alarm)
    // if it is long overdue and no scan has just delivered it. Somebody may
    // have deleted that record.
    if (checked_.expired()
        && fleet::marker_in(marker_.work_id()).at_us
             < now_us - alarm_lateness.count())
      retire_marker();
  }
  auto& x = plan_.exact();
  if (verdict_ != queue_head::blocked || x.has_begun)
    return;
  checked_us_ = now_us;
  if (auto marker = checked_.lock();
      marker && marker->is_triggered
      && marker->tok.work_id() == marker_.work_id())
    plan_.retry_now(now_us);
  if (x.times.empty() || x.times.front() > now_us) {
    verdict_ = queue_head::needless_alarm;
    return;
  }
  message_ = {x.failures != 0 ? x.due_us : x.times.front(), x.failures + 1};
  if (peeked_.empty())
    plan_.set_begun(true);
  else
    verdict_ = queue_head::ready;
}

void alarm_keeper::add_marker() {
  is_busy_ = true;
  auto is_first = std::exchange(named_by_, tok_.number()) != tok_.number();
  fleet::marker_name name{plan_.list(), plan_.exact().times.front(), how_.id,
                          is_first ? static_cast<std::uint64_t>(tok_.number())
                                   : store_.how.random->next()};
  store_.acquire(
    fleet::marker_work_id(store_.how.type, name), store_.how.ttl,
    [this, self = shared_from_this()](const token& tok,
                                      const backend::outcome& got) {
      if (got.ok()) {
        marker_ = tok;
        // The marker, the record by which a scan finds the alarm, must stay in
        // the store. Release it as `finished`, because the cleanup of old
        // records never deletes a finished one.
        store_.submit(backend::operation::release(tok, exit_mode::finished));
        for (auto& scan : scans_)
          scan.add(tok);
      }
      on_answer(got);
    });
}

void alarm_keeper::retire_marker() {
  if (!marker_.empty())
    old_markers_.push_back(
      std::make_shared<due_marker>(due_marker{std::exchange(marker_, {})}));
}

void alarm_keeper::write(const fleet::alarm_record& wanted) {
  stored_.reset();
  call(wanted.times.empty() ? backend::operation::forget(tok_)
                            : backend::operation::checkpoint(
                              tok_, record_ttl(), encode(wanted), ++sequence_),
       [this, wanted](auto&) { stored_ = wanted; });
}

void alarm_keeper::release(fleet::alarm_record wanted) {
  // Write a checkpoint before the release: it revives the lease, which may have
  // lapsed.
  wanted.is_final = true;
  store_.submit(backend::operation::checkpoint(tok_, record_ttl(),
                                               encode(wanted), ++sequence_));
  call(backend::operation::release(tok_, exit_mode::finished), [](auto&) {});
}

void alarm_keeper::delete_old_markers() {
  for (auto& x : std::exchange(old_markers_, {})) {
    for (auto& scan : scans_)
      scan.remove(x->tok);
    x->is_spent = true;
  }
}

void alarm_keeper::on_answer(const backend::outcome& got) {
  auto go_on = [self = shared_from_this()] {
    self->is_busy_ = false;
    self->proceed();
    self->how_.on_change();
  };
  if (got.ok()) {
    outage_ = {};
    return go_on();
  }
  // A record that the keeper cannot get or keep counts as an outage. The worker
  // would take a code such as `lease_held` to be about the entity's own lease.
  auto why = to_failure(got);
  if (is_released(got.code) || got.code == ec::lease_held)
    why = {.code = ec::unavailable,
           .detail = "the record of its alarm was not free in time"};
  const patience how{.limit = store_.how.ttl + 2 * alarm_record_ttl};
  auto now = store_.io.now();
  if (!how_.window->held() || !outage_.calls_for_repeat(why, how, now, now))
    return give_up(to_error(why));
  store_.after(retry_wait(alarm_call_retries, outage_.failures(),
                          store_.how.random->fraction()),
               go_on);
}

void alarm_keeper::give_up(caf::error why) {
  failure_ = std::move(why);
  is_settled_ = false;
  how_.link->refuse(failure_);
  notify();
  how_.on_change();
}

} // namespace leasehold::internal
