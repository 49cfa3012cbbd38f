cmake_minimum_required(VERSION 4.4)
project(orders CXX)

find_package(leasehold REQUIRED COMPONENTS network sqlite json)

add_executable(orders main.cpp)
target_link_libraries(orders PRIVATE leasehold::network leasehold::sqlite leasehold::json)
