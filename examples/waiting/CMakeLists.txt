cmake_minimum_required(VERSION 4.4)
project(waiting CXX)

find_package(leasehold REQUIRED COMPONENTS actors sqlite)

add_executable(waiting waiting.cpp)
target_link_libraries(waiting PRIVATE leasehold::actors leasehold::sqlite)
