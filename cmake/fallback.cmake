# Answers a user's own find_package(CAF) or find_package(SOCI) with leasehold's
# module: on Debian they have no CMake package.
include("${CMAKE_CURRENT_LIST_DIR}/../Find${CMAKE_FIND_PACKAGE_NAME}.cmake")
set(${CMAKE_FIND_PACKAGE_NAME}_DIR "${CMAKE_CURRENT_LIST_DIR}")
