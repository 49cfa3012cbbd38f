# These stores must also have what is optional for a store of a user.
add_compile_definitions(LEASEHOLD_BUILT_IN_STORES)

leasehold_add_test(conformance
  SOURCES memory_test.cpp sqlite_test.cpp
  LINK leasehold::actors leasehold::sql SOCI::sqlite3
  LABELS conformance sql realtime)

leasehold_add_test(conformance_postgres
  SOURCES postgres_test.cpp
  LINK leasehold::actors leasehold::sql SOCI::postgresql
  LABELS conformance sql realtime
  WRAPPER "${PROJECT_SOURCE_DIR}/tests/support/postgres_server" run)

# Again, through a pooler that shares sessions between transactions, and on the
# table of another program, which lacks the columns that make these repeatable.
set(suite postgres_conformance_suite)
leasehold_test(conformance_postgres.${suite}.shared
  COMMAND "${PROJECT_SOURCE_DIR}/tests/support/postgres_server" run
          "${PROJECT_SOURCE_DIR}/tests/support/transaction_pooler"
          $<TARGET_FILE:conformance_postgres_test> --report_level=short
          --run_test=!${suite}/version_2
          --run_test=!${suite}/version_3
          --run_test=!${suite}/version_4
          --run_test=!${suite}/a_repeated_acquire_*
          --run_test=!${suite}/a_delayed_checkpoint_*
          --run_test=!${suite}/a_large_checkpoint_*
          --run_test=!${suite}/among_many_held_*)
set_tests_properties(conformance_postgres.${suite}.shared PROPERTIES
  ENVIRONMENT LEASEHOLD_TEST_TABLE=worklease_leases
  LABELS "conformance;sql;realtime" TIMEOUT 600 SKIP_RETURN_CODE 77)

# With room for the largest checkpoint.
leasehold_add_test(conformance_etcd
  SOURCES etcd_test.cpp
  LINK leasehold::etcd
  LABELS conformance sql realtime
  WRAPPER "${PROJECT_SOURCE_DIR}/tests/support/etcd_server" run --three --tls
          --max-request-bytes=17000000 --election-timeout=3000)

leasehold_add_test(conformance_kubernetes
  SOURCES kubernetes_test.cpp
  LINK leasehold::kubernetes
  LABELS conformance sql realtime
  WRAPPER "${PROJECT_SOURCE_DIR}/tests/support/kubernetes_server" run)

leasehold_add_test(conformance_mysql
  SOURCES mysql_test.cpp
  LINK leasehold::actors leasehold::sql SOCI::mysql
  LABELS conformance sql realtime
  WRAPPER "${PROJECT_SOURCE_DIR}/tests/support/mariadb_server" run)

leasehold_add_test(conformance_redis
  SOURCES redis_test.cpp
  LINK leasehold::actors leasehold::sql Hiredis::hiredis
  LABELS conformance sql realtime
  WRAPPER "${PROJECT_SOURCE_DIR}/tests/support/redis_server" run)

leasehold_add_test(conformance_soci
  SOURCES soci_test.cpp
  LINK leasehold::sql SOCI::core
  LABELS conformance sql realtime)
leasehold_test_through_soci(conformance_soci * postgres mariadb firebird odbc
  postgres.unlocked mariadb.unlocked)

# Again, on the newer servers that tests/support/fetch_servers brings.
set(servers "${PROJECT_SOURCE_DIR}/build/servers")
leasehold_test(conformance_mysql.mysql84
  COMMAND "${PROJECT_SOURCE_DIR}/tests/support/mysql_server" run
          $<TARGET_FILE:conformance_mysql_test> --report_level=short)
leasehold_test(conformance_postgres.postgres18
  COMMAND "${PROJECT_SOURCE_DIR}/tests/support/postgres_server" run
          $<TARGET_FILE:conformance_postgres_test> --report_level=short)
leasehold_test(conformance_redis.valkey9
  COMMAND "${PROJECT_SOURCE_DIR}/tests/support/redis_server" run
          $<TARGET_FILE:conformance_redis_test> --report_level=short)
set_tests_properties(conformance_postgres.postgres18 PROPERTIES
  ENVIRONMENT "LEASEHOLD_TEST_POSTGRES_BIN=${servers}/postgresql/bin")
set_tests_properties(conformance_redis.valkey9 PROPERTIES
  ENVIRONMENT "LEASEHOLD_TEST_REDIS_PROGRAM=${servers}/valkey/bin/valkey-server")
set_tests_properties(conformance_mysql.mysql84 conformance_postgres.postgres18
  conformance_redis.valkey9 PROPERTIES
  LABELS "conformance;sql;realtime" TIMEOUT 600 SKIP_RETURN_CODE 77)

# The tarball uses the system's SQLite, and RHEL 9 has 3.34.
set(old_sqlite "${PROJECT_SOURCE_DIR}/tests/support/old_sqlite")
leasehold_test(conformance.sqlite334
  COMMAND "${old_sqlite}" $<TARGET_FILE:conformance_test> --run_test=*sqlite*
          --report_level=short)
set_tests_properties(conformance.sqlite334 PROPERTIES
  LABELS "conformance;sql;realtime" TIMEOUT 600 SKIP_RETURN_CODE 77)

leasehold_test_on_group(conformance_redis redis cluster)
leasehold_test_on_group(conformance_redis valkey --tls sentinel)
