# Models of protocols, which Spin checks.
leasehold_test(shares.model
  COMMAND "${Python3_EXECUTABLE}" "${CMAKE_CURRENT_SOURCE_DIR}/check.py")
set_tests_properties(shares.model PROPERTIES
  LABELS "model;background" TIMEOUT 1800)
