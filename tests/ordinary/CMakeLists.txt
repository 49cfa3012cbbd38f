if(NOT TARGET leasehold OR NOT TARGET leasehold_c OR LEASEHOLD_SANITIZE)
  return()
endif()

add_executable(ordinary_holder holder.cpp)
target_include_directories(ordinary_holder PRIVATE "${PROJECT_SOURCE_DIR}/tests")
target_link_libraries(ordinary_holder PRIVATE
  leasehold::network leasehold::c leasehold_warnings)
leasehold_use_precompiled(ordinary_holder)

find_package(Python3 REQUIRED COMPONENTS Interpreter)
leasehold_test(ordinary.postgres
  COMMAND "${Python3_EXECUTABLE}" -B "${CMAKE_CURRENT_SOURCE_DIR}/run.py"
          "${PROJECT_BINARY_DIR}"
  NEEDS leasehold ordinary_holder)
# Alone: a server that is starved as all holders return makes the outage longer.
set_tests_properties(ordinary.postgres PROPERTIES
  LABELS "ordinary;realtime" TIMEOUT 1200 SKIP_RETURN_CODE 77 RUN_SERIAL ON)

foreach(group sentinel mariadb-group)
  leasehold_test(ordinary.${group}
    COMMAND "${Python3_EXECUTABLE}" -B "${CMAKE_CURRENT_SOURCE_DIR}/run.py"
            "${PROJECT_BINARY_DIR}" --store ${group}
            --ways pool-actor singleton program-run
    NEEDS leasehold ordinary_holder)
  set_tests_properties(ordinary.${group} PROPERTIES
    LABELS "ordinary;realtime" TIMEOUT 600 SKIP_RETURN_CODE 77)
endforeach()
