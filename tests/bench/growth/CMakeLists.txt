if(NOT TARGET leasehold OR NOT TARGET leasehold_c OR LEASEHOLD_SANITIZE)
  return()
endif()

add_executable(growth_subject subject.cpp)
target_link_libraries(growth_subject PRIVATE
  leasehold::network leasehold_warnings)
leasehold_use_precompiled(growth_subject)

leasehold_test(bench.growth
  COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/run.py" "${PROJECT_BINARY_DIR}"
  NEEDS leasehold leasehold_c growth_subject)
set_tests_properties(bench.growth PROPERTIES
  LABELS "bench;realtime" RUN_SERIAL ON TIMEOUT 1500)
