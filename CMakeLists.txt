cmake_minimum_required(VERSION 3.25)
project(leasehold VERSION 0.1.0 LANGUAGES CXX
  DESCRIPTION "Lease-based work coordination, as actors")

list(APPEND CMAKE_MODULE_PATH "${PROJECT_SOURCE_DIR}/cmake")

option(LEASEHOLD_BUILD_TESTS "Build the tests" ${PROJECT_IS_TOP_LEVEL})
option(LEASEHOLD_BUILD_APPS "Build the leasehold program" ${PROJECT_IS_TOP_LEVEL})
option(LEASEHOLD_BUILD_BENCH "Build the benchmarks" OFF)
option(LEASEHOLD_BUILD_EXAMPLES "Build the examples" ${PROJECT_IS_TOP_LEVEL})
option(LEASEHOLD_UNITY "Compile each folder as one translation unit" ON)
option(LEASEHOLD_WERROR "Treat warnings as errors" OFF)
set(LEASEHOLD_TEST_FLAGS "" CACHE STRING
  "Further flags for the code of tests; -O0 halves the time that it takes")
set(LEASEHOLD_SANITIZE "" CACHE STRING
  "Sanitizers to build with, for example address,undefined")
option(LEASEHOLD_FUZZ "Build fuzzers; needs clang" OFF)

include(GNUInstallDirs)
include(LeaseholdComponent)

if(NOT CMAKE_BUILD_TYPE AND NOT CMAKE_CONFIGURATION_TYPES)
  set(CMAKE_BUILD_TYPE RelWithDebInfo)
endif()
find_program(CCACHE_PROGRAM ccache)
if(CCACHE_PROGRAM AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  set(CMAKE_CXX_COMPILER_LAUNCHER "${CCACHE_PROGRAM}")
endif()
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)

# Warnings are ours alone; they do not reach those who link against us.
add_library(leasehold_warnings INTERFACE)
target_compile_options(leasehold_warnings INTERFACE
  -Wall -Wextra -Wpedantic -Wconversion -Wshadow
  # g++ 12 sees overlaps in std::string that cannot be.
  $<$<AND:$<CXX_COMPILER_ID:GNU>,$<VERSION_LESS:$<CXX_COMPILER_VERSION>,13>>:-Wno-restrict>
  # g++ takes the sources of a unity build for headers.
  $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>
  $<$<BOOL:${LEASEHOLD_WERROR}>:-Werror>)
if(LEASEHOLD_SANITIZE)
  # Headers of CAF 0.17 form references from null pointers; nothing is read.
  add_compile_options(-fsanitize=${LEASEHOLD_SANITIZE} -fno-sanitize=null
    -fno-sanitize-recover=all -fno-omit-frame-pointer)
  add_link_options(-fsanitize=${LEASEHOLD_SANITIZE})
endif()

if(LEASEHOLD_FUZZ)
  add_compile_options(-fsanitize=fuzzer-no-link)
endif()

find_package(CAF 0.17.6 REQUIRED COMPONENTS core OPTIONAL_COMPONENTS io)
find_package(Hiredis REQUIRED)
find_package(OpenSSL 1.1.1)
find_package(SOCI 4.0 REQUIRED COMPONENTS mysql postgresql sqlite3)
find_package(Threads REQUIRED)
find_package(nlohmann_json 3.11 QUIET)
find_package(yaml-cpp REQUIRED)

add_subdirectory(backends)
add_subdirectory(actors)
add_subdirectory(config)
if(LEASEHOLD_BUILD_APPS)
  add_subdirectory(apps)
  add_subdirectory(packaging)
  install(FILES docs/reference/leasehold.schema.json
    DESTINATION "${CMAKE_INSTALL_DATADIR}/leasehold")
endif()
include(CMakePackageConfigHelpers)
set(package_dir "${CMAKE_INSTALL_LIBDIR}/cmake/leasehold")
configure_package_config_file(cmake/leaseholdConfig.cmake.in
  leaseholdConfig.cmake INSTALL_DESTINATION "${package_dir}")
# Before 1.0 every minor version may break its users.
write_basic_package_version_file(leaseholdConfigVersion.cmake
  COMPATIBILITY SameMinorVersion)
install(EXPORT leasehold_targets NAMESPACE leasehold::
  DESTINATION "${package_dir}" FILE leaseholdTargets.cmake)
# Debian ships no CMake packages with targets for these: our users need ours.
install(FILES
  "${PROJECT_BINARY_DIR}/leaseholdConfig.cmake"
  "${PROJECT_BINARY_DIR}/leaseholdConfigVersion.cmake"
  cmake/FindCAF.cmake cmake/FindHiredis.cmake cmake/FindSOCI.cmake
  DESTINATION "${package_dir}")

if(LEASEHOLD_BUILD_EXAMPLES)
  add_subdirectory(examples)
endif()
if(LEASEHOLD_BUILD_BENCH)
  add_subdirectory(tests/bench)
endif()
if(LEASEHOLD_BUILD_TESTS)
  enable_testing()
  add_subdirectory(tests)
endif()
