# leasehold as its users get it: installed, as a subproject, and in packages.

# The other arguments are the targets that it needs.
function(leasehold_add_consumer name module labels)
  leasehold_test(consumer.${name}
    COMMAND Python3::Interpreter -B -m unittest -v ${module} NEEDS ${ARGN}
    WORKING_DIRECTORY "${CMAKE_CURRENT_SOURCE_DIR}")
  set_tests_properties(consumer.${name} PROPERTIES
    ENVIRONMENT "LEASEHOLD_TEST_BUILD=${PROJECT_BINARY_DIR}"
    SKIP_REGULAR_EXPRESSION "Ran 0 tests" LABELS "consumer;${labels}" COST 500
    TIMEOUT 4800)
endfunction()

leasehold_add_consumer(installed test_linking.Installed background ${installed})
leasehold_add_consumer(sources test_linking.Sources background)
leasehold_add_consumer(headers test_headers background ${installed})
leasehold_add_consumer(reference test_reference background)
leasehold_add_consumer(commit test_commit background)
leasehold_add_consumer(versions test_versions background ${installed})
leasehold_add_consumer(caches test_caches background)
leasehold_add_consumer(set_up test_set_up "")
leasehold_add_consumer(readme test_readme realtime leasehold leasehold_c)
leasehold_add_consumer(bindings test_bindings realtime ${installed})
leasehold_add_consumer(runtime test_runtime.OnThisMachine realtime ${installed})
leasehold_add_consumer(examples test_examples.Shown realtime ${installed})
leasehold_add_consumer(other_examples test_examples.Others realtime ${installed})
leasehold_add_consumer(guides test_guides realtime ${installed})
leasehold_add_consumer(packages test_packages "packages;realtime" ${installed})
set_property(TEST consumer.packages PROPERTY FIXTURES_REQUIRED released_program)
leasehold_add_consumer(tarball test_tarball "packages;realtime" ${installed})

# Only so that clang-tidy knows their flags.
add_library(consumer_project OBJECT EXCLUDE_FROM_ALL
  project/main.cpp project/try_store.cpp)
target_link_libraries(consumer_project PRIVATE leasehold::sqlite)
