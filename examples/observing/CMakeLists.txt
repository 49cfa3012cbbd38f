cmake_minimum_required(VERSION 4.4)
project(observing CXX)

find_package(leasehold REQUIRED COMPONENTS actors sqlite)

add_executable(observing observing.cpp)
target_link_libraries(observing PRIVATE leasehold::actors leasehold::sqlite)
