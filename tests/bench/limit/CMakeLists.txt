# Small, and part of every build of the tests, so that they stay whole; at full
# speed whatever the flags of the tests are.
set(client_of_postgres PostgreSQL::PostgreSQL)
set(client_of_mysql SOCI::mysql)
set(client_of_sqlite SOCI::sqlite3)
set(client_of_redis Hiredis::hiredis)
foreach(name postgres mysql sqlite redis)
  add_executable(limit_${name} ${name}.cpp)
  target_compile_options(limit_${name} PRIVATE -O2)
  target_compile_features(limit_${name} PRIVATE cxx_std_23)
  target_link_libraries(limit_${name} PRIVATE
    ${client_of_${name}} Threads::Threads leasehold_warnings)
endforeach()

if(TARGET leasehold)
  set(bars "${CMAKE_CURRENT_SOURCE_DIR}/../bars" "${PROJECT_BINARY_DIR}"
    --smoke)
  set(support "${PROJECT_SOURCE_DIR}/tests/support")
  leasehold_test(bench.sqlite COMMAND ${bars}
    NEEDS leasehold limit_sqlite)
  leasehold_test(bench.postgres
    COMMAND "${support}/postgres_server" run ${bars}
    NEEDS leasehold limit_postgres)
  leasehold_test(bench.mysql COMMAND "${support}/mariadb_server" run ${bars}
    NEEDS leasehold limit_mysql)
  leasehold_test(bench.redis COMMAND "${support}/redis_server" run ${bars}
    NEEDS leasehold limit_redis)
  # Each puts its store under full load, and would starve the others.
  set_tests_properties(
    bench.sqlite bench.postgres bench.mysql bench.redis PROPERTIES
    LABELS "bench;realtime" RUN_SERIAL ON TIMEOUT 600 SKIP_RETURN_CODE 77)
endif()
