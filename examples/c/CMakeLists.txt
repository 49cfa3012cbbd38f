cmake_minimum_required(VERSION 4.4)
project(c C)

find_package(leasehold REQUIRED COMPONENTS c)

add_executable(c invoices.c)
target_compile_features(c PRIVATE c_std_23)
target_link_libraries(c PRIVATE leasehold::c)
