cmake_minimum_required(VERSION 4.4)
project(leasehold VERSION 0.8.0 LANGUAGES CXX
  DESCRIPTION "Lease-based work coordination, as actors")

option(LEASEHOLD_BUILD_TESTS "Build the tests" ${PROJECT_IS_TOP_LEVEL})
option(LEASEHOLD_BUILD_APPS "Build the leasehold program" ${PROJECT_IS_TOP_LEVEL})
option(LEASEHOLD_BUILD_BENCH "Build the benchmarks" OFF)
option(LEASEHOLD_BUILD_EXAMPLES "Build the examples" ${PROJECT_IS_TOP_LEVEL})
option(LEASEHOLD_INSTALL "Add install rules" ${PROJECT_IS_TOP_LEVEL})
option(LEASEHOLD_SHARED_TOO "Make shared libraries beside the static ones"
  ${PROJECT_IS_TOP_LEVEL})
set(LEASEHOLD_UNITY ON CACHE STRING
  "A translation unit has several folders (ON), one (FOLDER), or one file (OFF)")
option(LEASEHOLD_WERROR "Treat warnings as errors" OFF)
set(LEASEHOLD_FIRST_TYPE_ID "" CACHE STRING
  "The first of the 250 CAF type IDs that leasehold reserves; the default is 700")
set(LEASEHOLD_HOT_FLAGS "" CACHE STRING
  "A list of further flags for the units that each call of a lease goes through")
set(LEASEHOLD_COLD_FLAGS "" CACHE STRING
  "A list of further flags for the units of the configuration and the program")
set(LEASEHOLD_TEST_FLAGS "" CACHE STRING
  "Further flags for the code of tests; -O0 halves the time that it takes")
set(LEASEHOLD_SANITIZE "" CACHE STRING
  "Sanitizers to build with, for example address,undefined")
option(LEASEHOLD_FUZZ "Build fuzzers; needs clang" OFF)

include(cmake/LeaseholdCompiler.cmake)
include(cmake/LeaseholdComponent.cmake)
include(cmake/LeaseholdDependencies.cmake)
include(cmake/LeaseholdRequirements.cmake)
if(LEASEHOLD_INSTALL)
  include(GNUInstallDirs)
endif()

if(PROJECT_IS_TOP_LEVEL)
  if(NOT CMAKE_BUILD_TYPE AND NOT CMAKE_CONFIGURATION_TYPES)
    set(CMAKE_BUILD_TYPE RelWithDebInfo)
  endif()
  include(cmake/LeaseholdCache.cmake)
  set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
  include(cmake/LeaseholdJobs.cmake)
endif()
set(CMAKE_CXX_EXTENSIONS OFF)
# We have no modules, and the search for them would preprocess each unit twice.
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)

# Warnings are ours alone; they do not reach those who link against us.
add_library(leasehold_warnings INTERFACE)
# g++ warns of a conversion inside of each BOOST_TEST that has a message.
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND TARGET Boost::unit_test_framework)
  set_target_properties(Boost::unit_test_framework PROPERTIES
    TRANSITIVE_COMPILE_PROPERTIES LEASEHOLD_CONVERTS INTERFACE_LEASEHOLD_CONVERTS ON)
endif()
target_compile_options(leasehold_warnings INTERFACE
  -Wall -Wextra -Wpedantic
  $<$<NOT:$<BOOL:$<TARGET_PROPERTY:LEASEHOLD_CONVERTS>>>:-Wconversion> -Wshadow
  # The macros of CAF and Boost.Test use __COUNTER__.
  $<$<CXX_COMPILER_ID:Clang>:-Wno-c2y-extensions>
  # g++ takes the sources of a unity build for headers.
  $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>
  $<$<BOOL:${LEASEHOLD_WERROR}>:-Werror>)
# Only our own targets link it, so it also marks them for protocol/type_ids.hpp.
target_compile_definitions(leasehold_warnings INTERFACE LEASEHOLD_IN_SAME_BUILD)
if(LEASEHOLD_SANITIZE)
  set(ignored "${PROJECT_SOURCE_DIR}/cmake/sanitizer-ignore.txt")
  if(CMAKE_GENERATOR MATCHES Ninja)
    # With the path of this clone, no other would share the compiler's results.
    file(RELATIVE_PATH ignored "${CMAKE_BINARY_DIR}" "${ignored}")
  endif()
  # Headers of CAF 0.17 form references from null pointers; nothing is read.
  add_compile_options(-fsanitize=${LEASEHOLD_SANITIZE} -fno-sanitize=null
    -fno-sanitize-recover=all -fno-omit-frame-pointer
    "$<$<COMPILE_LANG_AND_ID:CXX,Clang>:-fsanitize-ignorelist=${ignored}>")
  add_link_options(-fsanitize=${LEASEHOLD_SANITIZE})
  set(LEASEHOLD_SHARED_TOO OFF)
endif()

if(LEASEHOLD_FUZZ)
  add_compile_options(-fsanitize=fuzzer-no-link)
endif()

include(cmake/LeaseholdRuntime.cmake)

add_subdirectory(backends)
add_subdirectory(actors)
if(LEASEHOLD_BUILD_APPS OR LEASEHOLD_BUILD_TESTS)
  add_subdirectory(config)
endif()
include(tests/conformance/component.cmake)
if(LEASEHOLD_BUILD_APPS)
  add_subdirectory(apps)
  add_subdirectory(apps/c)
  include(cmake/LeaseholdCommit.cmake)
endif()
if(PROJECT_IS_TOP_LEVEL)
  include(cmake/reference/target.cmake)
endif()
if(LEASEHOLD_INSTALL)
  include(cmake/LeaseholdInstall.cmake)
  if(LEASEHOLD_BUILD_APPS)
    add_subdirectory(packaging)
  endif()
endif()

if(LEASEHOLD_BUILD_TESTS)
  enable_testing()
endif()
if(LEASEHOLD_BUILD_EXAMPLES)
  add_subdirectory(examples)
elseif(LEASEHOLD_BUILD_TESTS)
  # Tests build them from the install. Here clang-tidy learns their flags.
  add_subdirectory(examples EXCLUDE_FROM_ALL)
  set_target_properties(own-store-conformance PROPERTIES EXCLUDE_FROM_ALL OFF)
endif()
if(LEASEHOLD_BUILD_BENCH)
  add_subdirectory(tests/bench)
endif()
if(LEASEHOLD_BUILD_TESTS)
  add_subdirectory(tests)
endif()
