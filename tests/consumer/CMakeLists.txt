# What a user of an installed leasehold writes. Configured by tests/consumer/run,
# not by the build of leasehold itself.
cmake_minimum_required(VERSION 3.25)
project(consumer CXX)
find_package(leasehold 0.1 REQUIRED COMPONENTS actors sql)
add_library(consumer_objects OBJECT consumer.cpp)
set_target_properties(consumer_objects PROPERTIES POSITION_INDEPENDENT_CODE ON)
add_executable(consumer $<TARGET_OBJECTS:consumer_objects>)
# As a part of somebody's plugin.
add_library(consumer_plugin SHARED $<TARGET_OBJECTS:consumer_objects>)
foreach(target consumer_objects consumer consumer_plugin)
  target_link_libraries(${target} PRIVATE leasehold::actors leasehold::sql)
endforeach()

option(CONSUMER_JSON "Use the JSON codec, which needs nlohmann-json" OFF)
if(CONSUMER_JSON)
  find_package(leasehold 0.1 REQUIRED COMPONENTS json)
  add_executable(consumer_json consumer_json.cpp)
  target_link_libraries(consumer_json PRIVATE leasehold::json)
endif()

option(CONSUMER_NETWORK "Serve leases, which needs CAF's io library" OFF)
if(CONSUMER_NETWORK)
  find_package(leasehold 0.1 REQUIRED COMPONENTS network)
  add_executable(nodes ../../examples/nodes/nodes.cpp)
  target_link_libraries(nodes PRIVATE leasehold::network)
endif()

# Knows nothing of actors.
add_executable(blocking "${CMAKE_CURRENT_SOURCE_DIR}/../../examples/blocking/blocking.cpp")
target_link_libraries(blocking PRIVATE leasehold::actors leasehold::sql)
