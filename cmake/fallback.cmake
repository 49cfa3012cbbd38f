# Answers a user's own find_package(CAF) or find_package(SOCI) with leasehold's
# module: on Debian they have no CMake package.
#
# SOCI 4.1 has a package, whose components are spelled with capitals: SQLite3.
set(_leasehold_own_package "")
if(CMAKE_FIND_PACKAGE_NAME MATCHES "^SOCI$" AND SOCI_CORE_LIBRARY
   AND "${SOCI_FIND_COMPONENTS}" MATCHES "^$|[A-Z]")
  get_filename_component(_leasehold_folder "${SOCI_CORE_LIBRARY}" DIRECTORY)
  file(GLOB _leasehold_own_package
    "${_leasehold_folder}/cmake/soci*/soci-config.cmake")
endif()
if(_leasehold_own_package)
  list(GET _leasehold_own_package -1 _leasehold_own_package)
  include("${_leasehold_own_package}")
else()
  include("${CMAKE_CURRENT_LIST_DIR}/../Find${CMAKE_FIND_PACKAGE_NAME}.cmake")
endif()
set(${CMAKE_FIND_PACKAGE_NAME}_DIR "${CMAKE_CURRENT_LIST_DIR}")
