# Runs during `cmake --install`. Copies `path_file` into the folder of the prefix
# that Debian's Python searches, unless Python finds the package without it.

execute_process(COMMAND /usr/bin/python3 -c
  "import site; print(*site.getsitepackages(), site.getusersitepackages(), sep=';')"
  OUTPUT_VARIABLE searched OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
get_filename_component(libraries "${CMAKE_INSTALL_PREFIX}/lib" ABSOLUTE)
list(FIND searched "${libraries}/python3/dist-packages" position)
foreach(folder IN LISTS searched)
  get_filename_component(above "${folder}/../.." ABSOLUTE)
  if(position EQUAL -1 AND above STREQUAL libraries)
    file(INSTALL "${path_file}" DESTINATION "${folder}")
  endif()
endforeach()
