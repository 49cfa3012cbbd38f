cmake_minimum_required(VERSION 4.4)
project(quickstart CXX)

find_package(leasehold REQUIRED COMPONENTS actors sql)

add_executable(quickstart quickstart.cpp)
target_link_libraries(quickstart PRIVATE leasehold::actors leasehold::sql)
