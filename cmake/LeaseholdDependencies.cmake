# The dependencies of leasehold, for its own build and for find_package(leasehold).
#
#   leasehold_find(MISSING TARGET...)
#
# looks for the imported TARGETs, and appends to the list MISSING those that it
# cannot find, or finds in a version that leasehold cannot use.
#
#   leasehold_explain(RESULT TARGET...)
#
# sets RESULT to indented lines that say how to get such TARGETs.

set(_leasehold_modules "${CMAKE_CURRENT_LIST_DIR}")
include("${_leasehold_modules}/LeaseholdDebian.cmake")

macro(leasehold_find missing)
  set(_leasehold_lacking)
  set(_leasehold_soci SOCI OPTIONAL_COMPONENTS mysql postgresql sqlite3)
  set(_leasehold_path "${CMAKE_MODULE_PATH}")
  list(PREPEND CMAKE_MODULE_PATH "${_leasehold_modules}")
  foreach(_leasehold_wanted ${ARGN})
    # Each entry gives the target, the library's name, its oldest usable
    # version, and the arguments for find_package.
    _leasehold_dependency(Boost::headers "Boost's headers" 1.74 Boost CONFIG)
    _leasehold_dependency(Boost::unit_test_framework Boost.Test 1.74
      Boost CONFIG COMPONENTS unit_test_framework)
    _leasehold_dependency(CAF::core CAF 0.17.6
      CAF COMPONENTS core OPTIONAL_COMPONENTS io)
    _leasehold_dependency(CAF::io "CAF's io module" "" CAF COMPONENTS core io)
    _leasehold_dependency(Cctz::cctz cctz "" Cctz)
    _leasehold_dependency(CLI11::CLI11 CLI11 2.1 CLI11)
    _leasehold_dependency(Hiredis::hiredis hiredis 0.14 Hiredis)
    _leasehold_dependency(Microhttpd::microhttpd libmicrohttpd 0.9.74 Microhttpd)
    _leasehold_dependency(Nghttp2::nghttp2 nghttp2 1.12 Nghttp2)
    _leasehold_dependency(nlohmann_json::nlohmann_json nlohmann-json 3.11
      nlohmann_json)
    _leasehold_dependency(OpenSSL::SSL OpenSSL 1.1.1 OpenSSL)
    _leasehold_dependency(PostgreSQL::PostgreSQL libpq 14 PostgreSQL)
    _leasehold_dependency(prometheus-cpp::core prometheus-cpp 1.0 prometheus-cpp)
    _leasehold_dependency(Protozero::protozero protozero 1.6 Protozero)
    _leasehold_dependency(SOCI::core SOCI 4.0 ${_leasehold_soci})
    _leasehold_dependency(SOCI::mysql
      "SOCI's MySQL backend on MariaDB Connector/C" "" ${_leasehold_soci})
    _leasehold_dependency(SOCI::sqlite3
      "SOCI's backend on SQLite" 3.34 ${_leasehold_soci})
    _leasehold_dependency(Threads::Threads "POSIX threads" "" Threads)
    _leasehold_dependency(yaml-cpp::yaml-cpp yaml-cpp 0.7 yaml-cpp)
  endforeach()
  set(CMAKE_MODULE_PATH "${_leasehold_path}")
  list(APPEND ${missing} ${_leasehold_lacking})
  list(REMOVE_DUPLICATES ${missing})
endmacro()

# find_package is given no version: some packages would refuse a later major
# one, and one that is too old would look as if it were not installed.
macro(_leasehold_dependency target library oldest package)
  if(_leasehold_wanted STREQUAL "${target}")
    if(NOT TARGET ${target})
      find_package(${package} QUIET ${ARGN})
    endif()
    # Before 0.8 the target of yaml-cpp had no namespace.
    if("${target}" MATCHES "^yaml-cpp" AND TARGET yaml-cpp
       AND NOT TARGET ${target})
      add_library(${target} INTERFACE IMPORTED)
      target_link_libraries(${target} INTERFACE yaml-cpp)
    endif()
    _leasehold_judge(${target} "${library}" "${oldest}" ${package})
  endif()
endmacro()

# Appends the target to _leasehold_lacking unless it is usable.
function(_leasehold_judge target library oldest package)
  set(wanted "${library}")
  if(target STREQUAL "CAF::core")
    set(wanted "CAF ${oldest}, or 1.x from 1.0.2 on")
  elseif(oldest)
    string(APPEND wanted " ${oldest} or later")
  endif()
  set(found "")
  if(TARGET ${target})
    _leasehold_unusable(found ${target} "${oldest}" ${package})
    if(found STREQUAL "")
      return()
    endif()
  endif()
  leasehold_note_lack(${target} "${wanted}" "${found}")
  set(_leasehold_lacking ${_leasehold_lacking} ${target} PARENT_SCOPE)
endfunction()

# Records for leasehold_explain what is wanted, and what was found instead.
function(leasehold_note_lack target wanted found)
  set_property(GLOBAL PROPERTY leasehold_wanted_${target} "${wanted}")
  set_property(GLOBAL PROPERTY leasehold_found_${target} "${found}")
