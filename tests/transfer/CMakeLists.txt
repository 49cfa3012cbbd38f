set(servers)
foreach(server postgres mariadb redis firebird etcd)
  list(APPEND servers "${PROJECT_SOURCE_DIR}/tests/support/${server}_server" run)
endforeach()

# The program of the last release must respect a sealed store too.
set(released "${PROJECT_BINARY_DIR}/tests/released/${leasehold_last_release}")
leasehold_test(transfer
  COMMAND ${servers} --open "${Python3_EXECUTABLE}" -B
          "${CMAKE_CURRENT_SOURCE_DIR}/run.py" $<TARGET_FILE:leasehold>
          "${released}/bin/leasehold"
  NEEDS leasehold_c released_steps)
set_tests_properties(transfer PROPERTIES FIXTURES_REQUIRED released_program
  LABELS "program;realtime" TIMEOUT 900 SKIP_RETURN_CODE 77)

leasehold_add_test(transfer_fence
  SOURCES fence_test.cpp
  LINK leasehold::sql
  LABELS sql realtime
  WRAPPER ${servers} --open)
