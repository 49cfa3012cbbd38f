# Decides which stores are built, and finds the required dependencies.
# One error message names all missing packages.

set(required CAF::core Cctz::cctz SOCI::core Threads::Threads)
set(advice "")
set(missing)

set(default AUTO)
if(PROJECT_IS_TOP_LEVEL)
  set(default ON)
endif()
set(client_of_sqlite SOCI::sqlite3)
set(client_of_postgresql PostgreSQL::PostgreSQL)
set(client_of_mysql SOCI::mysql)
set(client_of_redis Hiredis::hiredis)
set(client_of_etcd Nghttp2::nghttp2 Protozero::protozero)
foreach(store sqlite postgresql mysql redis etcd)
  string(TOUPPER "LEASEHOLD_WITH_${store}" option)
  set(${option} ${default} CACHE STRING
    "Build the ${store} store: ON, OFF, or AUTO for only if its client is there")
  set_property(CACHE ${option} PROPERTY STRINGS ON OFF AUTO)
  if(NOT ${option})
    set(leasehold_without_${store} "build leasehold with -D ${option}=ON")
    set(lacks_a_store ON)
  elseif(NOT ${option} STREQUAL "AUTO")
    set(lacks)
    leasehold_find(lacks ${client_of_${store}})
    if(lacks)
      list(APPEND missing ${lacks})
      list(JOIN lacks " and " lacks)
      string(APPEND advice "\n  -D ${option}=OFF does without ${lacks}")
    endif()
  endif()
endforeach()

if(lacks_a_store AND (LEASEHOLD_BUILD_TESTS OR LEASEHOLD_BUILD_BENCH))
  message(STATUS "leasehold: tests and benchmarks need all stores; left out")
  set(LEASEHOLD_BUILD_TESTS OFF)
  set(LEASEHOLD_BUILD_BENCH OFF)
endif()
if(leasehold_without_sqlite AND LEASEHOLD_BUILD_EXAMPLES)
  message(STATUS "leasehold: the examples need SQLite; left out")
  set(LEASEHOLD_BUILD_EXAMPLES OFF)
endif()

if(LEASEHOLD_BUILD_APPS OR LEASEHOLD_BUILD_TESTS OR LEASEHOLD_BUILD_EXAMPLES)
  list(APPEND required CAF::io nlohmann_json::nlohmann_json OpenSSL::SSL)
endif()
if(LEASEHOLD_BUILD_APPS OR LEASEHOLD_BUILD_TESTS)
  list(APPEND required CLI11::CLI11 fmt::fmt Microhttpd::microhttpd
    prometheus-cpp::core yaml-cpp::yaml-cpp)
endif()
if(LEASEHOLD_BUILD_TESTS OR LEASEHOLD_BUILD_EXAMPLES)
  list(APPEND required Boost::unit_test_framework)
endif()
leasehold_find(missing ${required})
if(SOCI_LACKS_BOOST)
  leasehold_debian_packages(boost Boost::headers)
  list(APPEND missing ${boost})
endif()
if(missing)
  list(JOIN missing " " missing)
  message(FATAL_ERROR "leasehold needs more libraries. On Debian:\n"
    "  apt install ${missing}${advice}\n")
endif()

# CAF's development branch has the version of its last release, so it is known
# by a call that it has removed.
get_target_property(caf_folders CAF::core INTERFACE_INCLUDE_DIRECTORIES)
foreach(folder IN LISTS caf_folders)
  string(REGEX REPLACE "^[$]<BUILD_INTERFACE:|>$" "" folder "${folder}")
  if(EXISTS "${folder}/caf/scheduled_actor.hpp")
    file(STRINGS "${folder}/caf/scheduled_actor.hpp" calls REGEX set_down_handler)
    if(NOT calls)
      message(FATAL_ERROR "The CAF in ${folder} is too new for leasehold; "
        "use the release 0.17.6 or 1.1, not the development branch")
    endif()
  endif()
endforeach()

# The others are optional. Imported targets are visible only below the folder
# that found them, so that has to be this one.
set(optional)
leasehold_find(optional Boost::unit_test_framework Hiredis::hiredis
  nlohmann_json::nlohmann_json OpenSSL::SSL PostgreSQL::PostgreSQL
  yaml-cpp::yaml-cpp ${client_of_etcd})
