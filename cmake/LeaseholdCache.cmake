# Compiles through ccache, in such a way that all clones on a machine share its
# results.

find_program(CCACHE_PROGRAM ccache)
if(CCACHE_PROGRAM AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  set(CMAKE_CXX_COMPILER_LAUNCHER env "CCACHE_BASEDIR=${PROJECT_SOURCE_DIR}"
    # Without these two, ccache refuses jobs that have precompiled headers.
    CCACHE_SLOPPINESS=pch_defines,time_macros)
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    # ccache cannot tell GCC by the name `c++`. For an unknown compiler, it
    # reuses a precompiled header only if its files have kept their times.
    list(APPEND CMAKE_CXX_COMPILER_LAUNCHER CCACHE_COMPILERTYPE=gcc)
  endif()
  if(LEASEHOLD_SANITIZE)
    # Their debug information only gives reports the numbers of lines, so it may
    # name the folder of another clone.
    list(APPEND CMAKE_CXX_COMPILER_LAUNCHER CCACHE_NOHASHDIR=1)
  endif()
  list(APPEND CMAKE_CXX_COMPILER_LAUNCHER "${CCACHE_PROGRAM}")
  # A unit includes its sources by absolute paths, which __FILE__ would repeat.
  add_compile_options("-fmacro-prefix-map=${PROJECT_SOURCE_DIR}/=")
endif()
