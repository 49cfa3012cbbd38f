# What earlier versions stored, and programs that were written against them.
set(LEASEHOLD_TEST_BESIDE "" CACHE STRING
  "Further released commits whose program runs beside this one: bc6e999")
set(beside 7ce0ba6 93212f4 ${LEASEHOLD_TEST_BESIDE})
list(REMOVE_DUPLICATES beside)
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

foreach(commit c1ef09b 5a1b991 bc6e999 93212f4 7ce0ba6)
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
set_tests_properties(released.7ce0ba6.programs PROPERTIES
  ENVIRONMENT "CXX=${CMAKE_CXX_COMPILER}")

# A released program beside this one. Nodes need the same CAF.
foreach(commit IN LISTS beside)
  set(old "${CMAKE_CURRENT_BINARY_DIR}/${commit}")
  leasehold_test(released.${commit}.build
    COMMAND "${here}/build_program" ${commit} "${old}"
            "-DCMAKE_CXX_COMPILER=${quick_compiler}"
            "-DCMAKE_PREFIX_PATH=${CMAKE_PREFIX_PATH}" "-DCAF_ROOT=${CAF_ROOT}"
            "-DCAF_DIR=${CAF_DIR}")
  set_tests_properties(released.${commit}.build PROPERTIES
    LABELS "released;consumer;background" FIXTURES_SETUP program_${commit}
    COST 2000 TIMEOUT 4800)
  leasehold_stores_of(stores ${commit})
  list(REMOVE_ITEM stores export soci-sqlite)
  foreach(store IN LISTS stores)
    set(server "${PROJECT_SOURCE_DIR}/tests/support/${store}_server" run)
    if(store STREQUAL sqlite)
      set(server)
    endif()
    leasehold_test(released.${commit}.beside.${store}
      COMMAND ${server} "${Python3_EXECUTABLE}" -B "${here}/beside.py"
              "${old}/bin/leasehold" $<TARGET_FILE:leasehold> ${store})
    set_tests_properties(released.${commit}.beside.${store} PROPERTIES
      LABELS "released;consumer;realtime" FIXTURES_REQUIRED program_${commit}
      TIMEOUT 900 SKIP_RETURN_CODE 77)
  endforeach()
endforeach()

leasehold_test(released.7ce0ba6.repairs
  COMMAND "${Python3_EXECUTABLE}" "${here}/../apps/program/run.py"
          $<TARGET_FILE:leasehold> sqlite BesideEarlierVersion)
set_tests_properties(released.7ce0ba6.repairs PROPERTIES
  LABELS "released;consumer;realtime" FIXTURES_REQUIRED program_7ce0ba6
  TIMEOUT 600 ENVIRONMENT
  "LEASEHOLD_TEST_BEFORE_REPAIRS=${CMAKE_CURRENT_BINARY_DIR}/7ce0ba6/bin/leasehold")

get_property(headers GLOBAL PROPERTY leasehold_components)
list(TRANSFORM headers REPLACE ".+" "$<TARGET_PROPERTY:leasehold_\\0,HEADER_SET>")
leasehold_test(released.enums
  COMMAND "${Python3_EXECUTABLE}" "${here}/enums.py" ${headers}
          "${PROJECT_SOURCE_DIR}/apps/c/leasehold.h")
set_tests_properties(released.enums PROPERTIES LABELS released TIMEOUT 600)
