# Compiles the commit into the program, for `leasehold version`.
#
# Each build runs this file as a script. The script rewrites a one-line source
# file only if the commit has changed, so nothing else is compiled again.

if(CMAKE_SCRIPT_MODE_FILE)
  set(commit "")
  # Ask git only if the sources have their own .git. Unpacked sources may be
  # inside the repository of another project, whose commit git would report.
  if(EXISTS "${source}/.git")
    execute_process(COMMAND git -C "${source}" rev-parse -q --verify --short=12 HEAD
      OUTPUT_VARIABLE commit OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
  endif()
  file(CONFIGURE OUTPUT "${output}" @ONLY CONTENT
    [[namespace leasehold::app { extern const char* const built_commit = "@commit@"; }
]])
  return()
endif()

set(output "${PROJECT_BINARY_DIR}/commit.cpp")
add_custom_target(leasehold_find_commit
  COMMAND "${CMAKE_COMMAND}" "-Dsource=${PROJECT_SOURCE_DIR}" "-Doutput=${output}"
          -P "${CMAKE_CURRENT_LIST_FILE}"
  BYPRODUCTS "${output}" COMMENT "Looking up the commit" VERBATIM)
add_library(leasehold_commit STATIC EXCLUDE_FROM_ALL "${output}")
add_dependencies(leasehold_commit leasehold_find_commit)
target_compile_features(leasehold_commit PRIVATE cxx_std_23)
target_link_libraries(leasehold_app PRIVATE leasehold_commit)
