separate_arguments(test_flags UNIX_COMMAND "${LEASEHOLD_TEST_FLAGS}")
add_compile_options(${test_flags})
find_package(Boost 1.74 REQUIRED COMPONENTS unit_test_framework)

foreach(folder backends conformance actors config apps network lint simulation
  chaos fuzz)
  add_subdirectory(${folder})
endforeach()

# The limits that benchmarks compare with.
add_subdirectory(bench/limit)

# The examples of the guides, each on a store of its own.
foreach(name blocking lock quickstart worker)
  if(TARGET ${name})
    add_test(NAME examples.${name} COMMAND ${name} memory:)
    set_tests_properties(examples.${name} PROPERTIES
      LABELS examples TIMEOUT 60)
  endif()
endforeach()

# An installed leasehold, as its users see it. A sanitizer would have to reach
# their builds, too.
if(TARGET leasehold AND NOT LEASEHOLD_SANITIZE)
  add_test(NAME consumer.find_package
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/consumer/run" "${PROJECT_BINARY_DIR}")
  set_tests_properties(consumer.find_package PROPERTIES
    LABELS consumer TIMEOUT 900)
endif()

# What earlier versions stored, and programs that were written against them.
if(TARGET leasehold AND NOT LEASEHOLD_SANITIZE)
  foreach(commit c1ef09b 5a1b991)
    foreach(store sqlite postgres mysql redis)
      add_test(NAME released.${commit}.${store}
        COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/released/check_data"
                ${commit} ${store} $<TARGET_FILE:leasehold>)
      set_tests_properties(released.${commit}.${store} PROPERTIES
        LABELS released TIMEOUT 600 SKIP_RETURN_CODE 77)
    endforeach()
  endforeach()
  foreach(commit c1ef09b)
    add_test(NAME released.${commit}.programs
      COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/released/check_programs"
              ${commit} "${PROJECT_BINARY_DIR}")
    set_tests_properties(released.${commit}.programs PROPERTIES
      LABELS "released;realtime" TIMEOUT 1800)
  endforeach()
endif()

# What the label `unit` runs: no network, no processes, no real time.
add_custom_target(unit-tests DEPENDS actors_test backends_test checker_test
  config_test fleet_test)
