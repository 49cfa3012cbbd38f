# Decides which stores are built, and finds the required dependencies.
# One error message names all that are missing or unusable.

set(required Boost::headers CAF::core Cctz::cctz SOCI::core Threads::Threads)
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
set(client_of_kubernetes Boost::headers nlohmann_json::nlohmann_json)
foreach(store sqlite postgresql mysql redis etcd kubernetes)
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
      string(APPEND advice "\n  -D ${option}=OFF does without the ${store} store.")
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
  list(APPEND required CLI11::CLI11 Microhttpd::microhttpd
    prometheus-cpp::core yaml-cpp::yaml-cpp)
endif()
if(LEASEHOLD_BUILD_TESTS OR LEASEHOLD_BUILD_EXAMPLES)
  list(APPEND required Boost::unit_test_framework)
endif()
leasehold_find(missing ${required})
if(missing)
  leasehold_explain(missing ${missing})
  message(FATAL_ERROR "leasehold needs these libraries:${missing}${advice}\n")
endif()
message(STATUS "leasehold: building on CAF ${CAF_VERSION} and SOCI ${SOCI_VERSION}")

# The remaining dependencies are optional. They are found here, because
# imported targets are visible only below the folder that found them.
set(optional)
leasehold_find(optional Boost::unit_test_framework Hiredis::hiredis
  nlohmann_json::nlohmann_json OpenSSL::SSL PostgreSQL::PostgreSQL
  ${client_of_etcd} ${client_of_kubernetes})
