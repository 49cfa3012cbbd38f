cmake_minimum_required(VERSION 4.4)
project(manual-renewal CXX)

find_package(leasehold REQUIRED COMPONENTS actors sqlite)

add_executable(manual-renewal manual_renewal.cpp)
target_link_libraries(manual-renewal PRIVATE leasehold::actors leasehold::sqlite)
