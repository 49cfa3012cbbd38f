leasehold_add_test(kubernetes
  SOURCES records_test.cpp
  LINK leasehold::kubernetes
  LABELS unit)

if(NOT TARGET leasehold_c)
  return()
endif()

# The others need a real API server.
set(tests "${PROJECT_SOURCE_DIR}/tests")
function(add_cluster_test name script)
  leasehold_test(cluster.${name}
    COMMAND "${tests}/support/kubernetes_server" run "${Python3_EXECUTABLE}" -B
            "${tests}/${script}" ${ARGN}
    NEEDS leasehold leasehold_c chaos_process)
  set_tests_properties(cluster.${name} PROPERTIES
    LABELS "program;realtime" RESOURCE_LOCK program TIMEOUT 1800
    SKIP_RETURN_CODE 77)
endfunction()

add_cluster_test(cases kubernetes/cases.py $<TARGET_FILE:leasehold>)
add_cluster_test(bad_hours kubernetes/bad_hours.py "${PROJECT_BINARY_DIR}")
# This store has no passwords and no `after-restore`.
add_cluster_test(program apps/program/run.py $<TARGET_FILE:leasehold> kubernetes
  -test_new_user -test_passwords -test_token_jumps)
add_cluster_test(standby kubernetes/bars.py "${PROJECT_BINARY_DIR}" Standby)
add_cluster_test(fleet.long kubernetes/bars.py "${PROJECT_BINARY_DIR}"
  Fleet Capacity)
set_tests_properties(cluster.fleet.long PROPERTIES RUN_SERIAL ON)
