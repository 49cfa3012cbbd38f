cmake_minimum_required(VERSION 3.25)
project(caf-application CXX)

find_package(leasehold REQUIRED COMPONENTS actors sqlite)

add_executable(caf-application caf_application.cpp)
target_link_libraries(caf-application PRIVATE leasehold::actors leasehold::sqlite)
