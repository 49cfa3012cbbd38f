if(NOT TARGET leasehold OR NOT TARGET leasehold_c OR LEASEHOLD_SANITIZE)
  return()
endif()

add_executable(ordinary_holder holder.cpp)
target_include_directories(ordinary_holder PRIVATE "${PROJECT_SOURCE_DIR}/tests")
target_link_libraries(ordinary_holder PRIVATE
  leasehold::network leasehold::c leasehold_warnings)
leasehold_use_precompiled(ordinary_holder)

function(add_ordinary_test name)
  leasehold_test(ordinary.${name}
    COMMAND "${Python3_EXECUTABLE}" -B "${CMAKE_CURRENT_SOURCE_DIR}/run.py"
            "${PROJECT_BINARY_DIR}" ${ARGN}
    NEEDS leasehold ordinary_holder)
  set_tests_properties(ordinary.${name} PROPERTIES
    LABELS "ordinary;realtime" TIMEOUT 1200 SKIP_RETURN_CODE 77)
endfunction()

set(loads narrow-link node-full server-full crowd-starts busy-scheduler)
set(some_ways --ways pool-actor singleton program-run)
add_ordinary_test(postgres --without ${loads})
add_ordinary_test(load --events ${loads} ${some_ways})
add_ordinary_test(load.long --events ${loads})
foreach(group sentinel mariadb-group)
  add_ordinary_test(${group} --store ${group} ${some_ways})
  set_tests_properties(ordinary.${group} PROPERTIES TIMEOUT 600)
endforeach()
# These tests run alone, because a server that lacks processor time when all
# holders reconnect makes the outage longer.
set_tests_properties(ordinary.postgres ordinary.load.long PROPERTIES RUN_SERIAL ON)
