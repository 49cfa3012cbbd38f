if(NOT TARGET leasehold_c OR LEASEHOLD_SANITIZE)
  return()
endif()

# With Debian's Python, which has the database drivers and gunicorn.
function(leasehold_test_python name server)
  set(wrapper "${PROJECT_SOURCE_DIR}/tests/support/${server}_server" run)
  if(server STREQUAL sqlite)
    set(wrapper)
  endif()
  add_test(NAME python.${name}
    COMMAND ${wrapper} "${CMAKE_CURRENT_SOURCE_DIR}/run" "${PROJECT_BINARY_DIR}"
            ${server} ${ARGN})
  set_tests_properties(python.${name} PROPERTIES
    LABELS "python;realtime" TIMEOUT 900 SKIP_RETURN_CODE 77)
endfunction()

leasehold_test_python(sqlite sqlite test_arguments test_asyncio test_blocks
  test_forks test_guide test_pool test_transactions)
leasehold_test_python(outages sqlite test_outages)
leasehold_test_python(relay sqlite test_relay)
foreach(server postgres mariadb mysql)
  leasehold_test_python(${server} ${server} test_blocks test_forks test_transactions)
endforeach()
foreach(server redis etcd)
  leasehold_test_python(${server} ${server} test_blocks test_forks)
endforeach()
