# Limits the number of compilers that Ninja runs at once to what fits into
# memory.

set(LEASEHOLD_BUILD_MEMORY "" CACHE STRING
  "The MiB that the build may use; by default, those of the machine or container")

# The memory of the machine, or the lowest limit of our cgroup and its parents.
function(leasehold_find_memory result)
  cmake_host_system_information(RESULT memory QUERY TOTAL_PHYSICAL_MEMORY)
  set(groups)
  if(EXISTS /proc/self/cgroup)
    file(STRINGS /proc/self/cgroup groups REGEX "^[0-9]+:(memory)?:/")
  endif()
  foreach(group IN LISTS groups)
    string(REGEX REPLACE "^[0-9]+:([a-z]*):" "/sys/fs/cgroup/\\1" folder "${group}")
    while(folder MATCHES "^/sys/fs/cgroup")
      file(GLOB files "${folder}/memory.max" "${folder}/memory.limit_in_bytes")
      foreach(file IN LISTS files)
        file(STRINGS "${file}" bytes REGEX "^[0-9]+$")
        math(EXPR limit "0${bytes} / 1048576")
        if(limit AND limit LESS memory)
          set(memory ${limit})
        endif()
      endforeach()
      cmake_path(GET folder PARENT_PATH folder)
    endwhile()
  endforeach()
  set(${result} ${memory} PARENT_SCOPE)
endfunction()

function(leasehold_limit_jobs memory)
  if(memory STREQUAL "")
    leasehold_find_memory(memory)
  elseif(NOT memory MATCHES "^[0-9]+$")
    message(FATAL_ERROR "LEASEHOLD_BUILD_MEMORY = \"${memory}\" is no number; "
      "give it in MiB without a unit, such as 4096")
  endif()
  # A compiler takes up to 1500 MiB, and the system needs some too.
  math(EXPR jobs "(${memory} - 500) / 1500")
  if(jobs LESS 1)
    set(jobs 1)
  endif()
  set_property(GLOBAL APPEND PROPERTY JOB_POOLS leasehold_memory=${jobs})
endfunction()

if(NOT CMAKE_JOB_POOLS)
  leasehold_limit_jobs("${LEASEHOLD_BUILD_MEMORY}")
  set(CMAKE_JOB_POOL_COMPILE leasehold_memory)
  set(CMAKE_JOB_POOL_LINK leasehold_memory)
endif()
