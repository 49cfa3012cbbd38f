cmake_minimum_required(VERSION 4.4)
project(nodes CXX)

find_package(leasehold REQUIRED COMPONENTS network)

add_executable(nodes nodes.cpp)
target_link_libraries(nodes PRIVATE leasehold::network)
