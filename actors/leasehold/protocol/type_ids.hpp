// SPDX-License-Identifier: Apache-2.0
//
// The type IDs of all messages. They are part of the wire format, and entities
// of two versions call each other during a deploy. So add new ones at the end,
// and put an `unused_type` in the place of one that goes.
#pragma once

#include "leasehold/first_type_id.hpp"
#include "leasehold/messages.hpp"
#include "leasehold/protocol/node_messages.hpp"
#include "leasehold/protocol/private_messages.hpp"

// These messages never leave the process. Most of them carry a pointer, such as
// that to a lease's window, or a function.
LEASEHOLD_LOCAL_MESSAGE(leasehold::lock_grant)
LEASEHOLD_LOCAL_MESSAGE(leasehold::grant)
LEASEHOLD_LOCAL_MESSAGE(leasehold::internal::keep)
LEASEHOLD_LOCAL_MESSAGE(leasehold::internal::state_wait)
LEASEHOLD_LOCAL_MESSAGE(leasehold::internal::await_releases)
LEASEHOLD_LOCAL_MESSAGE(leasehold::internal::share_request)
LEASEHOLD_LOCAL_MESSAGE(leasehold::internal::look_request)
LEASEHOLD_LOCAL_MESSAGE(leasehold::internal::look_reply)
// These stay in one process, because a SLOT is in the process of its POOL.
LEASEHOLD_LOCAL_MESSAGE(leasehold::internal::slot_go)
LEASEHOLD_LOCAL_MESSAGE(leasehold::internal::slot_asks)
LEASEHOLD_LOCAL_MESSAGE(leasehold::internal::slot_start)
// These are sent only within the process of their HOST or ENTITY_ROUTER.
LEASEHOLD_LOCAL_MESSAGE(leasehold::internal::batch_ready)
LEASEHOLD_LOCAL_MESSAGE(leasehold::internal::route_failed)
LEASEHOLD_LOCAL_MESSAGE(leasehold::internal::shard_granted)
LEASEHOLD_LOCAL_MESSAGE(leasehold::internal::shard_stopped)
LEASEHOLD_LOCAL_MESSAGE(leasehold::internal::entity_down)
LEASEHOLD_LOCAL_MESSAGE(leasehold::internal::entity_released)
LEASEHOLD_LOCAL_MESSAGE(leasehold::internal::alarm_asked)

namespace leasehold::internal {

using leasehold::inspect;

} // namespace leasehold::internal

CAF_BEGIN_TYPE_ID_BLOCK(leasehold, LEASEHOLD_FIRST_TYPE_ID)
  CAF_ADD_TYPE_ID(leasehold, (leasehold::ec))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::exit_mode))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::token))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::prior))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::backend::op_kind))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::backend::operation))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::backend::outcome))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::backend::list_query))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::backend::row))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::backend::listing))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::backend::sweep_query))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::backend::sweep_result))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::store_request))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::store_reply))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::list_request))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::sweep_request))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::get_token))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::acquire_request))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::cancel_acquire))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::grant))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::keep_request))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::stop_request))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::read_request))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::checkpoint_request))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::renew_request))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::release_request))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::forget_request))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::confirmation))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::keep))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::unused_type<1>))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::work_result))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::stop_mode))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::slot_stop))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::run_work))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::stop_runs))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::run_result))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::elect))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::resign))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::run_pool))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::pool_result))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::stop_pool))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::unused_type<2>))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::remove_work))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::unused_type<3>))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::unused_type<4>))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::get_active_slots))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::active_slots))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::flush))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::wake))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::slot_recall))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::slot_go))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::slot_start))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::unit_phase))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::slot_is))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::slot_sleeps))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::slot_give_back))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::unused_type<5>))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::run_once))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::run_report))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::sweep_now))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::swept))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::backend_actor))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::hold_actor))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::lease_actor))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::unused_type<6>))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::slot_actor))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::runner_actor))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::leader_actor))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::pool_actor))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::vacuum_actor))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::unused_type<7>))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::unused_type<8>))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::unused_type<9>))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::unused_type<10>))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::unused_type<11>))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::unused_type<12>))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::unused_type<13>))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::freed))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::freed_sink))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::watch_freed))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::lock_request))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::lock_grant))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::unlock_request))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::unlocked))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::cancel_lock))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::close_lock))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::lock_actor))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::slot_asks))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::slot_interrupt))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::fleet::get_view))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::fleet::view))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::fleet::find_holder))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::fleet::watch_holder))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::fleet::pause_request))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::fleet::pause_report))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::fleet::resume_request))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::fleet::resume_report))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::fleet::handover_request))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::fleet::handover_report))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::fleet::holder_info))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::fleet_actor))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::drop_hold))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::await_releases))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::stop_entities))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::entities_stopped))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::region_actor))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::batch_ready))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::find_host))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::host_found))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::entity_requests))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::entity_replies))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::fleet::trigger_request))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::fleet::trigger_report))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::fleet::reset_request))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::fleet::reset_report))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::trigger_actor))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::look_request))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::look_reply))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::entity_alarm))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::route_failed))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::shard_granted))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::shard_stopped))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::entity_down))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::entity_released))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::alarm_asked))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::replace_work_ids))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::replaced_work_ids))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::work_list_actor))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::state_wait))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::share_request))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::note_request))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::changes_request))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::changes))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::report_request))
  CAF_ADD_TYPE_ID(leasehold, (leasehold::internal::store_report))
CAF_END_TYPE_ID_BLOCK(leasehold)

// The documentation reserves 250 type IDs for leasehold.
static_assert(caf::id_block::leasehold::end - caf::id_block::leasehold::begin
              <= 250);

template <>
void leasehold::detail::register_messages<caf::id_block::leasehold>(
  caf::actor_system_config*);

// common_messages.hpp declares template instantiations that the library
// compiles once. g++ and clang give them different symbols, so only code that
// is built together with the library can use them.
#ifdef LEASEHOLD_IN_SAME_BUILD
#  include "leasehold/protocol/common_messages.hpp"
#endif
