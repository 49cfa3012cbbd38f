cmake_minimum_required(VERSION 3.25)
project(worker CXX)

find_package(leasehold REQUIRED COMPONENTS actors sql)

add_executable(worker worker.cpp)
target_link_libraries(worker PRIVATE leasehold::actors leasehold::sql)
