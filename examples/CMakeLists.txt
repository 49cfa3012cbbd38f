# Each example is a project of its own. Here its find_package(leasehold) finds
# the targets of this build.
file(WRITE "${CMAKE_FIND_PACKAGE_REDIRECTS_DIR}/leasehold-config.cmake" "")
list(APPEND CMAKE_MODULE_PATH "${PROJECT_SOURCE_DIR}/cmake")
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY "${CMAKE_CURRENT_BINARY_DIR}")
separate_arguments(test_flags UNIX_COMMAND "${LEASEHOLD_TEST_FLAGS}")
add_compile_options(${test_flags})

file(GLOB projects CONFIGURE_DEPENDS RELATIVE "${CMAKE_CURRENT_SOURCE_DIR}"
  */CMakeLists.txt)
# This build has chosen no compiler for C.
list(REMOVE_ITEM projects c/CMakeLists.txt)
foreach(project IN LISTS projects)
  cmake_path(GET project PARENT_PATH name)
  add_subdirectory(${name} projects/${name})
endforeach()
