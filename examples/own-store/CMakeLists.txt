cmake_minimum_required(VERSION 4.4)
project(own-store CXX)

find_package(leasehold REQUIRED COMPONENTS actors conformance)

add_executable(own-store own_store.cpp)
target_link_libraries(own-store PRIVATE leasehold::actors)

add_executable(own-store-conformance conformance.cpp)
target_link_libraries(own-store-conformance PRIVATE leasehold::conformance)
enable_testing()
add_test(NAME own-store.conformance COMMAND own-store-conformance)
set_tests_properties(own-store.conformance PROPERTIES
  REQUIRED_FILES $<TARGET_FILE:own-store-conformance>)
