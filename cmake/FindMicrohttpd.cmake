# Finds GNU libmicrohttpd. Target: Microhttpd::microhttpd.
include("${CMAKE_CURRENT_LIST_DIR}/LeaseholdFindLibrary.cmake")
leasehold_find_library(Microhttpd microhttpd.h)
leasehold_read_version(Microhttpd microhttpd.h MHD_VERSION)
# 0x00097500 stands for 0.9.75.
string(REGEX REPLACE "^0x(..)(..)(..)..$" [[\1.\2.\3]]
  Microhttpd_VERSION "${Microhttpd_VERSION}")
string(REGEX REPLACE "0([0-9])" [[\1]] Microhttpd_VERSION "${Microhttpd_VERSION}")
