# A compiler from outside of the system has a newer libstdc++ than the system.
# What we build finds it in lib/leasehold, in the build and once installed.

separate_arguments(flags UNIX_COMMAND "${CMAKE_CXX_COMPILER_ARG1} ${CMAKE_CXX_FLAGS}")
execute_process(
  COMMAND "${CMAKE_CXX_COMPILER}" ${flags} -print-file-name=libstdc++.so.6
  OUTPUT_VARIABLE file OUTPUT_STRIP_TRAILING_WHITESPACE)
if(IS_ABSOLUTE "${file}")
  file(REAL_PATH "${file}" file)
  if(NOT file MATCHES "^(/usr)?/lib")
    set(leasehold_runtime "${file}")
    set(folder "${PROJECT_BINARY_DIR}/lib/leasehold")
    file(MAKE_DIRECTORY "${folder}")
    file(CREATE_LINK "${file}" "${folder}/libstdc++.so.6" SYMBOLIC)
    list(APPEND CMAKE_BUILD_RPATH "${folder}")
  endif()
endif()
