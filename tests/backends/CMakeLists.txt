leasehold_add_test(backends
  SOURCES
    clock_test.cpp
    codec_test.cpp
    duration_test.cpp
    error_test.cpp
    fleet_mirror_test.cpp
    identifier_test.cpp
    lease_window_test.cpp
    nearest_test.cpp
    rules_test.cpp
    run_note_test.cpp
    text_file_test.cpp
    text_test.cpp
    token_test.cpp
  LINK leasehold::backends leasehold::json
  LABELS unit)
leasehold_unity(backends_test)

leasehold_add_test(sql
  SOURCES
    allocation_test.cpp
    login_test.cpp
    open_test.cpp
    server_clock_test.cpp
    shared_sessions_test.cpp
    sqlite_test.cpp
    threads_test.cpp
  LINK leasehold::sql SOCI::sqlite3
  LABELS sql realtime)
if(LEASEHOLD_SANITIZE MATCHES thread)
  # The sanitizer has an operator new of its own.
  set_source_files_properties(allocation_test.cpp PROPERTIES HEADER_FILE_ONLY ON)
endif()

leasehold_add_test(sql_files
  SOURCES sql_files_test.cpp
  LINK leasehold::sql SOCI::postgresql
  LABELS sql unit)

set(paste "${CMAKE_CURRENT_SOURCE_DIR}/paste_sql")
leasehold_test(sql_files.paste.sqlite COMMAND "${paste}" sqlite)
leasehold_test(sql_files.paste.postgres
  COMMAND "${PROJECT_SOURCE_DIR}/tests/support/postgres_server" run
          "${paste}" postgres)
foreach(server mariadb mysql)
  leasehold_test(sql_files.paste.${server}
    COMMAND "${PROJECT_SOURCE_DIR}/tests/support/${server}_server" run
            "${paste}" mysql)
endforeach()
set_tests_properties(sql_files.paste.sqlite sql_files.paste.postgres
  sql_files.paste.mariadb sql_files.paste.mysql
  PROPERTIES LABELS sql TIMEOUT 600 SKIP_RETURN_CODE 77)

leasehold_add_test(sql_postgres
  SOURCES postgres_claims_test.cpp postgres_test.cpp
  LINK leasehold::sql SOCI::postgresql
  LABELS sql realtime
  WRAPPER "${PROJECT_SOURCE_DIR}/tests/support/postgres_server" run)

# Again, through a pooler that shares sessions between transactions.
set(suite postgres_fault_suite)
leasehold_test(sql_postgres.${suite}.pooled
  COMMAND "${PROJECT_SOURCE_DIR}/tests/support/postgres_server" run
          "${PROJECT_SOURCE_DIR}/tests/support/transaction_pooler"
          $<TARGET_FILE:sql_postgres_test> --report_level=short
          --run_test=${suite}/a_lock_that_stays_*,batches_*,many_may_*,one_bad_row_*)
set_tests_properties(sql_postgres.${suite}.pooled PROPERTIES
  LABELS "sql;realtime" TIMEOUT 600 SKIP_RETURN_CODE 77)

leasehold_add_test(tcp_proxy
  SOURCES tcp_proxy_test.cpp ../support/tcp_proxy.cpp
  LINK Threads::Threads
  LABELS sql realtime)

leasehold_add_test(faults
  SOURCES faults_test.cpp ../support/tcp_proxy.cpp
  LINK leasehold::sql SOCI::postgresql Threads::Threads
  LABELS sql realtime
  WRAPPER "${PROJECT_SOURCE_DIR}/tests/support/postgres_server" run)

leasehold_add_test(outage
  SOURCES outage_test.cpp ../support/tcp_proxy.cpp
  LINK leasehold::sql SOCI::core Threads::Threads
  LABELS sql realtime
  WRAPPER "${PROJECT_SOURCE_DIR}/tests/support/postgres_server" run)

leasehold_add_test(full_disk
  SOURCES full_disk_test.cpp
  LINK leasehold::sql
  LABELS sql realtime
  WRAPPER "${PROJECT_SOURCE_DIR}/tests/support/small_disk" 100m
          "${PROJECT_SOURCE_DIR}/tests/support/postgres_server" run)

