cmake_minimum_required(VERSION 4.4)
project(resume CXX)

find_package(leasehold REQUIRED COMPONENTS actors sqlite json)

add_executable(resume resume.cpp)
target_link_libraries(resume PRIVATE leasehold::actors leasehold::sqlite leasehold::json)
