# The tests in this folder use SQLite unless they run with a database server.
set(clients leasehold::sql SOCI::mysql SOCI::postgresql SOCI::sqlite3)
leasehold_add_test(transaction
  SOURCES transaction_test.cpp
  LINK ${clients}
  LABELS sql realtime)

add_executable(import_worker import_worker.cpp)
target_link_libraries(import_worker PRIVATE ${clients} leasehold_warnings)

if(NOT TARGET leasehold)
  return()
endif()
set(run "${CMAKE_CURRENT_SOURCE_DIR}/run.py" "${PROJECT_BINARY_DIR}"
  NEEDS import_worker leasehold leasehold_c)
leasehold_test(transactions.sqlite COMMAND ${run})
# SQLite 3.34 cannot drop columns, which the cases for an old table need.
leasehold_test(transactions.sqlite334
  COMMAND "${PROJECT_SOURCE_DIR}/tests/support/old_sqlite"
          $<TARGET_FILE:transaction_test> --run_test=!*/an_old_table_*)
foreach(server postgres mariadb mysql)
  # transaction_test and run.py run one after the other on the same server.
  leasehold_test(transactions.${server}
    COMMAND "${PROJECT_SOURCE_DIR}/tests/support/mysql_tls" DNS:db.test
            "${PROJECT_SOURCE_DIR}/tests/support/${server}_server" run
            sh -c [["$0" && "$@"]] $<TARGET_FILE:transaction_test> ${run})
endforeach()
set_tests_properties(transactions.sqlite transactions.sqlite334
  transactions.postgres transactions.mariadb transactions.mysql PROPERTIES
  LABELS "sql;realtime" TIMEOUT 600 SKIP_RETURN_CODE 77)

set(support "${PROJECT_SOURCE_DIR}/tests/support")
set(wrapper_sqlite "")
foreach(server postgres mariadb mysql)
  set(wrapper_${server} "${support}/${server}_server" run)
endforeach()
foreach(store sqlite postgres mariadb mysql)
  leasehold_test(transactions.deletes.${store}
    COMMAND ${wrapper_${store}} "${CMAKE_CURRENT_SOURCE_DIR}/guarded_deletes.py"
            "${PROJECT_BINARY_DIR}"
    NEEDS leasehold)
  set_tests_properties(transactions.deletes.${store} PROPERTIES
    LABELS sql TIMEOUT 600 SKIP_RETURN_CODE 77)
endforeach()
leasehold_test(transactions.deletes.no_performance_schema.mysql
  COMMAND env LEASEHOLD_TEST_MYSQL_OPTIONS=--performance-schema=OFF
          ${wrapper_mysql} "${CMAKE_CURRENT_SOURCE_DIR}/guarded_deletes.py"
          "${PROJECT_BINARY_DIR}" -k performance_schema
  NEEDS leasehold)
set_tests_properties(transactions.deletes.no_performance_schema.mysql PROPERTIES
  LABELS sql TIMEOUT 600 SKIP_RETURN_CODE 77)