leasehold_add_test(order
  SOURCES order_test.cpp
  LINK leasehold::sql SOCI::mysql SOCI::postgresql SOCI::sqlite3
  LABELS sql realtime
  WRAPPER "${PROJECT_SOURCE_DIR}/tests/support/postgres_server" run)

# Again, on other databases.
set(mariadb "${PROJECT_SOURCE_DIR}/tests/support/mariadb_server" run)
leasehold_test(outage.outage_suite.mysql
  COMMAND "${PROJECT_SOURCE_DIR}/tests/support/mysql_tls" IP:127.0.0.1
          ${mariadb} $<TARGET_FILE:outage_test>)
leasehold_test(full_disk.full_disk_suite.mysql
  COMMAND "${PROJECT_SOURCE_DIR}/tests/support/small_disk" 180m
          ${mariadb} $<TARGET_FILE:full_disk_test>)
leasehold_test(order.order_suite.mysql
  COMMAND ${mariadb} $<TARGET_FILE:order_test> --run_test=order_suite)
leasehold_test(order.order_suite.sqlite
  COMMAND order_test --run_test=order_suite/any*,sessions*,numbers*)
set(mysql "${PROJECT_SOURCE_DIR}/tests/support/mysql_server" run)
leasehold_test(outage.outage_suite.mysql84
  COMMAND ${mysql} $<TARGET_FILE:outage_test>)
leasehold_test(order.order_suite.mysql84
  COMMAND ${mysql} $<TARGET_FILE:order_test> --run_test=order_suite)
set(etcd "${PROJECT_SOURCE_DIR}/tests/support/etcd_server" run)
leasehold_test(outage.outage_suite.etcd
  COMMAND ${etcd} $<TARGET_FILE:outage_test>)
leasehold_test(order.order_suite.etcd
  COMMAND ${etcd} $<TARGET_FILE:order_test> --run_test=order_suite/any*,sessions*)
leasehold_test(order.long
  COMMAND env LEASEHOLD_TEST_ALL=1
          "${PROJECT_SOURCE_DIR}/tests/support/postgres_server" run
          $<TARGET_FILE:order_test> --run_test=order_suite)
set_tests_properties(order.long
  outage.outage_suite.etcd order.order_suite.etcd
  outage.outage_suite.mysql full_disk.full_disk_suite.mysql
  order.order_suite.mysql order.order_suite.sqlite
  outage.outage_suite.mysql84 order.order_suite.mysql84
  PROPERTIES LABELS "sql;realtime" TIMEOUT 600 SKIP_RETURN_CODE 77)

leasehold_add_test(sql_faults
  SOURCES sql_faults_test.cpp
  LINK leasehold::sql SOCI::mysql SOCI::postgresql SOCI::sqlite3 Threads::Threads
  LABELS sql realtime
  WRAPPER "${PROJECT_SOURCE_DIR}/tests/support/postgres_server" run)
leasehold_test_through_soci(sql_faults * postgres mariadb odbc)
leasehold_test_through_soci(sql_faults sql_fault_suite firebird)
set(postgres "${PROJECT_SOURCE_DIR}/tests/support/postgres_server" run)
set(soci "${CMAKE_COMMAND}" -E env LEASEHOLD_TEST_SOCI=1)
leasehold_test(sql_faults.mariadb COMMAND ${mariadb} $<TARGET_FILE:sql_faults_test>)
leasehold_test(sql_faults.soci.pooled
  COMMAND ${soci} ${postgres} "${PROJECT_SOURCE_DIR}/tests/support/transaction_pooler"
          $<TARGET_FILE:sql_faults_test> --run_test=*/no_setting_*,batches_*,a_counter_*)
leasehold_test(full_disk.soci.postgres
  COMMAND ${soci} "${PROJECT_SOURCE_DIR}/tests/support/small_disk" 100m
          ${postgres} $<TARGET_FILE:full_disk_test>)
