# Answers a user's own find_package(CAF) or find_package(SOCI), which have no
# CMake package on Debian, with leasehold's module.
set(_leasehold_in_fallback ON)
include("${CMAKE_CURRENT_LIST_DIR}/../Find${CMAKE_FIND_PACKAGE_NAME}.cmake")
unset(_leasehold_in_fallback)
