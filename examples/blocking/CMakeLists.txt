cmake_minimum_required(VERSION 4.4)
project(blocking CXX)

find_package(leasehold REQUIRED COMPONENTS actors sql)

add_executable(blocking blocking.cpp)
target_link_libraries(blocking PRIVATE leasehold::actors leasehold::sql)
