# The dependencies of leasehold, for its own build and for find_package(leasehold).
#
#   leasehold_find(MISSING TARGET...)
#
# looks for the imported TARGETs, and appends to the list MISSING the Debian
# packages that would provide those it cannot find.

set(_leasehold_modules "${CMAKE_CURRENT_LIST_DIR}")
include("${_leasehold_modules}/LeaseholdDebian.cmake")

# Calls find_package with the further arguments, if TARGET is the one to find.
macro(_leasehold_dependency target)
  if(_leasehold_wanted STREQUAL "${target}" AND NOT TARGET ${target})
    find_package(${ARGN})
    # Before 0.8 the target of yaml-cpp had no namespace.
    if(TARGET yaml-cpp AND NOT TARGET yaml-cpp::yaml-cpp)
      add_library(yaml-cpp::yaml-cpp INTERFACE IMPORTED)
      target_link_libraries(yaml-cpp::yaml-cpp INTERFACE yaml-cpp)
    endif()
    if(NOT TARGET ${target})
      leasehold_debian_packages(_leasehold_packages ${target} ${ARGV1})
      list(APPEND _leasehold_missing_packages ${_leasehold_packages})
    endif()
  endif()
endmacro()

macro(leasehold_find missing)
  set(_leasehold_missing_packages)
  set(_leasehold_soci
    SOCI 4.0 QUIET OPTIONAL_COMPONENTS mysql postgresql sqlite3)
  set(_leasehold_path "${CMAKE_MODULE_PATH}")
  list(PREPEND CMAKE_MODULE_PATH "${_leasehold_modules}")
  foreach(_leasehold_wanted ${ARGN})
    _leasehold_dependency(Boost::unit_test_framework
      Boost 1.74 QUIET COMPONENTS unit_test_framework)
    _leasehold_dependency(CAF::core
      CAF 0.17.6 COMPONENTS core OPTIONAL_COMPONENTS io)
    _leasehold_dependency(CAF::io CAF 0.17.6 COMPONENTS core io)
    _leasehold_dependency(Cctz::cctz Cctz QUIET)
    _leasehold_dependency(CLI11::CLI11 CLI11 QUIET)
    _leasehold_dependency(fmt::fmt fmt QUIET)
    _leasehold_dependency(Hiredis::hiredis Hiredis QUIET)
    _leasehold_dependency(Microhttpd::microhttpd Microhttpd QUIET)
    _leasehold_dependency(Nghttp2::nghttp2 Nghttp2 QUIET)
    _leasehold_dependency(nlohmann_json::nlohmann_json nlohmann_json 3.11 QUIET)
    _leasehold_dependency(OpenSSL::SSL OpenSSL 1.1.1 QUIET)
    _leasehold_dependency(PostgreSQL::PostgreSQL PostgreSQL QUIET)
    _leasehold_dependency(prometheus-cpp::core prometheus-cpp QUIET)
    _leasehold_dependency(Protozero::protozero Protozero QUIET)
    _leasehold_dependency(SOCI::core ${_leasehold_soci})
    _leasehold_dependency(SOCI::mysql ${_leasehold_soci})
    _leasehold_dependency(SOCI::sqlite3 ${_leasehold_soci})
    _leasehold_dependency(Threads::Threads Threads QUIET)
    _leasehold_dependency(yaml-cpp::yaml-cpp yaml-cpp QUIET)
  endforeach()
  set(CMAKE_MODULE_PATH "${_leasehold_path}")
  list(APPEND ${missing} ${_leasehold_missing_packages})
  list(REMOVE_DUPLICATES ${missing})
endmacro()
