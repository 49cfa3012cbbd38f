# Finds hiredis, whose CMake package on Debian has no targets.
include("${CMAKE_CURRENT_LIST_DIR}/LeaseholdFindLibrary.cmake")
leasehold_find_library(Hiredis hiredis/hiredis.h)
leasehold_read_version(Hiredis hiredis/hiredis.h
  HIREDIS_MAJOR HIREDIS_MINOR HIREDIS_PATCH)
