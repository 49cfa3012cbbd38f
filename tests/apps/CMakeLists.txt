if(NOT LEASEHOLD_BUILD_APPS)
  return()
endif()

add_executable(leasehold_process_helper process_helper.cpp)
target_link_libraries(leasehold_process_helper PRIVATE
  leasehold_process leasehold_warnings)

leasehold_add_test(process
  SOURCES
    process_guard_test.cpp
    process_launch_test.cpp
    process_output_test.cpp
    process_protocol_test.cpp
    process_socket_test.cpp
    process_start_test.cpp
    process_window_test.cpp
  LINK leasehold_process
  LABELS process realtime)
leasehold_unity(process_test)
set_source_files_properties(process_protocol_test.cpp PROPERTIES
  SKIP_UNITY_BUILD_INCLUSION ON)
add_dependencies(process_test leasehold_process_helper lease-guard)

leasehold_add_test(monitor
  SOURCES monitor_test.cpp
  LINK leasehold_app
  LABELS process realtime)

leasehold_add_test(changes
  SOURCES change_finder_test.cpp
  LINK leasehold_app
  LABELS process)

leasehold_add_test(worker_state
  SOURCES worker_state_test.cpp
          "${PROJECT_SOURCE_DIR}/apps/leasehold/child_worker/worker_state.cpp"
  # Without the whole program, which would have to be built with sanitizers.
  LINK leasehold::backends
  LABELS unit)
target_include_directories(worker_state_test PRIVATE "${PROJECT_SOURCE_DIR}/apps")

# The program as its users run it: in Python, on each store.
set(run_program_tests
  "${Python3_EXECUTABLE}" "${CMAKE_CURRENT_SOURCE_DIR}/program/run.py"
  $<TARGET_FILE:leasehold>)
leasehold_test(program.demo
  COMMAND "${Python3_EXECUTABLE}" "${PROJECT_SOURCE_DIR}/examples/word-count/demo.py"
          $<TARGET_FILE:leasehold>)
set_tests_properties(program.demo PROPERTIES LABELS "program;realtime" TIMEOUT 600)
set(main_paths test_act. test_deploy. test_history. test_lock. test_readme.
  test_takeover.)
leasehold_test(program.main COMMAND ${run_program_tests} sqlite ${main_paths})
list(TRANSFORM main_paths PREPEND -)
leasehold_test(program.sqlite COMMAND ${run_program_tests} sqlite ${main_paths})
leasehold_test(program.postgres
  COMMAND "${PROJECT_SOURCE_DIR}/tests/support/postgres_server" run
          ${run_program_tests} postgres)
leasehold_test(program.mariadb
  COMMAND "${PROJECT_SOURCE_DIR}/tests/support/mariadb_server" run
          ${run_program_tests} mysql)
leasehold_test(program.mysql84
  COMMAND "${PROJECT_SOURCE_DIR}/tests/support/mysql_server" run
          ${run_program_tests} mysql)
leasehold_test(program.redis_addresses
  COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/redis_addresses" $<TARGET_FILE:leasehold>)
set_tests_properties(program.redis_addresses PROPERTIES
  LABELS realtime TIMEOUT 600 SKIP_RETURN_CODE 77)
leasehold_test(program.redis
  COMMAND "${PROJECT_SOURCE_DIR}/tests/support/redis_server" run
          ${run_program_tests} redis)
leasehold_test(program.etcd
  COMMAND "${PROJECT_SOURCE_DIR}/tests/support/etcd_server" run
          ${run_program_tests} etcd)
# These take longest, so they start first. They run one after another, because
# `break` would take the commands of the same test on another store for its own.
set_tests_properties(
  program.main program.sqlite program.postgres program.mariadb program.mysql84
  program.redis program.etcd
  PROPERTIES LABELS "program;realtime" COST 200 RESOURCE_LOCK program
  TIMEOUT 900 SKIP_RETURN_CODE 77)

leasehold_test(program.standby.long
  COMMAND ${run_program_tests} sqlite BehindHaproxy)
set_tests_properties(program.standby.long PROPERTIES
  LABELS "program;realtime" ENVIRONMENT LEASEHOLD_TEST_STANDBY_EVENTS=20
  RUN_SERIAL ON TIMEOUT 1500)

foreach(server postgres mariadb mysql)
  leasehold_test(program.tls.${server}
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/program/over_tls" ${server}
            $<TARGET_FILE:leasehold>)
endforeach()
set_tests_properties(
  program.tls.postgres program.tls.mariadb program.tls.mysql
  PROPERTIES LABELS "program;realtime" TIMEOUT 900 SKIP_RETURN_CODE 77)

# With Debian's Python, which has Selenium.
leasehold_test(program.browser
  COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/program/in_browser.py"
          $<TARGET_FILE:leasehold> "${PROJECT_BINARY_DIR}/screenshots")
set_tests_properties(program.browser PROPERTIES
  LABELS "program;realtime" TIMEOUT 900)
