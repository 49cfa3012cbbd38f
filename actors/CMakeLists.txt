set(first_type_id "${LEASEHOLD_FIRST_TYPE_ID}")
if(first_type_id STREQUAL "")
  set(first_type_id "caf::first_custom_type_id + 500")
elseif(NOT first_type_id MATCHES "^[1-9][0-9]*$" OR first_type_id LESS 200
       OR first_type_id GREATER 65000)
  message(FATAL_ERROR "LEASEHOLD_FIRST_TYPE_ID = \"${first_type_id}\" is out of "
    "the range for applications; use a number from 200 to 65000")
endif()
set(generated "${CMAKE_CURRENT_BINARY_DIR}/generated")
configure_file(leasehold/protocol/first_type_id.hpp.in
  "${generated}/leasehold/first_type_id.hpp" @ONLY)

leasehold_sources(sources leasehold)
list(FILTER sources EXCLUDE REGEX "/network/")
# The program makes the calls of fleet_actor/, but needs no FLEET.
set(fleet_actor "actor_store|fleet_actor|fleet_call|holder_watch")
leasehold_add_component(actors
  ABOUT "Actors, blocking calls and locks"
  HEADERS
    leasehold/backend_actor.hpp
    leasehold/blocking.hpp
    leasehold/blocking/result.hpp
    leasehold/caf.hpp
    leasehold/caf_extensions/function_actor.hpp
    leasehold/caf_extensions/gate.hpp
    leasehold/caf_extensions/parcel.hpp
    leasehold/caf_extensions/passive_actor.hpp
    leasehold/caf_extensions/threads.hpp
    leasehold/codec/binary.hpp
    leasehold/codec/work.hpp
    leasehold/compat/config.hpp
    leasehold/compat/inspection.hpp
    leasehold/compat/messaging.hpp
    leasehold/compat/version.hpp
    leasehold/entities.hpp
    leasehold/errors.hpp
    leasehold/event_stream.hpp
    leasehold/failure_policy.hpp
    leasehold/fleet/control.hpp
    leasehold/fleet/options.hpp
    leasehold/fleet/overview.hpp
    leasehold/fleet/requests.hpp
    leasehold/fleet/view.hpp
    leasehold/fleet_actor.hpp
    leasehold/leader.hpp
    leasehold/lease_actor.hpp
    leasehold/lease_config.hpp
    leasehold/lease_options.hpp
    leasehold/lease_service.hpp
    leasehold/lease_system.hpp
    leasehold/lease_terms.hpp
    leasehold/leasehold.hpp
    leasehold/lock.hpp
    leasehold/lock_actor.hpp
    leasehold/lock_view.hpp
    leasehold/log_events.hpp
    leasehold/messages.hpp
    leasehold/open_lease.hpp
    leasehold/peers.hpp
    leasehold/pool.hpp
    leasehold/pool_main.hpp
    leasehold/protocol/actor_time.hpp
    leasehold/retry.hpp
    leasehold/runner.hpp
    leasehold/slot.hpp
    leasehold/vacuum.hpp
    leasehold/work.hpp
    leasehold/work_result.hpp
    leasehold/worker.hpp
    leasehold/worker/child.hpp
  PRIVATE_HEADERS
    leasehold/caf_extensions/scheduler_choice.hpp
    leasehold/fleet/look_messages.hpp
    leasehold/protocol/call_repeats.hpp
    leasehold/protocol/common_messages.hpp
    leasehold/protocol/entity_messages.hpp
    leasehold/protocol/inspectors.hpp
    leasehold/protocol/node_messages.hpp
    leasehold/protocol/private_messages.hpp
    leasehold/protocol/type_ids.hpp
  SOURCES ${sources}
  ON_TOP "/(blocking|entities|lock|service)/|/(${fleet_actor}).cpp"
  PUBLIC leasehold::backends leasehold::schedule CAF::core)
target_sources(leasehold_actors PUBLIC FILE_SET HEADERS BASE_DIRS "${generated}"
  FILES "${generated}/leasehold/first_type_id.hpp")
target_compile_definitions(leasehold_actors PRIVATE
  LEASEHOLD_VERSION="${PROJECT_VERSION}")

# Each unit pays for CAF's headers, and none should need more than 1.5 GB. A
# program links a unit whole, so entities and blocking calls have their own.
leasehold_shared_unit(actors leasehold)
leasehold_shared_unit(blocking leasehold/blocking)
leasehold_shared_unit(entities leasehold/entities leasehold/service)
leasehold_shared_unit(fleet leasehold/entity_records leasehold/fleet
  leasehold/fleet_actor leasehold/lock leasehold/spec leasehold/unit)
leasehold_shared_unit(pools leasehold/codec leasehold/member leasehold/pool
  leasehold/runner leasehold/settings leasehold/slot leasehold/vacuum
  leasehold/worker)
leasehold_unit_flags(leasehold_actors_base "${LEASEHOLD_HOT_FLAGS}" actors)
leasehold_unit_flags(leasehold_actors "${LEASEHOLD_HOT_FLAGS}" blocking)
set_source_files_properties(leasehold/protocol/type_ids.cpp PROPERTIES
  SKIP_UNITY_BUILD_INCLUSION ON)

include(leasehold/network/network.cmake)

# CAF 1.x has its virtual time in a library of its own.
set(caf_test)
if(TARGET CAF::test)
  set(caf_test CAF::test)
endif()
leasehold_add_component(testing
  ABOUT "Tests of workers and entities in virtual time"
  HEADERS leasehold/caf_extensions/virtual_time.hpp leasehold/test_kit.hpp
  PUBLIC leasehold::actors ${caf_test})
