# cpack runs this script on the finished packages. In each library package, it
# replaces cpack's ldconfig scripts with the trigger that Debian's policy
# requires, and lists the libraries in the file `shlibs`.
set(packages ${CPACK_PACKAGE_FILES})
list(FILTER packages INCLUDE REGEX "/libleasehold(-c)?[0-9][^/]*$")
foreach(package IN LISTS packages)
  set(files "${package}.files")
  execute_process(COMMAND dpkg-deb --raw-extract "${package}" "${files}"
    COMMAND_ERROR_IS_FATAL ANY)
  file(REMOVE "${files}/DEBIAN/postinst" "${files}/DEBIAN/postrm")
  file(WRITE "${files}/DEBIAN/triggers" "activate-noawait ldconfig\n")
  string(REGEX REPLACE ".*/([^_]+)_([^_]+)_[^/]*$" "\\1 (= \\2)" needed "${package}")
  file(GLOB_RECURSE libraries "${files}/*.so.*")
  foreach(file IN LISTS libraries)
    if(IS_SYMLINK "${file}" AND file MATCHES "([^/]+)[.]so[.]([.0-9]+)$")
      file(APPEND "${files}/DEBIAN/shlibs"
        "${CMAKE_MATCH_1} ${CMAKE_MATCH_2} ${needed}\n")
    endif()
  endforeach()
  file(CHMOD "${files}/DEBIAN/triggers" "${files}/DEBIAN/shlibs"
    PERMISSIONS OWNER_READ OWNER_WRITE GROUP_READ WORLD_READ)
  execute_process(
    COMMAND dpkg-deb --root-owner-group -Zgzip --build "${files}" "${package}"
    OUTPUT_QUIET COMMAND_ERROR_IS_FATAL ANY)
endforeach()
