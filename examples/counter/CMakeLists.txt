cmake_minimum_required(VERSION 4.4)
project(counter CXX)

find_package(leasehold REQUIRED COMPONENTS network sqlite)

add_executable(counter counter.cpp)
target_link_libraries(counter PRIVATE leasehold::network leasehold::sqlite)