set_tests_properties(sql_faults.mariadb sql_faults.soci.pooled
  full_disk.soci.postgres
  PROPERTIES LABELS "sql;realtime" TIMEOUT 600 SKIP_RETURN_CODE 77)

leasehold_test_through_soci(outage * postgres mariadb firebird odbc)
leasehold_test_through_soci(order order_suite/any*,sessions*,numbers* sqlite)
# On a server, any* takes minutes. To run it:
#   LEASEHOLD_TEST_SOCI=firebird firebird_server run order_test -t '*/any*'
leasehold_test_through_soci(order order_suite/sessions*,numbers*
  postgres mariadb firebird)

leasehold_add_test(etcd
  SOURCES etcd_test.cpp ../support/tcp_proxy.cpp
  LINK leasehold::etcd Threads::Threads
  LABELS sql realtime
  WRAPPER ${etcd} --quota-backend-bytes=30000000)

leasehold_add_test(sql_mysql
  SOURCES mysql_test.cpp ../support/tcp_proxy.cpp
  LINK leasehold::sql SOCI::mysql Threads::Threads
  LABELS sql realtime
  WRAPPER "${PROJECT_SOURCE_DIR}/tests/support/mariadb_server" run)
leasehold_test(sql_mysql.mysql_fault_suite.mysql84
  COMMAND ${mysql} $<TARGET_FILE:sql_mysql_test> --report_level=short
          --run_test=!mysql_fault_suite/a_lock_that_goes_*
          --run_test=!mysql_fault_suite/a_bad_record_*)
set_tests_properties(sql_mysql.mysql_fault_suite.mysql84 PROPERTIES
  LABELS "sql;realtime" TIMEOUT 600 SKIP_RETURN_CODE 77)

leasehold_add_test(redis
  SOURCES redis_test.cpp ../support/tcp_proxy.cpp
  LINK leasehold::sql Hiredis::hiredis Threads::Threads
  LABELS sql realtime
  WRAPPER "${PROJECT_SOURCE_DIR}/tests/support/redis_server" run)

leasehold_add_test(redis_group
  SOURCES redis_group_test.cpp
  LINK leasehold::sql Hiredis::hiredis Threads::Threads
  LABELS sql realtime
  WRAPPER "${PROJECT_SOURCE_DIR}/tests/support/redis_group" run --steady sentinel)
leasehold_test_on_group(redis_group redis --tls cluster)
leasehold_test_on_group(redis_group valkey cluster)

leasehold_add_test(restore
  SOURCES restore_test.cpp
  LINK leasehold::sql Threads::Threads
  LABELS sql realtime)
foreach(server postgres mariadb mysql redis)
  leasehold_test(restore.restore_suite.${server}
    COMMAND "${PROJECT_SOURCE_DIR}/tests/support/${server}_server" run
            $<TARGET_FILE:restore_test> --report_level=short)
  set_tests_properties(restore.restore_suite.${server} PROPERTIES
    LABELS "sql;realtime" TIMEOUT 600 SKIP_RETURN_CODE 77)
endforeach()

leasehold_add_test(replication
  SOURCES replication_test.cpp
  LINK leasehold::sql SOCI::mysql SOCI::postgresql SOCI::sqlite3
       Threads::Threads
  LABELS sql
  WRAPPER "${PROJECT_SOURCE_DIR}/tests/support/postgres_server" run)
foreach(server mariadb mysql)
  leasehold_test(replication.replication_suite.${server}
    COMMAND "${PROJECT_SOURCE_DIR}/tests/support/${server}_server" run
            $<TARGET_FILE:replication_test> --report_level=short)
  set_tests_properties(replication.replication_suite.${server} PROPERTIES
    ENVIRONMENT "LEASEHOLD_TEST_MYSQL_OPTIONS=--log-bin=log --binlog-format=row"
    LABELS sql TIMEOUT 600 SKIP_RETURN_CODE 77)
endforeach()

leasehold_test_through_soci(replication * mariadb)
set_property(TEST replication.soci.mariadb APPEND PROPERTY
  ENVIRONMENT "LEASEHOLD_TEST_MYSQL_OPTIONS=--log-bin=log --binlog-format=row")

