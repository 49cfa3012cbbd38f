find_package(Python3 REQUIRED COMPONENTS Interpreter)

function(leasehold_add_lint name)
  add_test(NAME lint.${name}
    COMMAND Python3::Interpreter -B "${CMAKE_CURRENT_SOURCE_DIR}/${name}.py"
            "${PROJECT_SOURCE_DIR}" ${ARGN})
  set_tests_properties(lint.${name} PROPERTIES
    LABELS lint TIMEOUT 1800 SKIP_RETURN_CODE 77)
endfunction()

foreach(name architecture contract layering links log_events readme_code rooms)
  leasehold_add_lint(${name})
endforeach()
leasehold_add_lint(new_files "${PROJECT_BINARY_DIR}")
# It takes the processor time that tests in real time leave.
set_tests_properties(lint.new_files PROPERTIES
  LABELS "lint;background" COST 1000 TIMEOUT 3600)
