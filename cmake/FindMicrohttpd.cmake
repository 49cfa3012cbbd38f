# Finds GNU libmicrohttpd. Target: Microhttpd::microhttpd.
include("${CMAKE_CURRENT_LIST_DIR}/LeaseholdFindLibrary.cmake")
leasehold_find_library(Microhttpd microhttpd.h)
