cmake_minimum_required(VERSION 4.4)
project(frozen-holder CXX)

find_package(leasehold REQUIRED COMPONENTS actors sqlite)

add_executable(frozen-holder frozen_holder.cpp)
target_link_libraries(frozen-holder PRIVATE leasehold::actors leasehold::sqlite)
