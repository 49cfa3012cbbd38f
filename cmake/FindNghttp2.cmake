# Finds nghttp2, which has no CMake package on Debian.
include("${CMAKE_CURRENT_LIST_DIR}/LeaseholdFindLibrary.cmake")
leasehold_find_library(Nghttp2 nghttp2/nghttp2.h)
leasehold_read_version(Nghttp2 nghttp2/nghttp2ver.h NGHTTP2_VERSION)
