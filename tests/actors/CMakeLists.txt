leasehold_add_test(actors
  SOURCES
    backend_actor_test.cpp
    burst_test.cpp
    batches_test.cpp
    callbacks_test.cpp
    codec_test.cpp
    conversation_test.cpp
    events_test.cpp
    gate_test.cpp
    leader_test.cpp
    lease_actor_test.cpp
    lock_actor_test.cpp
    messages_test.cpp
    pool_test.cpp
    pool_units_test.cpp
    renewal_test.cpp
    retry_test.cpp
    run_end_test.cpp
    run_spec_test.cpp
    runner_test.cpp
    shared_token_test.cpp
    unit_state_test.cpp
    vacuum_test.cpp
    virtual_time_test.cpp
    worker_test.cpp
  LINK leasehold::testing
  LABELS unit)

leasehold_add_test(fleet
  SOURCES fleet_overview_test.cpp fleet_rules_test.cpp fleet_shares_test.cpp
          fleet_time_test.cpp fleet_wishes_test.cpp fleet_failures_test.cpp
          fleet_after_test.cpp fleet_afresh_test.cpp ledger_test.cpp nights_test.cpp
          fleet_blame_test.cpp fleet_operator_test.cpp
          fleet_repairs_test.cpp lateness_test.cpp night_repairs_test.cpp
          snapshot_reader_test.cpp semaphore_test.cpp service_test.cpp
          turns_test.cpp overtime_test.cpp shared_lock_test.cpp
          short_outage_test.cpp stop_order_test.cpp removal_test.cpp
          records_test.cpp endings_test.cpp fleet_takeover_test.cpp
          periods_test.cpp lines_test.cpp stuck_work_test.cpp calendar_test.cpp
  LINK leasehold::testing
  LABELS unit)

leasehold_add_test(entities
  SOURCES application_test.cpp causes_test.cpp children_test.cpp
          entities_test.cpp entity_alarms_test.cpp entity_limits_test.cpp
          entity_state_test.cpp
  LINK leasehold::testing
  LABELS unit)

leasehold_add_test(actors_threads
  SOURCES blocking_test.cpp busy_children_test.cpp busy_scheduler_test.cpp
          embedding_test.cpp grouped_wakes_test.cpp
          fleet_calls_test.cpp function_worker_test.cpp lease_config_test.cpp
          lease_service_test.cpp lock_test.cpp pool_main_test.cpp steps_test.cpp
          slow_store_test.cpp
  LINK leasehold::actors leasehold::sql
  LABELS threads realtime)

# Each test file has its own namespace, so they can share a translation unit.
if(LEASEHOLD_UNITY)
  set_target_properties(actors_test actors_threads_test entities_test fleet_test
    PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 7)
  set_target_properties(actors_threads_test PROPERTIES UNITY_BUILD_BATCH_SIZE 13)
endif()

leasehold_add_test(actors_wake
  SOURCES wake_test.cpp
  LINK leasehold::actors leasehold::sql SOCI::postgresql
  LABELS sql realtime
  WRAPPER "${PROJECT_SOURCE_DIR}/tests/support/postgres_server" run)

leasehold_add_test(actors_lone
  SOURCES lone_caller_test.cpp
  LINK leasehold::actors leasehold::sql
  LABELS sql realtime
  WRAPPER "${PROJECT_SOURCE_DIR}/tests/support/postgres_server" run)
target_sources(actors_lone_test PRIVATE ../support/tcp_proxy.cpp)
foreach(server etcd mariadb redis)
  leasehold_test(actors_lone.${server}
    COMMAND "${PROJECT_SOURCE_DIR}/tests/support/${server}_server" run
            $<TARGET_FILE:actors_lone_test>)
  set_tests_properties(actors_lone.${server} PROPERTIES
    LABELS "sql;realtime" TIMEOUT 600 SKIP_RETURN_CODE 77)
endforeach()

leasehold_add_test(actors_middleman
  SOURCES middleman_test.cpp
  LINK leasehold::actors CAF::io
  LABELS network realtime)

# Processes of their own.
foreach(name forgetful paused_holder lock_at_exit release_at_exit)
  add_executable(${name} ${name}.cpp)
  target_link_libraries(${name} PRIVATE
    leasehold::actors leasehold::sql leasehold_warnings)
  target_include_directories(${name} PRIVATE "${PROJECT_SOURCE_DIR}/tests")
  leasehold_use_precompiled(${name})
  leasehold_test(actors_lock.${name} COMMAND ${name})
  set_tests_properties(actors_lock.${name} PROPERTIES
    LABELS "threads;realtime" TIMEOUT 600)
endforeach()
