# The tests that depend on the system's libraries, once more in a bare Debian 12.
# A developer's machine may have newer libraries, which hide what users meet.
# Nothing is compiled for that system: it runs the programs of this build.
set(enter "${CMAKE_CURRENT_SOURCE_DIR}/enter")

leasehold_test(debian12.packages
  COMMAND "${enter}" "${PROJECT_SOURCE_DIR}/packaging/install-packages" build bare)
set_tests_properties(debian12.packages PROPERTIES FIXTURES_SETUP debian12)

leasehold_test(debian12.runtime
  COMMAND Python3::Interpreter -B -m unittest -v test_runtime.InBareDebian
  NEEDS ${installed} WORKING_DIRECTORY "${PROJECT_SOURCE_DIR}/tests/consumer")
set_tests_properties(debian12.runtime PROPERTIES
  ENVIRONMENT "LEASEHOLD_TEST_BUILD=${PROJECT_BINARY_DIR}"
  SKIP_REGULAR_EXPRESSION "Ran 0 tests" FIXTURES_REQUIRED debian12)

foreach(original
    fleet.periods_suite # TZ in the C library and in cctz
    logins.mariadb logins.pooler logins.postgres # the texts of refusals
    program.tls.mariadb program.tls.postgres # libpq 15, and its authorities
    sql.sqlite_fault_suite) # SQLite's URIs, also through SOCI
  get_property(command GLOBAL PROPERTY leasehold_command_${original})
  get_property(folder GLOBAL PROPERTY leasehold_folder_${original})
  foreach(property ENVIRONMENT REQUIRED_FILES)
    get_property(${property} TEST ${original} DIRECTORY "${folder}" PROPERTY ${property})
  endforeach()
  string(REPLACE "${Python3_EXECUTABLE}" /usr/bin/python3 command "${command}")
  # With its dots, the name would also match other parts of tests/runner/suites.py.
  string(REPLACE . _ name ${original})
  leasehold_test(debian12.${name} COMMAND "${enter}" env ${ENVIRONMENT} ${command})
  set_tests_properties(debian12.${name} PROPERTIES
    REQUIRED_FILES "${REQUIRED_FILES}" FIXTURES_REQUIRED debian12)
endforeach()

# One command at a time can use the system.
get_property(tests DIRECTORY PROPERTY TESTS)
set_tests_properties(${tests} PROPERTIES
  LABELS "debian12;realtime" RESOURCE_LOCK debian12 TIMEOUT 1800 SKIP_RETURN_CODE 77)
