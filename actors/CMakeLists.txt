# Schedules need no CAF, so that the configuration can check them.
leasehold_add_component(schedule
  ABOUT "Cron expressions"
  HEADERS leasehold/fleet/schedule.hpp
  SOURCES leasehold/fleet/schedule.cpp
  PUBLIC leasehold::backends
  PRIVATE date::date-tz)

leasehold_sources(sources leasehold)
list(FILTER sources EXCLUDE REGEX "/network/|/schedule.cpp$")
leasehold_add_component(actors
  ABOUT "Actors, blocking calls and locks"
  HEADERS
    leasehold/alarms.hpp
    leasehold/backend_actor.hpp
    leasehold/blocking.hpp
    leasehold/blocking/result.hpp
    leasehold/caf.hpp
    leasehold/codec/binary.hpp
    leasehold/codec/work.hpp
    leasehold/compat/config.hpp
    leasehold/compat/gate.hpp
    leasehold/compat/inspection.hpp
    leasehold/compat/messaging.hpp
    leasehold/compat/passive_actor.hpp
    leasehold/compat/threads.hpp
    leasehold/compat/version.hpp
    leasehold/errors.hpp
    leasehold/event_sender.hpp
    leasehold/events.hpp
    leasehold/fleet/control.hpp
    leasehold/fleet/options.hpp
    leasehold/fleet/overview.hpp
    leasehold/fleet/requests.hpp
    leasehold/fleet/view.hpp
    leasehold/fleet_actor.hpp
    leasehold/hold.hpp
    leasehold/internal/alarms.hpp
    leasehold/internal/flow_limit.hpp
    leasehold/internal/hold.hpp
    leasehold/internal/inspectors.hpp
    leasehold/internal/messages.hpp
    leasehold/internal/overruns.hpp
    leasehold/internal/renewal.hpp
    leasehold/internal/router.hpp
    leasehold/internal/run_end.hpp
    leasehold/internal/store_requests.hpp
    leasehold/internal/type_ids.hpp
    leasehold/leader.hpp
    leasehold/lease_actor.hpp
    leasehold/lease_options.hpp
    leasehold/lease_system.hpp
    leasehold/lease_terms.hpp
    leasehold/leasehold.hpp
    leasehold/lock.hpp
    leasehold/lock_actor.hpp
    leasehold/lock_view.hpp
    leasehold/messages.hpp
    leasehold/open_lease.hpp
    leasehold/pool.hpp
    leasehold/pool_main.hpp
    leasehold/renewal.hpp
    leasehold/retry.hpp
    leasehold/router.hpp
    leasehold/run_end.hpp
    leasehold/runner.hpp
    leasehold/slot.hpp
    leasehold/store_requests.hpp
    leasehold/vacuum.hpp
    leasehold/work.hpp
    leasehold/worker.hpp
  SOURCES ${sources}
  PUBLIC leasehold::backends leasehold::schedule CAF::core)
target_compile_definitions(leasehold_actors PRIVATE
  LEASEHOLD_VERSION="${PROJECT_VERSION}")

# All folders instantiate the same CAF templates, so they share one unity unit.
set_source_files_properties(${sources} PROPERTIES UNITY_GROUP actors_all)
set_source_files_properties(leasehold/internal/type_ids.cpp PROPERTIES
  SKIP_UNITY_BUILD_INCLUSION ON)

include(leasehold/network/network.cmake)
