# The container image is not tested here but in consumer.packages, which has the
# packages that the image needs. The test below uses /usr/bin/python3, because
# Debian's Python has PyYAML.
set(support "${PROJECT_SOURCE_DIR}/tests/support")
leasehold_test(container.api_server
  COMMAND "${support}/private_network" "${support}/etcd_server" run --open
          /usr/bin/python3 -B -m unittest -v test_api_server
  NEEDS leasehold
  WORKING_DIRECTORY "${CMAKE_CURRENT_SOURCE_DIR}")
set_property(TEST container.api_server PROPERTY ENVIRONMENT
  "LEASEHOLD_TEST_BUILD=${PROJECT_BINARY_DIR}"
  "LEASEHOLD_TEST_SERVERS=${PROJECT_SOURCE_DIR}/build/servers"
  "PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/consumer")
set_tests_properties(container.api_server PROPERTIES
  LABELS "consumer;packages;realtime" TIMEOUT 900
  SKIP_RETURN_CODE 77 SKIP_REGULAR_EXPRESSION "OK \\(skipped")