endfunction()

# Sets `result` to what was found and where, or to nothing if that is usable. A
# library that does not report its version counts as usable.
function(_leasehold_unusable result target oldest package)
  if(target STREQUAL "SOCI::sqlite3")
    set(package SQLite3)
  endif()
  string(TOUPPER ${package} upper)
  set(versions
    ${${package}_VERSION} ${${package}_VERSION_STRING} ${${upper}_VERSION})
  list(POP_FRONT versions version)
  set(places
    ${${package}_CONFIG} ${${package}_INCLUDE_DIR} ${${upper}_INCLUDE_DIR})
  list(POP_FRONT places place)

  set(found "")
  if(version AND oldest AND version VERSION_LESS oldest)
    set(found "${version}")
  elseif(target STREQUAL "CAF::core")
    _leasehold_unusable_caf(found "${version}")
  elseif(target STREQUAL "SOCI::mysql"
         AND EXISTS "${SOCI_MYSQL_INCLUDE_DIR}/mysql.h")
    set(place "${SOCI_MYSQL_INCLUDE_DIR}")
    file(STRINGS "${place}/mysql.h" lines REGEX MARIADB_OPT_IO_WAIT)
    if(NOT lines)
      set(found "a client without MARIADB_OPT_IO_WAIT")
    endif()
  elseif(target STREQUAL "SOCI::sqlite3" AND SOCI_sqlite3_LIBRARY MATCHES "[.]so$"
         AND EXISTS "${SOCI_sqlite3_LIBRARY}")
    # Refuse a SOCI backend with a built-in SQLite, since the store would pass
    # connections from one copy of SQLite to the other.
    set(place "${SOCI_sqlite3_LIBRARY}")
    file(STRINGS "${place}" lines REGEX "SQLite format 3" LIMIT_COUNT 1)
    if(lines)
      set(found "a second SQLite, which SOCI_SQLITE3_BUILTIN=OFF leaves out,")
    endif()
  endif()
  if(found AND place)
    string(APPEND found " in ${place}")
  endif()
  set(${result} "${found}" PARENT_SCOPE)
endfunction()

function(_leasehold_unusable_caf result version)
  if(version VERSION_GREATER_EQUAL 2
     OR (version VERSION_GREATER_EQUAL 0.18 AND version VERSION_LESS 1.0.2))
    set(${result} "${version}" PARENT_SCOPE)
    return()
  endif()
  # CAF's development branch reports the version of its last release, so it is
  # recognized by a function that it has removed.
  get_target_property(folders CAF::core INTERFACE_INCLUDE_DIRECTORIES)
  foreach(folder IN LISTS folders)
    string(REGEX REPLACE "^[$]<BUILD_INTERFACE:|>$" "" folder "${folder}")
    if(EXISTS "${folder}/caf/scheduled_actor.hpp")
      file(STRINGS "${folder}/caf/scheduled_actor.hpp" calls REGEX set_down_handler)
      if(NOT calls)
        set(${result} "the development branch after ${version}" PARENT_SCOPE)
      endif()
    endif()
  endforeach()
endfunction()

# Sets `libraries` to a phrase for each of the missing targets, and `packages` to
# the Debian packages of those that were not found at all.
function(leasehold_describe libraries packages)
  set(phrases "")
  set(names "")
  foreach(target IN LISTS ARGN)
    get_property(phrase GLOBAL PROPERTY leasehold_wanted_${target})
    get_property(found GLOBAL PROPERTY leasehold_found_${target})
    if(found)
      string(APPEND phrase " (found ${found})")
    else()
      string(REGEX REPLACE "::.*" "" namespace ${target})
      leasehold_debian_packages(more ${target} ${namespace})
      list(APPEND names ${more})
    endif()
    list(APPEND phrases "${phrase}")
  endforeach()
  list(REMOVE_DUPLICATES names)
  list(JOIN names " " names)
  set(${libraries} "${phrases}" PARENT_SCOPE)
  set(${packages} "${names}" PARENT_SCOPE)
endfunction()

function(leasehold_explain result)
  leasehold_describe(lines packages ${ARGN})
  list(TRANSFORM lines PREPEND "  ")
  if(packages)
    list(APPEND lines "On Debian and Ubuntu:" "  apt install ${packages}")
  endif()
  if(ARGN MATCHES "CAF::")
    list(APPEND lines
      "CAF is the C++ Actor Framework. To build it, take the tag 1.2.0 of"
      "  https://github.com/actor-framework/actor-framework")
  endif()
  list(APPEND lines
    "To use a library that is installed below PREFIX, give cmake the option"
    "-D CMAKE_PREFIX_PATH=PREFIX, or set the environment variable CMAKE_PREFIX_PATH."
    "Add --fresh, or remove the build folder: CMake remembers what it has found.")
  list(JOIN lines "\n  " text)
  set(${result} "\n  ${text}" PARENT_SCOPE)
endfunction()
