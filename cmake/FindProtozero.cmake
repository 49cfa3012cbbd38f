# Finds protozero, a library of headers without a CMake package.
include("${CMAKE_CURRENT_LIST_DIR}/LeaseholdFindLibrary.cmake")
leasehold_find_library(Protozero protozero/pbf_reader.hpp HEADER_ONLY)
leasehold_read_version(Protozero protozero/version.hpp PROTOZERO_VERSION_STRING)
