leasehold_add_test(network
  SOURCES conformance_test.cpp greeting_test.cpp request_filter_test.cpp
          socket_test.cpp
  LINK leasehold::network CAF::io
  LABELS network realtime)
target_compile_definitions(network_test PRIVATE
  LEASEHOLD_MINOR_VERSION="${PROJECT_VERSION_MAJOR}.${PROJECT_VERSION_MINOR}")

leasehold_add_test(fleet_changes
  SOURCES fleet_changes_test.cpp
  LINK leasehold::network leasehold::sql
  LABELS network sql realtime
  WRAPPER "${PROJECT_SOURCE_DIR}/tests/support/postgres_server" run)
target_sources(fleet_changes_test PRIVATE ../support/tcp_proxy.cpp)
foreach(server mariadb mysql redis)
  leasehold_test(fleet_changes.fleet_changes_suite.${server}
    COMMAND "${PROJECT_SOURCE_DIR}/tests/support/${server}_server" run
            $<TARGET_FILE:fleet_changes_test> --report_level=short)
  set_tests_properties(fleet_changes.fleet_changes_suite.${server} PROPERTIES
    LABELS "network;sql;realtime" TIMEOUT 600 SKIP_RETURN_CODE 77)
endforeach()

leasehold_add_test(peers
  SOURCES peers_test.cpp
  LINK leasehold::network
  LABELS network realtime)
target_sources(peers_test PRIVATE ../support/tcp_proxy.cpp)
leasehold_test(peers.long COMMAND $<TARGET_FILE:peers_test> --run_test=@long)
set_tests_properties(peers.long PROPERTIES LABELS "network;realtime" TIMEOUT 600)

set(private_network "${PROJECT_SOURCE_DIR}/tests/support/private_network")
leasehold_test(peers.names
  COMMAND "${private_network}" $<TARGET_FILE:peers_test> --run_test=@names)
set_tests_properties(peers.names PROPERTIES
  LABELS "network;realtime" TIMEOUT 300 SKIP_RETURN_CODE 77)

# Further arguments are a command that wraps the script. They may be followed
# by CLASSES and the names of the test classes to run.
function(add_node_test name script)
  cmake_parse_arguments(PARSE_ARGV 2 arg "" "" CLASSES)
  leasehold_test(network.${name}
    COMMAND ${arg_UNPARSED_ARGUMENTS} "${Python3_EXECUTABLE}" -B
            "${CMAKE_CURRENT_SOURCE_DIR}/${script}" $<TARGET_FILE:leasehold> -v
            ${arg_CLASSES})
  set_tests_properties(network.${name} PROPERTIES
    LABELS "network;realtime" COST 100 TIMEOUT 900 SKIP_RETURN_CODE 77)
endfunction()

if(TARGET leasehold)
  add_node_test(main test_nodes.py CLASSES Serving)
  # It bounds a node's memory, and the address sanitizer would keep 256 MiB of
  # freed blocks.
  add_node_test(program test_nodes.py env ASAN_OPTIONS=quarantine_size_mb=8)
  add_node_test(certificates test_certificates.py)
  add_node_test(load test_load.py
    CLASSES NarrowLink Queued Balanced Stalled Watched)
  add_node_test(load.long test_load.py
    CLASSES NarrowLinkBench MediumNarrowLinkBench Starved StarvedBench)
  # It measures speed, so no other load may run beside it.
  set_tests_properties(network.load.long PROPERTIES RUN_SERIAL ON)
  add_node_test(guide test_guide.py "${private_network}")
  add_node_test(names test_names.py "${private_network}")
endif()
