# leasehold as its users get it: installed, as a subproject, and in packages.
find_package(Python3 REQUIRED COMPONENTS Interpreter)

function(leasehold_add_consumer name module labels)
  add_test(NAME consumer.${name}
    COMMAND Python3::Interpreter -B -m unittest -v ${module}
    WORKING_DIRECTORY "${CMAKE_CURRENT_SOURCE_DIR}")
  set_tests_properties(consumer.${name} PROPERTIES
    ENVIRONMENT "LEASEHOLD_TEST_BUILD=${PROJECT_BINARY_DIR}"
    SKIP_REGULAR_EXPRESSION "Ran 0 tests" LABELS "${labels}" COST 500
    TIMEOUT 1800)
endfunction()

leasehold_add_consumer(installed test_linking.Installed consumer)
leasehold_add_consumer(sources test_linking.Sources consumer)
leasehold_add_consumer(headers test_headers consumer)
leasehold_add_consumer(reference test_reference consumer)
leasehold_add_consumer(commit test_commit consumer)
leasehold_add_consumer(bindings test_bindings "consumer;realtime")
leasehold_add_consumer(examples test_examples "consumer;realtime")
leasehold_add_consumer(packages test_packages "consumer;realtime")

set(new_caf "${CMAKE_CURRENT_BINARY_DIR}/new_caf")
file(WRITE "${new_caf}/caf/config.hpp" "#define CAF_VERSION 10100\n")
file(WRITE "${new_caf}/caf/scheduled_actor.hpp" "")
add_test(NAME consumer.new_caf
  COMMAND "${CMAKE_COMMAND}" -S "${PROJECT_SOURCE_DIR}" -B "${new_caf}/build"
          -G "${CMAKE_GENERATOR}" -DCAF_USE_CONFIG_PACKAGE=OFF
          "-DCAF_INCLUDE_DIR=${new_caf}")
set_tests_properties(consumer.new_caf PROPERTIES
  PASS_REGULAR_EXPRESSION "development[ \n]+branch" LABELS consumer)

# Only so that clang-tidy knows their flags.
add_library(consumer_project OBJECT EXCLUDE_FROM_ALL
  project/main.cpp project/try_store.cpp)
target_link_libraries(consumer_project PRIVATE leasehold::sqlite)
