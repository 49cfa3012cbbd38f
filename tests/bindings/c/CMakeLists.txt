leasehold_add_test(c LINK leasehold::c Threads::Threads LABELS unit
  SOURCES arguments_test.cpp handles_test.cpp leases_test.cpp series_test.cpp)
leasehold_unity(c_test)

if(LEASEHOLD_SANITIZE)
  return()
endif()

# Boost.Test would otherwise install signal handlers of its own.
leasehold_add_test(c_host LINK leasehold::c Threads::Threads LABELS realtime
  SOURCES host_test.cpp ARGS --catch_system_errors=no
  WRAPPER "${CMAKE_CURRENT_SOURCE_DIR}/with_servers")

leasehold_test(c.header
  COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/check_header"
          "${PROJECT_SOURCE_DIR}/apps/c/leasehold.h" $<TARGET_FILE:leasehold_c>)
set_tests_properties(c.header PROPERTIES LABELS realtime)
