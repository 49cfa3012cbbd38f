cmake_minimum_required(VERSION 4.4)
project(billing CXX)

find_package(leasehold REQUIRED COMPONENTS actors sql)

add_executable(billing main.cpp)
target_link_libraries(billing PRIVATE leasehold::actors leasehold::sql)

find_package(leasehold REQUIRED COMPONENTS testing)
add_executable(billing-test test.cpp)
target_link_libraries(billing-test PRIVATE leasehold::testing)

find_package(leasehold REQUIRED COMPONENTS network)
target_link_libraries(billing PRIVATE leasehold::network)

# The program of the first page of the guide.
add_executable(billing-first first/main.cpp)
target_link_libraries(billing-first PRIVATE leasehold::actors leasehold::sql)

# The two programs of the second page.
add_executable(billing-second second/main.cpp)
add_executable(billing-own-signals own_signals.cpp)
foreach(name billing-second billing-own-signals)
  target_include_directories(${name} PRIVATE .)
  target_link_libraries(${name} PRIVATE leasehold::actors leasehold::sql)
endforeach()
