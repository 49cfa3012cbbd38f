function(leasehold_add_lint name)
  leasehold_test(lint.${name}
    COMMAND Python3::Interpreter -B "${CMAKE_CURRENT_SOURCE_DIR}/${name}.py"
            "${PROJECT_SOURCE_DIR}" ${ARGN})
  set_tests_properties(lint.${name} PROPERTIES
    LABELS lint TIMEOUT 1800 SKIP_RETURN_CODE 77)
endfunction()

foreach(name architecture commits contract debian_packages error_codes layering
    links log_events manual public_names readme_code rooms)
  leasehold_add_lint(${name})
endforeach()

# A plugin needs the headers of the very clang-tidy that loads it.
find_program(tidy clang-tidy-22 NO_CACHE)
if(tidy)
  file(REAL_PATH "${tidy}" tidy)
endif()
cmake_path(SET llvm NORMALIZE "${tidy}/../../include")
if(EXISTS "${llvm}/clang-tidy" AND EXISTS "${llvm}/llvm" AND NOT LEASEHOLD_SANITIZE)
  set(plugins skip_libraries skip_library_bodies)
  foreach(plugin IN LISTS plugins)
    add_library(${plugin} MODULE ${plugin}.cpp)
    target_include_directories(${plugin} SYSTEM PRIVATE "${llvm}")
    target_compile_features(${plugin} PRIVATE cxx_std_23)
  endforeach()
endif()
leasehold_add_lint(new_files "${PROJECT_BINARY_DIR}" NEEDS ${plugins})
leasehold_test(lint.all_files
  COMMAND Python3::Interpreter -B "${CMAKE_CURRENT_SOURCE_DIR}/new_files.py"
          "${PROJECT_SOURCE_DIR}" "${PROJECT_BINARY_DIR}" --all
  NEEDS ${plugins})
# They take the processor time that tests in real time leave.
set_tests_properties(lint.new_files lint.all_files PROPERTIES
  LABELS "lint;background" COST 1000 TIMEOUT 4800 SKIP_RETURN_CODE 77)
leasehold_add_lint(test_choice)
