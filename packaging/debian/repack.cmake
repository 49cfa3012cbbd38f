# cpack runs this script on the finished packages. It corrects the control files
# in which cpack would take the private libstdc++ for a public library.

function(list_libraries package files)
  string(REGEX REPLACE ".*/([^_]+)_([^_]+)_[^/]*$" "\\1 (= \\2)" needed "${package}")
  file(GLOB_RECURSE libraries "${files}/*.so.*")
  foreach(file IN LISTS libraries)
    if(IS_SYMLINK "${file}" AND file MATCHES "([^/]+)[.]so[.]([.0-9]+)$")
      file(APPEND "${files}/DEBIAN/shlibs"
        "${CMAKE_MATCH_1} ${CMAKE_MATCH_2} ${needed}\n")
    endif()
  endforeach()
  file(CHMOD "${files}/DEBIAN/shlibs"
    PERMISSIONS OWNER_READ OWNER_WRITE GROUP_READ WORLD_READ)
endfunction()

set(packages ${CPACK_PACKAGE_FILES})
list(FILTER packages INCLUDE REGEX "/(leasehold_|libleasehold(-c)?[0-9])[^/]*$")
foreach(package IN LISTS packages)
  set(files "${package}.files")
  execute_process(COMMAND dpkg-deb --raw-extract "${package}" "${files}"
    COMMAND_ERROR_IS_FATAL ANY)
  if(package MATCHES "/leasehold_[^/]*$")
    # The program has no library that ldconfig would see.
    file(REMOVE "${files}/DEBIAN/triggers")
  else()
    list_libraries("${package}" "${files}")
  endif()
  execute_process(
    COMMAND dpkg-deb --root-owner-group -Zgzip --build "${files}" "${package}"
    OUTPUT_QUIET COMMAND_ERROR_IS_FATAL ANY)
endforeach()
