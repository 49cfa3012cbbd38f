cmake_minimum_required(VERSION 4.4)
project(lock CXX)

find_package(leasehold REQUIRED COMPONENTS actors sql)

add_executable(lock lock.cpp)
target_link_libraries(lock PRIVATE leasehold::actors leasehold::sql)
