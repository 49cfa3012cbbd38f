// SPDX-License-Identifier: Apache-2.0
//
// The messages that many source files send. type_ids.cpp compiles CAF's
// containers for them once. A message that is not listed works as well, and is
// compiled wherever it is sent.
#pragma once

#include "leasehold/protocol/inspectors.hpp"
#include "leasehold/protocol/type_ids.hpp"

#define LEASEHOLD_MAIL(type)                                                   \
  LEASEHOLD_INSTANTIATE_MAIL(LEASEHOLD_INSPECT_LINKAGE, leasehold::type)
#define LEASEHOLD_REPLY(type)                                                  \
  LEASEHOLD_INSTANTIATE_REPLY(LEASEHOLD_INSPECT_LINKAGE, leasehold::type)

LEASEHOLD_MAIL(acquire_request)
LEASEHOLD_MAIL(cancel_acquire)
LEASEHOLD_MAIL(cancel_lock)
LEASEHOLD_MAIL(checkpoint_request)
LEASEHOLD_MAIL(close_lock)
LEASEHOLD_MAIL(elect)
LEASEHOLD_MAIL(forget_request)
LEASEHOLD_MAIL(freed)
LEASEHOLD_MAIL(internal::await_releases)
LEASEHOLD_MAIL(internal::flush)
LEASEHOLD_MAIL(internal::look_request)
LEASEHOLD_MAIL(internal::wake)
LEASEHOLD_MAIL(internal::keep)
LEASEHOLD_MAIL(keep_request)
LEASEHOLD_MAIL(list_request)
LEASEHOLD_MAIL(lock_request)
LEASEHOLD_MAIL(note_request)
LEASEHOLD_MAIL(read_request)
LEASEHOLD_MAIL(release_request)
LEASEHOLD_MAIL(renew_request)
LEASEHOLD_MAIL(replace_work_ids)
LEASEHOLD_MAIL(resign)
LEASEHOLD_MAIL(run_pool)
LEASEHOLD_MAIL(run_work)
LEASEHOLD_MAIL(internal::slot_stop)
LEASEHOLD_MAIL(stop_entities)
LEASEHOLD_MAIL(stop_mode)
LEASEHOLD_MAIL(stop_pool)
LEASEHOLD_MAIL(stop_request)
LEASEHOLD_MAIL(stop_runs)
LEASEHOLD_MAIL(store_request)
LEASEHOLD_MAIL(sweep_now)
LEASEHOLD_MAIL(sweep_request)
LEASEHOLD_MAIL(unlock_request)
LEASEHOLD_MAIL(watch_freed)
LEASEHOLD_MAIL(work_result)

LEASEHOLD_REPLY(backend::listing)
LEASEHOLD_REPLY(backend::outcome)
LEASEHOLD_REPLY(backend::sweep_result)
LEASEHOLD_REPLY(confirmation)
LEASEHOLD_REPLY(grant)
LEASEHOLD_REPLY(pool_result)
LEASEHOLD_REPLY(prior)
LEASEHOLD_REPLY(run_result)
LEASEHOLD_REPLY(store_reply)
LEASEHOLD_REPLY(token)

#undef LEASEHOLD_MAIL
#undef LEASEHOLD_REPLY
