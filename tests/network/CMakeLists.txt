leasehold_add_test(network
  SOURCES conformance_test.cpp request_filter_test.cpp socket_test.cpp
  LINK leasehold::network CAF::io
  LABELS network realtime)

leasehold_add_test(peers
  SOURCES peers_test.cpp
  LINK leasehold::network
  LABELS network realtime)

find_package(Python3 REQUIRED COMPONENTS Interpreter)
if(TARGET leasehold)
  add_test(NAME network.program
    COMMAND "${Python3_EXECUTABLE}" -B "${CMAKE_CURRENT_SOURCE_DIR}/test_nodes.py"
            $<TARGET_FILE:leasehold> -v)
  set_tests_properties(network.program PROPERTIES
    LABELS "network;realtime" COST 100 TIMEOUT 900)
endif()
