if(NOT LEASEHOLD_BUILD_APPS)
  return()
endif()

add_executable(chaos_process chaos_process.cpp ../support/tcp_proxy.cpp)
target_include_directories(chaos_process PRIVATE "${PROJECT_SOURCE_DIR}/tests")
target_link_libraries(chaos_process PRIVATE
  leasehold::actors leasehold::sql Threads::Threads leasehold_warnings)

# All stores side by side.
set(support "${PROJECT_SOURCE_DIR}/tests/support")
set(run_chaos "${Python3_EXECUTABLE}" -B "${CMAKE_CURRENT_SOURCE_DIR}/run.py"
  --program $<TARGET_FILE:chaos_process>
  --check $<TARGET_FILE:leasehold-check>
  --leasehold $<TARGET_FILE:leasehold>)
set(servers "${support}/postgres_server" run "${support}/mariadb_server" run)
leasehold_test(chaos COMMAND ${servers} ${run_chaos} sqlite postgres mysql)
leasehold_test(chaos.long
  COMMAND ${servers} sh -c [["$@" --seed "${LEASEHOLD_TEST_SEED:-$$}"]] sh
          ${run_chaos} sqlite postgres mysql)
set_tests_properties(chaos chaos.long PROPERTIES
  LABELS "chaos;realtime" TIMEOUT 600 SKIP_RETURN_CODE 77 RUN_SERIAL ON)

foreach(store postgres mysql)
  string(REPLACE mysql mariadb server ${store})
  leasehold_test(chaos.soci.${server}.unlocked
    COMMAND "${support}/${server}_server" run "${support}/without_locks"
            ${run_chaos} --units 2 --processes 6 ${store})
  set_tests_properties(chaos.soci.${server}.unlocked PROPERTIES
    ENVIRONMENT LEASEHOLD_TEST_SOCI=${server}
    LABELS "chaos;realtime" TIMEOUT 600 SKIP_RETURN_CODE 77 RUN_SERIAL ON)
endforeach()

set(run_one_offs "${support}/postgres_server" run "${Python3_EXECUTABLE}" -B
  "${CMAKE_CURRENT_SOURCE_DIR}/one_offs.py" $<TARGET_FILE:leasehold>)
leasehold_test(chaos.one_offs
  COMMAND ${run_one_offs} --units 300 --kills 6 --retired 3000)
leasehold_test(chaos.one_offs.long COMMAND ${run_one_offs})
set_tests_properties(chaos.one_offs chaos.one_offs.long PROPERTIES
  LABELS "chaos;realtime" TIMEOUT 1800 SKIP_RETURN_CODE 77)

# run.py on a replicated store. Further arguments start it; see group.py.
function(add_group_chaos name)
  leasehold_test(chaos.group.${name}
    COMMAND ${ARGN} ${run_chaos} --seconds 10 --units 3 group)
  set_tests_properties(chaos.group.${name} PROPERTIES
    LABELS "chaos;realtime" TIMEOUT 600 SKIP_RETURN_CODE 77)
endfunction()

add_executable(failover_process failover_process.cpp)
target_link_libraries(failover_process PRIVATE
  leasehold::actors leasehold::sql leasehold_warnings)

