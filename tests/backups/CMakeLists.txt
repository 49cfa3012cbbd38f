foreach(store postgres mariadb sqlite redis etcd firebird)
  set(server "${PROJECT_SOURCE_DIR}/tests/support/${store}_server" run)
  if(store STREQUAL "sqlite")
    set(server)
  endif()
  leasehold_test(backups.${store}
    COMMAND ${server} "${Python3_EXECUTABLE}" -B
            "${CMAKE_CURRENT_SOURCE_DIR}/run.py" $<TARGET_FILE:leasehold> ${store})
  set_tests_properties(backups.${store} PROPERTIES
    LABELS "program;realtime" TIMEOUT 900 SKIP_RETURN_CODE 77)
endforeach()
