if(NOT TARGET leasehold OR NOT TARGET leasehold_c OR LEASEHOLD_SANITIZE)
  return()
endif()

add_executable(growth_subject subject.cpp)
target_link_libraries(growth_subject PRIVATE
  leasehold::network leasehold_warnings)
# The linker prefers this program's copies of templates to those of the
# library, so they must be optimised, whatever LEASEHOLD_TEST_FLAGS say.
target_compile_options(growth_subject PRIVATE -O1)

leasehold_test(bench.growth
  COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/run.py" "${PROJECT_BINARY_DIR}"
  NEEDS leasehold leasehold_c growth_subject)
set_tests_properties(bench.growth PROPERTIES
  LABELS "bench;realtime" RUN_SERIAL ON TIMEOUT 1500)
