# Defines what tests/support/paths.hpp declares.
set(paths "${CMAKE_CURRENT_BINARY_DIR}/paths$<CONFIG>.cpp")
set(guard "$<$<TARGET_EXISTS:lease-guard>:$<TARGET_FILE:lease-guard>>")
set(helper leasehold_process_helper)
set(helper "$<$<TARGET_EXISTS:${helper}>:$<TARGET_FILE:${helper}>>")
file(GENERATE OUTPUT "${paths}" CONTENT "#include \"support/paths.hpp\"
const char* const leasehold::test_paths::sources = \"${PROJECT_SOURCE_DIR}\";
const char* const leasehold::test_paths::guard = \"${guard}\";
const char* const leasehold::test_paths::process_helper = \"${helper}\";
")
add_library(test_paths STATIC "${paths}")
target_include_directories(test_paths PUBLIC "${PROJECT_SOURCE_DIR}/tests")

add_library(test_main OBJECT "${PROJECT_SOURCE_DIR}/tests/support/main.cpp")
target_link_libraries(test_main PUBLIC
  Boost::unit_test_framework test_paths leasehold_warnings)
target_compile_features(test_main PUBLIC cxx_std_23)
# Load tests that run in real time divide their size by this factor.
set(slowdown 1)
if(LEASEHOLD_SANITIZE)
  set(slowdown 10)
endif()
target_compile_definitions(test_main INTERFACE
  LEASEHOLD_TEST_SLOWDOWN=${slowdown})

# Precompiled headers, on which most test programs would spend a third of their
# compile time. Only a unity build uses them, so that the other builds reveal a
# missing include. Those of clang contain the path of the clone, so no other
# clone could reuse a result that was compiled with them.
if(LEASEHOLD_UNITY AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  file(CONFIGURE OUTPUT empty.cpp CONTENT "")
  foreach(target test_headers test_headers_with_caf)
    add_library(${target} OBJECT EXCLUDE_FROM_ALL
      "${CMAKE_CURRENT_BINARY_DIR}/empty.cpp")
    target_link_libraries(${target} PRIVATE
      Boost::unit_test_framework leasehold_warnings)
    target_compile_features(${target} PRIVATE cxx_std_23)
    target_precompile_headers(${target} PRIVATE <boost/test/unit_test.hpp>
      <chrono> <filesystem> <fstream> <functional> <future> <random> <thread>)
  endforeach()
  target_link_libraries(test_headers_with_caf PRIVATE CAF::core)
  target_precompile_headers(test_headers_with_caf PRIVATE <caf/all.hpp>)
endif()

# Gives a test the precompiled headers. Call it after target_link_libraries.
function(leasehold_use_precompiled target)
  get_target_property(libraries ${target} LINK_LIBRARIES)
  set(headers test_headers)
  if(libraries MATCHES "leasehold(::actors|::network|::testing|_app)")
    set(headers test_headers_with_caf)
  endif()
  if(TARGET ${headers})
    target_link_libraries(${target} PRIVATE Boost::unit_test_framework)
    target_precompile_headers(${target} REUSE_FROM ${headers})
  endif()
endfunction()

# Replaces each program of ours in a command by a script that emulates it.
function(leasehold_emulate variable)
  set(program "[$]<TARGET_FILE:([^>]+)>")
  set(folder "${PROJECT_BINARY_DIR}/emulated")
  string(REGEX MATCHALL "${program}" targets "${${variable}}")
  list(TRANSFORM targets REPLACE "${program}" "\\1")
  list(JOIN CMAKE_CROSSCOMPILING_EMULATOR " " emulator)
  get_property(done GLOBAL PROPERTY leasehold_emulated)
  list(REMOVE_ITEM targets ${done} "")
  list(REMOVE_DUPLICATES targets)
  set_property(GLOBAL APPEND PROPERTY leasehold_emulated ${targets})
  foreach(target IN LISTS targets)
    file(GENERATE OUTPUT "${folder}/${target}"
      CONTENT "#!/bin/sh\nexec ${emulator} '$<TARGET_FILE:${target}>' \"$@\"\n"
      FILE_PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE)
  endforeach()
  string(REGEX REPLACE "${program}" "${folder}/\\1" result "${${variable}}")
  set(${variable} "${result}" PARENT_SCOPE)
endfunction()

# leasehold_test(NAME COMMAND ... [NEEDS TARGET...] [WORKING_DIRECTORY FOLDER])
#
# As add_test, but it also tells tests/run what to build: each target that the
# command names, and those in NEEDS.
function(leasehold_test name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" WORKING_DIRECTORY "COMMAND;NEEDS")
  set(command "${arg_COMMAND}")
  if(CMAKE_CROSSCOMPILING_EMULATOR)
    leasehold_emulate(command)
  endif()
  add_test(NAME ${name} COMMAND ${command} COMMAND_EXPAND_LISTS
    WORKING_DIRECTORY "${arg_WORKING_DIRECTORY}")
  # tests/debian12 runs some tests once more.
  set_property(GLOBAL PROPERTY leasehold_command_${name} "${arg_COMMAND}")
  set_property(GLOBAL PROPERTY leasehold_folder_${name} "${CMAKE_CURRENT_SOURCE_DIR}")
  list(GET arg_COMMAND 0 program)
  if(TARGET "${program}")
    list(APPEND arg_NEEDS "${program}")
  endif()
  string(REGEX MATCHALL "[$]<TARGET_FILE:[^>]+" named "${arg_COMMAND}")
  list(TRANSFORM named REPLACE ".*:([^:]+)$" "\\1")
  set(files)
  foreach(target IN LISTS named arg_NEEDS)
    get_target_property(type ${target} TYPE)
    # Ninja creates the symbolic links to a shared library only if one of them
    # is a target.
    if(type STREQUAL "SHARED_LIBRARY")
      list(APPEND files $<TARGET_LINKER_FILE:${target}>)
    else()
      list(APPEND files $<TARGET_FILE:${target}>)
    endif()
  endforeach()
  set_tests_properties(${name} PROPERTIES REQUIRED_FILES "${files}")
endfunction()

# leasehold_add_test(actors SOURCES ... LINK ... LABELS unit)
#
# One executable; CTest gets one entry per Boost.Test suite it contains. WRAPPER
# is a command that runs the executable, for example one that starts a server.
function(leasehold_add_test name)
  cmake_parse_arguments(arg "" ""
    "SOURCES;LINK;LABELS;WRAPPER;ENVIRONMENT;ARGS" ${ARGN})
  set(target ${name}_test)
  add_executable(${target} ${arg_SOURCES})
  target_link_libraries(${target} PRIVATE ${arg_LINK} test_main)
  if(LEASEHOLD_SANITIZE MATCHES thread AND TARGET caf_for_tsan)
    target_link_libraries(${target} PRIVATE caf_for_tsan)
  endif()
  leasehold_use_precompiled(${target})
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
    leasehold_test(${name}.${suite}
      COMMAND ${arg_WRAPPER} $<TARGET_FILE:${target}> --run_test=${suite}
              --report_level=short --color_output=no ${arg_ARGS})
    set_tests_properties(${name}.${suite} PROPERTIES
      LABELS "${arg_LABELS}"
      TIMEOUT 600
      ENVIRONMENT "${arg_ENVIRONMENT}"
      SKIP_RETURN_CODE 77)
  endforeach()
endfunction()

# Runs the executable of test `name` once more, on a group of `server`s (redis or
# valkey). The other arguments are for tests/support/redis_group.
function(leasehold_test_on_group name server)
  string(JOIN "_" variant ${server} ${ARGN})
  string(REPLACE "--" "" test "${name}.${variant}")
  leasehold_test(${test}
    COMMAND "${PROJECT_SOURCE_DIR}/tests/support/redis_group" run --steady ${ARGN}
            $<TARGET_FILE:${name}_test> --report_level=short --color_output=no)
  set_tests_properties(${test} PROPERTIES
    LABELS "sql;realtime" TIMEOUT 600 SKIP_RETURN_CODE 77)
  if(server STREQUAL "valkey")
    set(program "${PROJECT_SOURCE_DIR}/build/servers/valkey/bin/valkey-server")
    set_tests_properties(${test} PROPERTIES
      ENVIRONMENT "LEASEHOLD_TEST_REDIS_PROGRAM=${program}")
  endif()
endfunction()

# Runs the executable of test `name` on the SOCI store, in each of the databases.
function(leasehold_test_through_soci name filter)
  foreach(database IN LISTS ARGN)
    string(REPLACE .unlocked "" kind ${database})
    set(server "${PROJECT_SOURCE_DIR}/tests/support/${kind}_server" run)
    if(NOT kind STREQUAL database)
      list(APPEND server "${PROJECT_SOURCE_DIR}/tests/support/without_locks")
    endif()
    if(database STREQUAL sqlite)
      set(server)
    endif()
    leasehold_test(${name}.soci.${database}
      COMMAND ${server} $<TARGET_FILE:${name}_test> --run_test=${filter}
              --report_level=short --color_output=no)
    set_tests_properties(${name}.soci.${database} PROPERTIES
      ENVIRONMENT "LEASEHOLD_TEST_SOCI=${kind}"
      LABELS "sql;realtime" TIMEOUT 600 SKIP_RETURN_CODE 77)
  endforeach()
endfunction()
