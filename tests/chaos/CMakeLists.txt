if(NOT LEASEHOLD_BUILD_APPS)
  return()
endif()

add_executable(chaos_process chaos_process.cpp ../support/tcp_proxy.cpp)
target_include_directories(chaos_process PRIVATE "${PROJECT_SOURCE_DIR}/tests")
target_link_libraries(chaos_process PRIVATE
  leasehold::actors leasehold::sql Threads::Threads leasehold_warnings)

# All stores side by side.
find_package(Python3 REQUIRED COMPONENTS Interpreter)
set(support "${PROJECT_SOURCE_DIR}/tests/support")
add_test(NAME chaos
  COMMAND "${support}/postgres_server" run "${support}/mariadb_server" run
          "${Python3_EXECUTABLE}" "${CMAKE_CURRENT_SOURCE_DIR}/run.py"
          --program $<TARGET_FILE:chaos_process>
          --check $<TARGET_FILE:leasehold-check>
          --leasehold $<TARGET_FILE:leasehold>
          sqlite postgres mysql)
set_tests_properties(chaos PROPERTIES
  LABELS "chaos;realtime" TIMEOUT 600 SKIP_RETURN_CODE 77 RUN_SERIAL ON)

add_executable(entity_process entity_process.cpp)
target_link_libraries(entity_process PRIVATE
  leasehold::network proof_checker leasehold_warnings)

# Further arguments start a server.
function(add_entity_chaos scene store)
  add_test(NAME chaos.entities.${scene}.${store}
    COMMAND ${ARGN} "${Python3_EXECUTABLE}"
            "${CMAKE_CURRENT_SOURCE_DIR}/entities.py" "${PROJECT_BINARY_DIR}"
            ${scene} ${store})
  set_tests_properties(chaos.entities.${scene}.${store} PROPERTIES
    LABELS "chaos;realtime" TIMEOUT 900 SKIP_RETURN_CODE 77)
endfunction()
add_entity_chaos(faults postgres)
add_entity_chaos(moves postgres "${support}/postgres_server" run)
add_entity_chaos(moves mysql "${support}/mariadb_server" run)
add_entity_chaos(moves redis "${support}/redis_server" run)
add_entity_chaos(moves node)
