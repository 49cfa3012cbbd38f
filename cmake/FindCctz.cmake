# Finds cctz, which has no CMake package on Debian.
include("${CMAKE_CURRENT_LIST_DIR}/LeaseholdFindLibrary.cmake")
leasehold_find_library(Cctz cctz/time_zone.h)
