leasehold_test(arm64.takeovers
  COMMAND "${Python3_EXECUTABLE}" -B -m unittest -v test_takeovers
  NEEDS leasehold leasehold_c WORKING_DIRECTORY "${CMAKE_CURRENT_SOURCE_DIR}")
set_tests_properties(arm64.takeovers PROPERTIES LABELS realtime TIMEOUT 600
  ENVIRONMENT "LEASEHOLD_TEST_BUILD=${PROJECT_BINARY_DIR};PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/consumer")

leasehold_test(arm64.packages
  COMMAND "${CMAKE_CPACK_COMMAND}" WORKING_DIRECTORY "${PROJECT_BINARY_DIR}")
set_tests_properties(arm64.packages PROPERTIES
  PASS_REGULAR_EXPRESSION "cross-compiled for aarch64")