# Runs a class of busy.py. The other arguments are its wrapper.
function(leasehold_test_busy name class)
  leasehold_test(busy.${name}
    COMMAND ${ARGN} "${Python3_EXECUTABLE}" -B
            "${CMAKE_CURRENT_SOURCE_DIR}/busy.py" $<TARGET_FILE:leasehold> ${class})
  set_tests_properties(busy.${name} PROPERTIES
    LABELS "program;realtime" TIMEOUT 600 SKIP_RETURN_CODE 77)
endfunction()

if(TARGET leasehold)
  set(support "${PROJECT_SOURCE_DIR}/tests/support")
  set(group "${support}/redis_group" run --steady)
  leasehold_test_busy(sqlite Sqlite)
  leasehold_test_busy(postgres Postgres "${support}/postgres_server" run)
  leasehold_test_busy(pooler Pooler "${support}/postgres_server" run
    "${support}/transaction_pooler")
  leasehold_test_busy(mariadb Mysql ${mariadb})
  leasehold_test_busy(soci.postgres SociPostgres "${support}/postgres_server" run)
  leasehold_test_busy(soci.mariadb SociMysql ${mariadb})
  leasehold_test_busy(mysql84 Mysql ${mysql})
  leasehold_test_busy(etcd Etcd ${etcd})
  leasehold_test_busy(redis Redis "${support}/redis_server" run)
  leasehold_test_busy(redis_cluster AnyRedis ${group} cluster)
  leasehold_test_busy(redis_tls_sentinel AnyRedis ${group} --tls sentinel)

  # The list `classes` names classes of logins.py. The rest is its wrapper.
  function(leasehold_test_logins name classes)
    leasehold_test(logins.${name}
      COMMAND ${ARGN} "${Python3_EXECUTABLE}" -B
              "${CMAKE_CURRENT_SOURCE_DIR}/logins.py" $<TARGET_FILE:leasehold> ${classes}
      NEEDS leasehold_c)
    set_tests_properties(logins.${name} PROPERTIES
      LABELS "program;realtime" TIMEOUT 600 SKIP_RETURN_CODE 77)
  endfunction()
  leasehold_test_logins(postgres "Native;SociPostgres" ${postgres})
  leasehold_test_logins(pooler Pooler ${postgres} "${support}/transaction_pooler")
  leasehold_test_logins(mariadb "Mysql;SociMysql" ${mariadb})
  leasehold_test_logins(mysql84 "Mysql;SociMysql" ${mysql})
  leasehold_test_logins(redis Redis "${support}/redis_server" run)

  # The limits are the defaults of MySQL 8.
  set(mysql84 ${mysql})
  foreach(server mariadb mysql84)
    foreach(class Native Soci)
      string(TOLOWER stalls.${class}.${server} name)
      leasehold_test(${name}
        COMMAND "${support}/private_network" ${${server}} "${Python3_EXECUTABLE}" -B
                "${CMAKE_CURRENT_SOURCE_DIR}/stalls.py" $<TARGET_FILE:leasehold> ${class})
      set_tests_properties(${name} PROPERTIES
        ENVIRONMENT "LEASEHOLD_TEST_MYSQL_OPTIONS=--bind-address=0.0.0.0 --max-connections=151 --back-log=151"
        RESOURCE_LOCK stalls_${server}
        LABELS "program;realtime" TIMEOUT 900 SKIP_RETURN_CODE 77)
    endforeach()
  endforeach()

  set(strangers "${Python3_EXECUTABLE}" -B
    "${CMAKE_CURRENT_SOURCE_DIR}/strangers.py" $<TARGET_FILE:leasehold>)
  leasehold_test(strangers.redis
    COMMAND ${group} sentinel ${strangers} Sentinel Cluster)
  leasehold_test(strangers.etcd COMMAND ${etcd} --three --open ${strangers} Etcd)
  set_tests_properties(strangers.redis strangers.etcd PROPERTIES
    LABELS "program;realtime" TIMEOUT 600 SKIP_RETURN_CODE 77)
endif()

add_subdirectory(../transactions transactions)
