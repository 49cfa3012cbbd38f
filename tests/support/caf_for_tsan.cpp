// SPDX-License-Identifier: Apache-2.0
//
// Debian's CAF is not built with the thread sanitizer, which so cannot see the
// atomics that order mailboxes, timers and reference counts. These functions
// take the place of CAF's and tell the sanitizer of that order. Most of them
// then call CAF's own.
#include <caf/all.hpp>
#include <dlfcn.h>
#include <sanitizer/tsan_interface.h>

// All wrapped functions take at most four arguments, which are pointers or
// numbers.
#define LEASEHOLD_WRAP(name, symbol, before, after)                            \
  void* name(void* self, void* a, void* b, void* c) __asm__(symbol);           \
  void* name(void* self, void* a, void* b, void* c) {                          \
    static auto* real                                                          \
      = reinterpret_cast<decltype(&(name))>(dlsym(RTLD_NEXT, symbol));         \
    if (!(before)(self))                                                       \
      return nullptr;                                                          \
    auto* result = real(self, a, b, c);                                        \
    (after)(self);                                                             \
    return result;                                                             \
  }

namespace {

// Each hook below returns whether CAF's function is to be called.

bool nothing(void*) {
  return true;
}

bool publish(void* x) {
  __tsan_release(x);
  return true;
}

bool observe(void* x) {
  __tsan_acquire(x);
  return true;
}

/// One address that stands for all mailboxes. It orders the messages that an
/// ending actor drops.
char any_mailbox;

bool publish_mail(void* x) {
  return publish(x) && publish(&any_mailbox);
}

/// A gate looks into the mailbox itself, after loading the atomic that is the
/// mailbox's first member.
bool publish_mailbox(void* x) {
  return publish_mail(x)
         && publish(&static_cast<caf::scheduled_actor*>(x)->mailbox());
}

bool observe_mail(void*) {
  return observe(&any_mailbox);
}

bool observe_receiver(void* visitor) {
  return observe(
    static_cast<caf::blocking_actor::mailbox_visitor*>(visitor)->self);
}

/// Returns true if the caller has the last reference. Otherwise it drops that
/// reference, and returns false.
bool is_last(std::atomic<std::size_t>& count) {
  auto seen = count.load();
  while (seen > 1)
    if (count.compare_exchange_weak(seen, seen - 1))
      return false;
  return true;
}

/// Drops a strong reference without CAF's function. `is_last` is no help here,
/// because another thread can make a weak reference strong right after it.
bool drop_strong(void* x) {
  auto* block = static_cast<caf::actor_control_block*>(x);
  if (--block->strong_refs == 0) {
    block->data_dtor(block->get());
    caf::intrusive_ptr_release_weak(block);
  }
  return false;
}

bool is_last_weak(void* x) {
  return is_last(static_cast<caf::actor_control_block*>(x)->weak_refs);
}

bool is_last_counted(void* x) {
  struct access : caf::ref_counted {
    static auto count() {
      return &access::rc_;
    }
  };

  return is_last(static_cast<caf::ref_counted*>(x)->*access::count());
}

} // namespace

// clang-format off
LEASEHOLD_WRAP(launch, "_ZN3caf15scheduled_actor6launchEPNS_14execution_unitEbb", publish, nothing)
LEASEHOLD_WRAP(activate, "_ZN3caf15scheduled_actor8activateEPNS_14execution_unitE", observe, publish)
LEASEHOLD_WRAP(enqueue, "_ZN3caf15scheduled_actor7enqueueESt10unique_ptrINS_15mailbox_elementENS_6detail8disposerEEPNS_14execution_unitE", publish_mailbox, nothing)
LEASEHOLD_WRAP(handle, "_ZN3caf15scheduled_actor10reactivateERNS_15mailbox_elementE", observe, publish)
LEASEHOLD_WRAP(clean_up, "_ZN3caf15scheduled_actor7cleanupEONS_5errorEPNS_14execution_unitE", observe, nothing)
LEASEHOLD_WRAP(bounce, "_ZNK3caf6detail20sync_request_bouncerclERKNS_15mailbox_elementE", observe_mail, nothing)
LEASEHOLD_WRAP(enqueue_blocking, "_ZN3caf14blocking_actor7enqueueESt10unique_ptrINS_15mailbox_elementENS_6detail8disposerEEPNS_14execution_unitE", publish_mail, nothing)
LEASEHOLD_WRAP(handle_blocking, "_ZN3caf14blocking_actor15mailbox_visitorclERNS_15mailbox_elementE", observe_receiver, nothing)
LEASEHOLD_WRAP(set_timer, "_ZN3caf6detail23thread_safe_actor_clock4pushEPNS0_18simple_actor_clock5eventE", publish, nothing)
LEASEHOLD_WRAP(fire_timer, "_ZN3caf6detail18simple_actor_clock4shipERNS1_13delayed_eventE", observe, nothing)
LEASEHOLD_WRAP(release_strong, "_ZN3caf21intrusive_ptr_releaseEPNS_19actor_control_blockE", drop_strong, nothing)
LEASEHOLD_WRAP(release_weak, "_ZN3caf26intrusive_ptr_release_weakEPNS_19actor_control_blockE", is_last_weak, nothing)
LEASEHOLD_WRAP(release_counted, "_ZNK3caf11ref_counted5derefEv", is_last_counted, nothing)
// clang-format on
