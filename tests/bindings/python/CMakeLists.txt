if(NOT TARGET leasehold_c OR LEASEHOLD_SANITIZE)
  return()
endif()

# These tests use Debian's Python, which has the database drivers and the
# frameworks.
function(leasehold_test_python name server)
  set(wrapper "${PROJECT_SOURCE_DIR}/tests/support/${server}_server" run)
  if(server STREQUAL sqlite)
    set(wrapper)
  endif()
  if(name STREQUAL recipes) # Celery needs a broker.
    list(APPEND wrapper "${PROJECT_SOURCE_DIR}/tests/support/redis_server" run)
  endif()
  leasehold_test(python.${name}
    COMMAND ${wrapper} "${CMAKE_CURRENT_SOURCE_DIR}/run" "${PROJECT_BINARY_DIR}"
            ${server} ${ARGN}
    NEEDS leasehold leasehold_c)
  set_tests_properties(python.${name} PROPERTIES
    LABELS "python;realtime" TIMEOUT 900 SKIP_RETURN_CODE 77)
endfunction()

leasehold_test_python(main sqlite test_arguments test_blocks test_pool
  test_package test_turns test_main_guard)
leasehold_test_python(sqlite sqlite test_asyncio test_forks test_guide
  test_transactions test_db_clients test_unstored test_testing test_endings
  test_off_loop)
leasehold_test_python(each sqlite test_run test_each test_each_checkpoints
  test_each_processes test_each_transactions)
leasehold_test_python(outages sqlite test_outages test_time_limits)
leasehold_test_python(locks sqlite test_locks test_term)
leasehold_test_python(nights sqlite test_nights test_killed_nights test_series)
leasehold_test_python(relay sqlite test_relay)
leasehold_test_python(recipes postgres test_recipes)
leasehold_test_python(loops postgres test_loops)
leasehold_test_python(services redis test_services)
foreach(server postgres mariadb mysql)
  leasehold_test_python(${server} ${server} test_blocks test_forks test_transactions
    test_locks.Locks
    test_db_clients test_testing.Django test_testing.OwnStore test_endings.DryRuns
    test_nights.Nights test_killed_nights test_each_transactions)
endforeach()
foreach(server redis etcd kubernetes)
  leasehold_test_python(${server} ${server} test_blocks test_forks
    test_locks.Locks test_locks.Readers
    test_endings.DryRuns
    test_nights.Nights)
endforeach()
