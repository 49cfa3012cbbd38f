# leasehold_sources(VARIABLE FOLDER)
#
# All sources below FOLDER, so that a new file needs no entry in a list.
function(leasehold_sources variable folder)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS
    RELATIVE "${CMAKE_CURRENT_SOURCE_DIR}" "${folder}/*.cpp")
  set(${variable} ${sources} PARENT_SCOPE)
endfunction()

# leasehold_unity(TARGET)
#
# With LEASEHOLD_UNITY the sources of each folder are one translation unit, so
# the templates of CAF, CLI11 and nlohmann-json are instantiated once per folder.
# File-local names must therefore be unique within their folder.
function(leasehold_unity target)
  get_target_property(sources ${target} SOURCES)
  foreach(source IN LISTS sources)
    cmake_path(GET source PARENT_PATH folder)
    cmake_path(GET folder FILENAME group)
    set_source_files_properties("${source}" PROPERTIES UNITY_GROUP "${group}_all")
  endforeach()
  set_target_properties(${target} PROPERTIES
    UNITY_BUILD ${LEASEHOLD_UNITY} UNITY_BUILD_MODE GROUP)
endfunction()

# One library per top-level folder.
#
#   leasehold_add_component(actors
#     HEADERS leasehold/messages.hpp ...     # relative to the folder
#     SOURCES leasehold/renewal.cpp ...
#     PUBLIC  leasehold::backends CAF::core
#     PRIVATE ...)
#
# defines the target leasehold_actors, its alias leasehold::actors, a file set
# of public headers whose include path is their namespace path, and installs
# all of it. A generated check compiles each header on its own. Without sources
# it is a library of headers.
function(leasehold_add_component name)
  cmake_parse_arguments(arg "" "" "HEADERS;SOURCES;PUBLIC;PRIVATE" ${ARGN})
  set(target leasehold_${name})
  set(scope PUBLIC)
  if(arg_SOURCES)
    add_library(${target} ${arg_SOURCES})
    leasehold_unity(${target})
    target_link_libraries(${target}
      PRIVATE ${arg_PRIVATE} $<BUILD_INTERFACE:leasehold_warnings>)
  else()
    set(scope INTERFACE)
    add_library(${target} INTERFACE)
  endif()
  add_library(leasehold::${name} ALIAS ${target})
  target_sources(${target} ${scope} FILE_SET HEADERS
    BASE_DIRS "${CMAKE_CURRENT_SOURCE_DIR}"
    FILES ${arg_HEADERS})
  target_compile_features(${target} ${scope} cxx_std_20)
  target_link_libraries(${target} ${scope} ${arg_PUBLIC})
  set_target_properties(${target} PROPERTIES
    EXPORT_NAME ${name}
    VERIFY_INTERFACE_HEADER_SETS ON
    # Also a static one may become a part of somebody's shared library.
    POSITION_INDEPENDENT_CODE ON
    # Before 1.0 every minor version may break its users.
    VERSION ${PROJECT_VERSION}
    SOVERSION ${PROJECT_VERSION_MAJOR}.${PROJECT_VERSION_MINOR}
    INSTALL_RPATH "$ORIGIN")
  install(TARGETS ${target} EXPORT leasehold_targets FILE_SET HEADERS)
endfunction()

# leasehold_add_test(actors SOURCES ... LINK ... LABELS unit)
#
# One executable; CTest gets one entry per Boost.Test suite it contains. WRAPPER
# is a command that runs the executable, for example one that starts a server.
function(leasehold_add_test name)
  cmake_parse_arguments(arg "" ""
    "SOURCES;LINK;LABELS;WRAPPER;ENVIRONMENT;ARGS" ${ARGN})
  set(target ${name}_test)
  add_executable(${target} ${arg_SOURCES}
    "${PROJECT_SOURCE_DIR}/tests/support/main.cpp")
  target_link_libraries(${target} PRIVATE ${arg_LINK}
    Boost::unit_test_framework leasehold_warnings)
  target_include_directories(${target} PRIVATE "${PROJECT_SOURCE_DIR}/tests")
  target_compile_features(${target} PRIVATE cxx_std_20)
  # Suites are found in the sources, so that a new one cannot be forgotten.
  set(suites)
  foreach(source IN LISTS arg_SOURCES)
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${source}")
    file(STRINGS "${source}" lines
      REGEX "BOOST_(AUTO|FIXTURE)_TEST_SUITE\\(")
    foreach(line IN LISTS lines)
      string(REGEX REPLACE ".*SUITE\\(([a-z0-9_]+).*" "\\1" suite "${line}")
      list(APPEND suites ${suite})
    endforeach()
  endforeach()
  foreach(suite IN LISTS suites)
    add_test(NAME ${name}.${suite}
      COMMAND ${arg_WRAPPER} $<TARGET_FILE:${target}> --run_test=${suite}
              --report_level=short --color_output=no ${arg_ARGS})
    set_tests_properties(${name}.${suite} PROPERTIES
      LABELS "${arg_LABELS}"
      TIMEOUT 600
      ENVIRONMENT "${arg_ENVIRONMENT}"
      SKIP_RETURN_CODE 77)
  endforeach()
endfunction()
