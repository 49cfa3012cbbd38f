# Node cannot load a library that needs a sanitizer's runtime.
if(LEASEHOLD_SANITIZE)
  return()
endif()

# Adds a test that runs `file` with Node. Any arguments after `file` are a
# command that starts a server for the test.
function(add_nodejs_test name file)
  leasehold_test(nodejs.${name}
    COMMAND ${ARGN} "${CMAKE_CURRENT_SOURCE_DIR}/in_example"
            $<TARGET_FILE_DIR:leasehold_c> $<TARGET_FILE_DIR:leasehold> ${file}
    NEEDS leasehold leasehold_c)
  set_tests_properties(nodejs.${name} PROPERTIES
    LABELS realtime TIMEOUT 300 SKIP_RETURN_CODE 77)
endfunction()

set(support "${PROJECT_SOURCE_DIR}/tests/support")
add_nodejs_test(hold hold.test.mjs)
add_nodejs_test(programs programs.test.mjs)
add_nodejs_test(etcd etcd.test.mjs "${support}/etcd_server" run --tls)
