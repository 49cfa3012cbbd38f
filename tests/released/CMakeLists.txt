# What earlier versions stored, and programs that follow the last release.
set(here "${CMAKE_CURRENT_SOURCE_DIR}")
# clang needs a third less time than g++.
find_program(clang clang++-22 NO_CACHE)
set(quick_compiler "-DCMAKE_CXX_COMPILER=${CMAKE_CXX_COMPILER}")
if(clang)
  set(quick_compiler -DCMAKE_TOOLCHAIN_FILE=cmake/clang.cmake)
endif()

add_executable(released_steps steps.cpp)
target_link_libraries(released_steps PRIVATE
  leasehold::actors leasehold::sql leasehold_warnings)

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

set(last ${leasehold_last_release})
foreach(commit c1ef09b 5a1b991 bc6e999 93212f4 7ce0ba6 fb1c203 b3dbb2c d0deb3f
    546dd1e8)
  leasehold_stores_of(stores ${commit})
  # From this commit on, the stores have what verify_steps.py resumes.
  if(commit STREQUAL "546dd1e8" AND NOT CMAKE_CROSSCOMPILING)
    set(for_steps leasehold_c released_steps)
  endif()
  foreach(store IN LISTS stores)
    leasehold_test(released.${commit}.${store}
      COMMAND "${here}/check_data" ${commit} ${store} $<TARGET_FILE:leasehold>
      NEEDS ${for_steps})
    set_tests_properties(released.${commit}.${store} PROPERTIES
      LABELS released TIMEOUT 600 SKIP_RETURN_CODE 77)
  endforeach()
endforeach()

leasehold_test(released.${last}.programs
  COMMAND "${here}/check_programs" ${last} "${PROJECT_BINARY_DIR}"
  NEEDS ${installed})
set_tests_properties(released.${last}.programs PROPERTIES
  LABELS "released;consumer;realtime" TIMEOUT 1800
  ENVIRONMENT "CXX=${CMAKE_CXX_COMPILER}")

# The released program. Its nodes need the same CAF as this one.
set(old "${CMAKE_CURRENT_BINARY_DIR}/${last}")
leasehold_test(released.${last}.build
  COMMAND "${here}/build_program" ${last} "${old}"
          "${quick_compiler}"
          "-DCMAKE_PREFIX_PATH=${CMAKE_PREFIX_PATH}" "-DCAF_ROOT=${CAF_ROOT}"
          "-DCAF_DIR=${CAF_DIR}")
set_tests_properties(released.${last}.build PROPERTIES
  LABELS "released;consumer;background" FIXTURES_SETUP released_program
  COST 2000 TIMEOUT 4800)

# Adds a test of the released program beside this one, on a store of that kind.
# The second argument names the script that runs the store's server.
function(leasehold_test_beside store)
  list(TRANSFORM ARGN REPLACE .+
    "${PROJECT_SOURCE_DIR}/tests/support/\\0_server;run")
  leasehold_test(released.${last}.beside.${store}
    COMMAND ${ARGN} "${Python3_EXECUTABLE}" -B "${here}/beside.py"
            "${old}/bin/leasehold" $<TARGET_FILE:leasehold> ${store})
  set_tests_properties(released.${last}.beside.${store} PROPERTIES
    LABELS "released;consumer;realtime" FIXTURES_REQUIRED released_program
    TIMEOUT 900 SKIP_RETURN_CODE 77)
endfunction()

leasehold_test_beside(sqlite)
leasehold_test_beside(mysql mariadb)
leasehold_test_beside(soci postgres)
foreach(store postgres redis etcd kubernetes)
  leasehold_test_beside(${store} ${store})
endforeach()

get_property(headers GLOBAL PROPERTY leasehold_components)
list(TRANSFORM headers REPLACE ".+" "$<TARGET_PROPERTY:leasehold_\\0,HEADER_SET>")
leasehold_test(released.enums
  COMMAND "${Python3_EXECUTABLE}" "${here}/enums.py" ${headers}
          "${PROJECT_SOURCE_DIR}/apps/c/leasehold.h")
set_tests_properties(released.enums PROPERTIES LABELS released TIMEOUT 600)
