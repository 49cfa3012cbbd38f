cmake_minimum_required(VERSION 3.25)
project(testing CXX)

find_package(leasehold REQUIRED COMPONENTS testing)

add_executable(testing testing.cpp)
target_link_libraries(testing PRIVATE leasehold::testing)
