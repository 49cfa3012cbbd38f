cmake_minimum_required(VERSION 4.4)
project(same-work-twice CXX)

find_package(leasehold REQUIRED COMPONENTS actors sqlite)

add_executable(same-work-twice same_work_twice.cpp)
target_link_libraries(same-work-twice PRIVATE leasehold::actors leasehold::sqlite)
