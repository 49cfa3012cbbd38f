cmake_minimum_required(VERSION 4.4)
project(accounts CXX)

find_package(leasehold REQUIRED COMPONENTS network sqlite json)

add_executable(accounts accounts.cpp)
target_link_libraries(accounts PRIVATE leasehold::network leasehold::sqlite leasehold::json)
