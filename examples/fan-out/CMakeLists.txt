cmake_minimum_required(VERSION 3.25)
project(fan-out CXX)

find_package(leasehold REQUIRED COMPONENTS actors sql)

add_executable(fan-out fan_out.cpp)
target_link_libraries(fan-out PRIVATE leasehold::actors leasehold::sql)
