# A user's project. Configured by the tests, not by the build of leasehold.
cmake_minimum_required(VERSION 4.4)
project(consumer CXX)

set(STORE sqlite CACHE STRING "The component with the stores")
set(QUICKSTART "" CACHE FILEPATH "A program with actors, if one is wanted")
set(WANTED 0.1 CACHE STRING "The version to ask for")

set(before "${CMAKE_MODULE_PATH}/${CMAKE_BUILD_TYPE}")
if(SUBDIRECTORY)
  add_subdirectory("${SUBDIRECTORY}" leasehold)
elseif(GIT_URL)
  include(FetchContent)
  FetchContent_Declare(leasehold GIT_REPOSITORY "${GIT_URL}" GIT_TAG tested)
  FetchContent_MakeAvailable(leasehold)
elseif(QUICKSTART)
  find_package(leasehold 0.1 REQUIRED COMPONENTS actors ${STORE})
  # Debian has no CMake package for CAF, so this uses leasehold's find module.
  find_package(CAF 0.17.6 REQUIRED COMPONENTS core)
  find_package(CAF REQUIRED COMPONENTS io)
  find_package(leasehold REQUIRED COMPONENTS actors)
else()
  find_package(leasehold ${WANTED} REQUIRED COMPONENTS ${STORE})
endif()
if(NOT before STREQUAL "${CMAKE_MODULE_PATH}/${CMAKE_BUILD_TYPE}")
  message(FATAL_ERROR "leasehold has changed a setting of this project")
endif()

# The targets that link these objects choose the store.
add_library(objects OBJECT try_store.cpp)
set_target_properties(objects PROPERTIES POSITION_INDEPENDENT_CODE ON)
target_link_libraries(objects PRIVATE leasehold::stores)

add_executable(direct main.cpp)
target_link_libraries(direct PRIVATE objects leasehold::${STORE})

add_library(plugin SHARED)
target_link_libraries(plugin PRIVATE objects leasehold::${STORE})
add_executable(through_plugin main.cpp)
target_link_libraries(through_plugin PRIVATE plugin)

if(QUICKSTART)
  add_executable(quickstart "${QUICKSTART}")
  target_link_libraries(quickstart PRIVATE leasehold::actors leasehold::${STORE})
endif()

install(TARGETS direct)
