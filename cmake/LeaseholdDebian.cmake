# leasehold_debian_packages(RESULT TAG...)
#
# Sets RESULT to the packages in debian-packages.txt that have one of the TAGs.
function(leasehold_debian_packages result)
  # An installation has the list next to this file.
  set(file "${CMAKE_CURRENT_FUNCTION_LIST_DIR}/debian-packages.txt")
  if(NOT EXISTS "${file}")
    set(file "${CMAKE_CURRENT_FUNCTION_LIST_DIR}/../packaging/debian-packages.txt")
  endif()
  list(JOIN ARGN "|" tags)
  file(STRINGS "${file}" packages REGEX "^[^#].* (${tags})( |$)")
  list(TRANSFORM packages REPLACE " .*" "")
  list(SORT packages)
  set(${result} ${packages} PARENT_SCOPE)
endfunction()
