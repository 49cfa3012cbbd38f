# Refuses a C++ compiler that is too old, for leasehold and for its users.

if((CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16)
   OR (CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 22))
  message(FATAL_ERROR "leasehold needs GCC 16 or Clang 22, or a later one, but "
    "${CMAKE_CXX_COMPILER} is ${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION}. "
    "Name a newer compiler in the variable CXX, and run cmake again with --fresh. "
    "If you have none, put leasehold's packaging/with-tools before that command.")
endif()
