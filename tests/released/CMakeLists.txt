# What earlier versions stored, and programs that were written against them.
set(here "${CMAKE_CURRENT_SOURCE_DIR}")
find_package(Python3 REQUIRED COMPONENTS Interpreter)
# clang needs a third less time than g++.
find_program(quick_compiler NAMES clang++ c++ NO_CACHE)

function(leasehold_stores_of result commit)
  file(GLOB stores RELATIVE "${here}/${commit}/data" "${commit}/data/*")
  if(NOT stores)
    message(FATAL_ERROR "${commit} is no released commit; see ${here}")
  endif()
  list(TRANSFORM stores REPLACE "\\..*" "")
  # One of the released programs checks this store.
  list(REMOVE_ITEM stores alarms-sqlite)
  set(${result} ${stores} PARENT_SCOPE)
endfunction()

foreach(commit c1ef09b 5a1b991 bc6e999 93212f4 7ce0ba6 fb1c203 b3dbb2c)
  leasehold_stores_of(stores ${commit})
  foreach(store IN LISTS stores)
    leasehold_test(released.${commit}.${store}
      COMMAND "${here}/check_data" ${commit} ${store} $<TARGET_FILE:leasehold>)
    set_tests_properties(released.${commit}.${store} PROPERTIES
      LABELS released TIMEOUT 600 SKIP_RETURN_CODE 77)
  endforeach()
  if(EXISTS "${here}/${commit}/programs")
    leasehold_test(released.${commit}.programs
      COMMAND "${here}/check_programs" ${commit} "${PROJECT_BINARY_DIR}"
      NEEDS ${installed})
    set_tests_properties(released.${commit}.programs PROPERTIES
      LABELS "released;consumer;realtime" TIMEOUT 1800
      ENVIRONMENT "CXX=${quick_compiler}")
  endif()
endforeach()
set_tests_properties(released.fb1c203.programs released.b3dbb2c.programs
  PROPERTIES ENVIRONMENT "CXX=${CMAKE_CXX_COMPILER}")

# The released programs. Their nodes need the same CAF as this one.
foreach(commit c1ef09b bc6e999 93212f4 7ce0ba6 fb1c203 b3dbb2c)
  set(old "${CMAKE_CURRENT_BINARY_DIR}/${commit}")
  leasehold_test(released.${commit}.build
    COMMAND "${here}/build_program" ${commit} "${old}"
            "-DCMAKE_CXX_COMPILER=${quick_compiler}"
            "-DCMAKE_PREFIX_PATH=${CMAKE_PREFIX_PATH}" "-DCAF_ROOT=${CAF_ROOT}"
            "-DCAF_DIR=${CAF_DIR}")
  set_tests_properties(released.${commit}.build PROPERTIES
    LABELS "released;consumer;background" FIXTURES_SETUP program_${commit}
    COST 2000 TIMEOUT 4800)
endforeach()

# Adds a test of a released program beside this one, on a store of that kind.
# The other arguments are its command, in which @OLD@ is the released program.
function(leasehold_test_beside commit name store)
  set(server "${PROJECT_SOURCE_DIR}/tests/support/${store}_server" run)
  list(TRANSFORM server REPLACE mysql_server$ mariadb_server)
  if(store STREQUAL sqlite)
    set(server)
  endif()
  list(TRANSFORM ARGN REPLACE "@OLD@"
    "${CMAKE_CURRENT_BINARY_DIR}/${commit}/bin/leasehold")
  leasehold_test(released.${commit}.${name} COMMAND ${server} ${ARGN})
  set_tests_properties(released.${commit}.${name} PROPERTIES
    LABELS "released;consumer;realtime" FIXTURES_REQUIRED program_${commit}
    TIMEOUT 900 SKIP_RETURN_CODE 77)
endfunction()

set(python "${Python3_EXECUTABLE}" -B)
foreach(commit bc6e999 93212f4 7ce0ba6 fb1c203 b3dbb2c)
  leasehold_stores_of(stores ${commit})
  list(REMOVE_ITEM stores export soci-sqlite)
  foreach(store IN LISTS stores)
    leasehold_test_beside(${commit} beside.${store} ${store}
      ${python} "${here}/beside.py" @OLD@ $<TARGET_FILE:leasehold> ${store})
  endforeach()
endforeach()

leasehold_test_beside(b3dbb2c beside.soci postgres
  ${python} "${here}/beside.py" @OLD@ $<TARGET_FILE:leasehold> soci)

set(program_tests
  ${python} "${here}/../apps/program/run.py" $<TARGET_FILE:leasehold>)
leasehold_test_beside(7ce0ba6 repairs sqlite
  env LEASEHOLD_TEST_BEFORE_REPAIRS=@OLD@
  ${program_tests} sqlite BesideEarlierVersion)
foreach(store sqlite postgres)
  leasehold_test_beside(c1ef09b beside.${store} ${store}
    env LEASEHOLD_TEST_RELEASED=@OLD@ ${program_tests} ${store} RollingUpgrade)
endforeach()

get_property(headers GLOBAL PROPERTY leasehold_components)
list(TRANSFORM headers REPLACE ".+" "$<TARGET_PROPERTY:leasehold_\\0,HEADER_SET>")
leasehold_test(released.enums
  COMMAND "${Python3_EXECUTABLE}" "${here}/enums.py" ${headers}
          "${PROJECT_SOURCE_DIR}/apps/c/leasehold.h")
set_tests_properties(released.enums PROPERTIES LABELS released TIMEOUT 600)
