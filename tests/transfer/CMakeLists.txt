find_package(Python3 REQUIRED COMPONENTS Interpreter)
set(servers)
foreach(server postgres mariadb redis firebird etcd)
  list(APPEND servers "${PROJECT_SOURCE_DIR}/tests/support/${server}_server" run)
endforeach()

# Adds a test in which the older program built from `commit` must respect a
# sealed store. The other arguments choose the test cases.
function(leasehold_test_transfer name commit)
  leasehold_test(${name}
    COMMAND ${servers} --open "${Python3_EXECUTABLE}" -B
            "${CMAKE_CURRENT_SOURCE_DIR}/run.py" $<TARGET_FILE:leasehold>
            "${PROJECT_BINARY_DIR}/tests/released/${commit}/bin/leasehold" ${ARGN})
  set_tests_properties(${name} PROPERTIES FIXTURES_REQUIRED program_${commit}
    LABELS "program;realtime" TIMEOUT 900 SKIP_RETURN_CODE 77)
endfunction()
leasehold_test_transfer(transfer b3dbb2c)
foreach(commit 93212f4 7ce0ba6 fb1c203)
  leasehold_test_transfer(released.${commit}.transfer ${commit})
endforeach()

leasehold_add_test(transfer_fence
  SOURCES fence_test.cpp
  LINK leasehold::sql
  LABELS sql realtime
  WRAPPER ${servers} --open)
