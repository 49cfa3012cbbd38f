cmake_minimum_required(VERSION 4.4)
project(partitions CXX)

find_package(leasehold REQUIRED COMPONENTS actors sqlite)

add_executable(partitions partitions.cpp)
target_link_libraries(partitions PRIVATE leasehold::actors leasehold::sqlite)
