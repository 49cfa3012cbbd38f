cmake_minimum_required(VERSION 4.4)
project(tenants CXX)

find_package(leasehold REQUIRED COMPONENTS actors sqlite)

add_executable(tenants tenants.cpp)
target_link_libraries(tenants PRIVATE leasehold::actors leasehold::sqlite)
