cmake_minimum_required(VERSION 4.4)
project(crash-recovery CXX)

find_package(leasehold REQUIRED COMPONENTS actors sqlite)

add_executable(crash-recovery crash_recovery.cpp)
target_link_libraries(crash-recovery PRIVATE leasehold::actors leasehold::sqlite)
