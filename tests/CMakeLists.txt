separate_arguments(test_flags UNIX_COMMAND "${LEASEHOLD_TEST_FLAGS}")
add_compile_options(${test_flags})
include(../cmake/LeaseholdTest.cmake)
find_package(Python3 REQUIRED COMPONENTS Interpreter)

# Other builds only know its flags, for clang-tidy.
if(CAF_VERSION VERSION_LESS 1)
  add_library(caf_for_tsan OBJECT EXCLUDE_FROM_ALL support/caf_for_tsan.cpp)
  target_link_libraries(caf_for_tsan PUBLIC CAF::core ${CMAKE_DL_LIBS})
  target_compile_features(caf_for_tsan PRIVATE cxx_std_23)
endif()

# The commit of the last release. The fixture `released_program` builds it.
set(leasehold_last_release 546dd1e8)

# What a test needs that installs leasehold.
set(installed leasehold leasehold_c)
get_property(components GLOBAL PROPERTY leasehold_components)
list(TRANSFORM components PREPEND leasehold_)
list(TRANSFORM components APPEND _shared OUTPUT_VARIABLE shared)
foreach(target IN LISTS components shared)
  if(TARGET ${target})
    get_target_property(type ${target} TYPE)
    if(NOT type STREQUAL "INTERFACE_LIBRARY")
      list(APPEND installed ${target})
    endif()
  endif()
endforeach()

foreach(folder backends conformance actors config apps network lint simulation
  chaos model ordinary misbehaving endings fuzz)
  add_subdirectory(${folder})
endforeach()

leasehold_test(support.missing_servers
  COMMAND python3 "${CMAKE_CURRENT_SOURCE_DIR}/support/test_missing_servers.py")
leasehold_test(support.runner
  COMMAND python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/runner/test_runner.py")

add_subdirectory(bindings/python)
add_subdirectory(kubernetes)
if(CMAKE_CROSSCOMPILING_EMULATOR)
  add_subdirectory(arm64)
endif()
if(TARGET leasehold_c)
  add_subdirectory(bindings/c)
  add_subdirectory(bindings/node)
endif()

# The limits that benchmarks compare with.
add_subdirectory(bench/limit)
add_subdirectory(bench/growth)

# Only so that clang-tidy knows their flags.
if(NOT LEASEHOLD_BUILD_BENCH)
  add_library(gate_cost OBJECT EXCLUDE_FROM_ALL
    bench/callers.cpp bench/checkpoint_time.cpp bench/entity_bench.cpp
    bench/gate_cost.cpp)
  target_link_libraries(gate_cost PRIVATE leasehold::actors)
endif()

# A sanitizer would have to reach the builds of users, too.
if(TARGET leasehold AND LEASEHOLD_INSTALL AND NOT LEASEHOLD_SANITIZE)
  add_subdirectory(consumer)
  add_subdirectory(container)
  add_subdirectory(debian12)
endif()

if(TARGET leasehold AND NOT LEASEHOLD_SANITIZE)
  add_subdirectory(released)
  add_subdirectory(transfer)
  add_subdirectory(backups)
endif()
