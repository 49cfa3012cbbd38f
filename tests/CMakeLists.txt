separate_arguments(test_flags UNIX_COMMAND "${LEASEHOLD_TEST_FLAGS}")
add_compile_options(${test_flags})
include(../cmake/LeaseholdTest.cmake)

# Other builds only know its flags, for clang-tidy.
if(CAF_VERSION VERSION_LESS 1)
  add_library(caf_for_tsan OBJECT EXCLUDE_FROM_ALL support/caf_for_tsan.cpp)
  target_link_libraries(caf_for_tsan PUBLIC CAF::core ${CMAKE_DL_LIBS})
  target_compile_features(caf_for_tsan PRIVATE cxx_std_20)
endif()

foreach(folder backends conformance actors config apps network lint simulation
  chaos fuzz)
  add_subdirectory(${folder})
endforeach()

add_subdirectory(bindings/python)
if(TARGET leasehold_c)
  add_subdirectory(bindings/c)
  add_subdirectory(bindings/node)
endif()

# The limits that benchmarks compare with.
add_subdirectory(bench/limit)

# Only so that clang-tidy knows their flags.
if(NOT LEASEHOLD_BUILD_BENCH)
  add_library(gate_cost OBJECT EXCLUDE_FROM_ALL
    bench/checkpoint_time.cpp bench/entity_bars.cpp bench/gate_cost.cpp)
  target_link_libraries(gate_cost PRIVATE leasehold::actors)
endif()

# A sanitizer would have to reach the builds of users, too.
if(TARGET leasehold AND LEASEHOLD_INSTALL AND NOT LEASEHOLD_SANITIZE)
  add_subdirectory(consumer)
  add_subdirectory(container)
endif()

# What earlier versions stored, and programs that were written against them.
if(TARGET leasehold AND NOT LEASEHOLD_SANITIZE)
  foreach(commit c1ef09b 5a1b991 bc6e999)
    foreach(store sqlite postgres mysql redis)
      add_test(NAME released.${commit}.${store}
        COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/released/check_data"
                ${commit} ${store} $<TARGET_FILE:leasehold>)
      set_tests_properties(released.${commit}.${store} PROPERTIES
        LABELS released TIMEOUT 600 SKIP_RETURN_CODE 77)
    endforeach()
  endforeach()
  foreach(commit c1ef09b bc6e999)
    add_test(NAME released.${commit}.programs
      COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/released/check_programs"
              ${commit} "${PROJECT_BINARY_DIR}")
    set_tests_properties(released.${commit}.programs PROPERTIES
      LABELS "released;realtime" TIMEOUT 1800)
  endforeach()

  # The last released program beside this one. Nodes need the same CAF.
  set(old "${CMAKE_CURRENT_BINARY_DIR}/released/bc6e999")
  find_program(LEASEHOLD_QUICK_COMPILER NAMES clang++ c++)
  add_test(NAME released.bc6e999.build
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/released/build_program" bc6e999 "${old}"
            "-DCMAKE_CXX_COMPILER=${LEASEHOLD_QUICK_COMPILER}"
            "-DCMAKE_PREFIX_PATH=${CMAKE_PREFIX_PATH}" "-DCAF_ROOT=${CAF_ROOT}"
            "-DCAF_DIR=${CAF_DIR}")
  set_tests_properties(released.bc6e999.build PROPERTIES
    LABELS released FIXTURES_SETUP old_program COST 300
    TIMEOUT 1800 SKIP_RETURN_CODE 77)
  find_package(Python3 REQUIRED COMPONENTS Interpreter)
  foreach(store sqlite postgres mysql redis)
    set(server "${CMAKE_CURRENT_SOURCE_DIR}/support/${store}_server" run)
    if(store STREQUAL sqlite)
      set(server)
    endif()
    add_test(NAME released.bc6e999.beside.${store}
      COMMAND ${server} "${Python3_EXECUTABLE}" -B
              "${CMAKE_CURRENT_SOURCE_DIR}/released/beside.py"
              "${old}/leasehold" $<TARGET_FILE:leasehold> ${store})
    set_tests_properties(released.bc6e999.beside.${store} PROPERTIES
      LABELS "released;realtime" FIXTURES_REQUIRED old_program
      TIMEOUT 900 SKIP_RETURN_CODE 77)
  endforeach()
endif()
