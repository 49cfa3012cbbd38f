cmake_minimum_required(VERSION 4.4)
project(carts CXX)

find_package(leasehold REQUIRED COMPONENTS network)

add_executable(carts carts.cpp)
target_link_libraries(carts PRIVATE leasehold::network)
