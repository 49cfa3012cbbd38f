# The suite as a library of headers, for stores outside of this project.
set(base "${PROJECT_BINARY_DIR}/conformance")
set(headers)
foreach(file conformance/backend_fixture.hpp conformance/backend_suite.hpp
        conformance/details_suite.hpp conformance/history_suite.hpp
        conformance/standing_suite.hpp
        support/printing.hpp support/wall_clock.hpp)
  string(REGEX REPLACE "^(conformance/)?(.+)" "leasehold/conformance/\\2"
    header "${file}")
  configure_file("tests/${file}" "${base}/${header}" COPYONLY)
  list(APPEND headers "${header}")
endforeach()
leasehold_add_component(conformance
  ABOUT "The tests that every store must pass"
  BASE "${base}"
  HEADERS ${headers}
  PUBLIC leasehold::backends Boost::unit_test_framework)
# The suites are fragments, which do not compile by themselves.
set_target_properties(leasehold_conformance PROPERTIES
  VERIFY_INTERFACE_HEADER_SETS OFF)
