cmake_minimum_required(VERSION 4.4)
project(exactly-once CXX)

find_package(leasehold REQUIRED COMPONENTS actors sqlite)
find_package(SOCI REQUIRED COMPONENTS sqlite3)

add_executable(exactly-once exactly_once.cpp)
target_link_libraries(exactly-once PRIVATE
  leasehold::actors leasehold::sqlite SOCI::sqlite3)
