// SPDX-License-Identifier: Apache-2.0
#include "leasehold/caf_extensions/gate.hpp"

#include "leasehold/caf.hpp"
#include "leasehold/caf_extensions/mailbox.hpp"

namespace leasehold::detail {

namespace {

bool is_kill(caf::mailbox_element& x) {
  auto& content = x.content();
  return content.match_elements<caf::exit_msg>()
         && content.get_as<caf::exit_msg>(0).reason == caf::exit_reason::kill;
}

struct open_requests : caf::scheduled_actor {
  static bool exist_in(const caf::scheduled_actor& x) {
    return !(x.*&open_requests::multiplexed_responses_).empty()
           || !(x.*&open_requests::awaited_responses_).empty();
  }
};

} // namespace

#if LEASEHOLD_CAF_017

caf::invoke_message_result end_now(caf::scheduled_actor* self,
                                   caf::error reason) {
  self->quit(std::move(reason));
  // Only a kill message aborts open streams. The actor keeps the exit reason
  // from the `quit` above.
  auto kill = anonymous_mail(caf::exit_msg{{}, caf::exit_reason::kill});
  auto* current = self->current_mailbox_element();
  self->caf::scheduled_actor::consume(*kill);
  self->current_mailbox_element(current);
  return caf::invoke_message_result::consumed;
}

/// Makes CAF's default handler keep the text of an exception in the exit
/// reason, as it does on CAF 1.x.
static void
keep_exception_text(caf::scheduled_actor::exception_handler& handler) {
  auto* standard = caf::scheduled_actor::default_exception_handler;
  auto* current = handler.target<decltype(standard)>();
  if (current == nullptr || *current != standard)
    return;
  handler = [standard](caf::scheduled_actor* self, std::exception_ptr& thrown) {
    auto reason = standard(self, thrown);
    try {
      std::rethrow_exception(thrown);
    } catch (const std::exception& x) {
      return caf::make_error(caf::sec::runtime_error, std::string{x.what()});
    } catch (...) {
      return reason;
    }
  };
}

#endif

std::shared_ptr<gate> gate::make(caf::strong_actor_ptr hold,
                                 lease_window_ptr window,
                                 std::shared_ptr<std::atomic<bool>> busy,
                                 caf::error (*to_error)(ec)) {
  auto result = std::make_shared<gate>();
  result->hold_ = std::move(hold);
  result->window_ = std::move(window);
  result->to_error_ = to_error;
  result->busy_ = std::move(busy);
  result->busy_->store(true, std::memory_order_relaxed);
  return result;
}

void gate::watch_hold(const std::shared_ptr<gate>& own) {
  // CAF notifies an actor's monitors in the reverse order of their
  // registration. So this functor runs after any monitor that the worker later
  // adds to `hold_`.
  own->hold_->get()->attach_functor(
    [weak = std::weak_ptr{own}](const caf::error& reason) {
      if (auto alive = weak.lock())
        alive->on_hold_down(reason);
    });
}

gate* gate::of(const caf::actor& worker) {
  // Remember the last class that had no gate. A failing dynamic_cast searches
  // all bases, and this function runs for the sender of each request to an
  // entity.
  thread_local const std::type_info* last_without = nullptr;
  auto* object = caf::actor_cast<caf::abstract_actor*>(worker);
  if (object == nullptr || &typeid(*object) == last_without)
    return nullptr;
  auto* owner = dynamic_cast<gate_owner*>(object);
  if (owner == nullptr)
    last_without = &typeid(*object);
  return owner != nullptr ? owner->leasehold_gate : nullptr;
}

void gate::close(const caf::error& reason) {
  std::lock_guard guard{mtx_};
  if (!reason_)
    reason_ = reason;
  hold_failed_.store(true, std::memory_order_release);
  if (is_busy())
    unfinished_ = "a handler running";
}

void gate::end_worker(const caf::error& reason) {
  close(reason);
  std::unique_lock guard{mtx_};
  auto worker = worker_;
  guard.unlock();
  caf::anon_send_exit(worker, caf::exit_reason::kill);
}

gate::~gate() {
  leave();
}

void gate::install(caf::scheduled_actor* worker,
                   caf::scheduled_actor::exception_handler& on_exception) {
  leave();
  self_ = worker;
  auto has_thrown = std::make_shared<bool>(false);
  has_thrown_ = has_thrown;
#if LEASEHOLD_CAF_017
  keep_exception_text(on_exception);
#endif
  on_exception = [has_thrown, inner = std::move(on_exception)](
                   caf::scheduled_actor* self, std::exception_ptr& thrown) {
    *has_thrown = true;
    return inner ? inner(self, thrown)
                 : self->default_exception_handler(self, thrown);
  };
#if !LEASEHOLD_CAF_017
  put_in_mailbox(worker, this);
#endif
  std::lock_guard guard{mtx_};
  worker_ = worker->address();
}

bool gate::may_have_thrown() const {
  auto has_thrown = has_thrown_.lock();
  return !has_thrown || *has_thrown;
}

void gate::set_watcher(std::function<void(bool)> tell) {
  watcher_ = std::move(tell);
  has_watcher_.store(true, std::memory_order_release);
}

void gate::tell_watcher(const caf::mailbox_element& x) {
  if (x.mid != marker_id() || open_requests::exist_in(*self_))
    watcher_(x.mid == marker_id());
}

void gate::note_dropped(const caf::mailbox_element& x) {
  if (hold_failed_ && is_mail(x))
    unfinished_ = "a message left";
  if (has_watcher_ && !hold_failed_ && is_mail_for(worker_.id(), x))
    has_dropped_mail_ = true;
}

#if LEASEHOLD_CAF_017
void gate::note_dropped(caf::scheduled_actor* worker) {
  if (!(has_watcher_ || hold_failed_) || worker->mailbox().closed())
    return;
  worker->mailbox().fetch_more();
  auto note = [this](const caf::mailbox_element& x) { note_dropped(x); };
  auto look_at = [note](auto& queue) {
    queue.peek_all(note);
    queue.cache().peek_all(note);
  };
  look_at(worker->get_urgent_queue());
  look_at(worker->get_normal_queue());
}
#endif

caf::error gate::why_closed() {
  if (!hold_failed_.load(std::memory_order_acquire) && window_->held())
    return {};
  std::lock_guard guard{mtx_};
  return reason_ ? reason_ : to_error_(window_->why_lost());
}

gate::verdict gate::judge(caf::mailbox_element& x) {
  auto is_last = is_kill(x);
  {
    std::lock_guard guard{mtx_};
    is_last = is_last || (last_message_ ? last_message_ == &x : hold_ended_);
  }
  if (!is_last && x.sender == hold_)
    return verdict::deliver_down;
  if (is_mail(x))
    unfinished_ = "a message left";
  else if (open_requests::exist_in(*self_))
    unfinished_ = "a request open";
  caf::detail::sync_request_bouncer{
    caf::make_error(caf::sec::request_receiver_down)}(x);
  return is_last ? verdict::end : verdict::refuse;
}

void gate::on_hold_down(const caf::error& reason) {
  caf::strong_actor_ptr worker;
  caf::mailbox_element_ptr last;
  {
    std::lock_guard guard{mtx_};
    hold_ended_ = true;
    if (!reason)
      return;
    reason_ = reason;
    hold_failed_.store(true, std::memory_order_release);
    worker = caf::actor_cast<caf::strong_actor_ptr>(worker_);
    last = anonymous_mail(caf::exit_msg{hold_->address(), reason});
    if (worker)
      last_message_ = last.get();
  }
  if (worker)
    worker->enqueue(std::move(last), nullptr);
}

} // namespace leasehold::detail
