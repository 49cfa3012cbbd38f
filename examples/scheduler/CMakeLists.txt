cmake_minimum_required(VERSION 4.4)
project(scheduler CXX)

find_package(leasehold REQUIRED COMPONENTS actors sqlite)

add_executable(scheduler scheduler.cpp)
target_link_libraries(scheduler PRIVATE leasehold::actors leasehold::sqlite)