# A short run of failover.py: add_failover(NAME WRAPPER... [OPTIONS OPTION...])
function(add_failover name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" OPTIONS)
  leasehold_test(chaos.failover.${name}
    COMMAND ${arg_UNPARSED_ARGUMENTS} "${Python3_EXECUTABLE}" -B
            "${CMAKE_CURRENT_SOURCE_DIR}/failover.py"
            --program $<TARGET_FILE:failover_process> --leases 40 --ttl 3
            --count 2 --every 2 --may-lose-leases ${arg_OPTIONS})
  set_tests_properties(chaos.failover.${name} PROPERTIES
    LABELS "chaos;realtime" TIMEOUT 600 SKIP_RETURN_CODE 77)
endfunction()

add_failover(sentinel "${support}/redis_group" run sentinel)
add_failover(cluster "${support}/redis_group" run --tls cluster)

add_group_chaos(postgres "${support}/postgres_group" run)
add_failover(postgres "${support}/postgres_group" run OPTIONS --skew)
add_failover(postgres_lagging "${support}/postgres_group" run
  OPTIONS --faults lag --count 1 --must-lose-checkpoints)
add_group_chaos(etcd "${support}/etcd_server" run --three --cuts)
add_group_chaos(kubernetes "${support}/kubernetes_server" run)
add_failover(kubernetes "${support}/kubernetes_server" run)
add_failover(etcd "${support}/etcd_server" run --three --cuts
  OPTIONS --skew --count 3)

add_executable(entity_process entity_process.cpp)
target_link_libraries(entity_process PRIVATE
  leasehold::network proof_checker leasehold_warnings)

foreach(target chaos_process entity_process failover_process)
  leasehold_use_precompiled(${target})
endforeach()

# Further arguments start a server.
function(add_entity_chaos scene store)
  leasehold_test(chaos.entities.${scene}.${store}
    COMMAND ${ARGN} "${Python3_EXECUTABLE}"
            "${CMAKE_CURRENT_SOURCE_DIR}/entities.py" "${PROJECT_BINARY_DIR}"
            ${scene} ${store}
    NEEDS entity_process leasehold)
  set_tests_properties(chaos.entities.${scene}.${store} PROPERTIES
    LABELS "chaos;realtime" TIMEOUT 900 SKIP_RETURN_CODE 77)
endfunction()
add_entity_chaos(faults postgres)
add_entity_chaos(moves postgres "${support}/postgres_server" run)
add_entity_chaos(moves mysql "${support}/mariadb_server" run)
add_entity_chaos(moves redis "${support}/redis_server" run)
add_entity_chaos(moves etcd "${support}/etcd_server" run)
add_entity_chaos(moves node)

# shares.py beside the program of the last release:
# add_shares(TEST WRAPPER... WITH ARGUMENT...)
function(add_shares name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" WITH)
  set(released "${PROJECT_BINARY_DIR}/tests/released/${leasehold_last_release}")
  leasehold_test(${name}
    COMMAND ${arg_UNPARSED_ARGUMENTS} "${Python3_EXECUTABLE}" -B
            "${CMAKE_CURRENT_SOURCE_DIR}/shares.py" $<TARGET_FILE:leasehold>
            ${arg_WITH}
            --old "${released}/bin/leasehold")
  set_tests_properties(${name} PROPERTIES
    LABELS "chaos;consumer;realtime" FIXTURES_REQUIRED released_program
    TIMEOUT 1200 SKIP_RETURN_CODE 77)
endfunction()

add_shares(chaos.shares "${support}/postgres_server" run
  WITH postgres faults storm --faults 6)
add_shares(shares.sqlite WITH sqlite faults writer storm)
add_shares(shares.node WITH node faults writer storm)
add_shares(shares.postgres "${support}/postgres_server" run
  WITH postgres faults writer storm hundred)
set_property(TEST shares.postgres APPEND PROPERTY
  ENVIRONMENT LEASEHOLD_TEST_POSTGRES_CONNECTIONS=400)
add_shares(shares.mariadb "${support}/mariadb_server" run
  WITH mysql faults writer storm)
add_shares(shares.redis "${support}/redis_server" run WITH redis faults writer storm)
add_shares(shares.etcd "${support}/etcd_server" run
  WITH etcd faults writer storm hundred)
add_shares(shares.kubernetes "${support}/kubernetes_server" run
  WITH kubernetes faults writer storm)
add_shares(shares.switch.postgres "${support}/postgres_group" run
  WITH group faults)
add_shares(shares.switch.sentinel "${support}/redis_group" run --steady sentinel
  WITH group faults)
set_tests_properties(shares.sqlite shares.node shares.postgres shares.mariadb
  shares.redis shares.etcd shares.kubernetes PROPERTIES RUN_SERIAL ON)
