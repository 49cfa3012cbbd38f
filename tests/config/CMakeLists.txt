leasehold_add_test(config
  SOURCES
    as_written_test.cpp
    load_test.cpp
    options_test.cpp
  LINK leasehold_config
  LABELS unit
  ENVIRONMENT "LEASEHOLD_TEST_FILES=${CMAKE_CURRENT_SOURCE_DIR}")
