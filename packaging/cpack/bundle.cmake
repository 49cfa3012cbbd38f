# Copies the libraries that `program` loads into `folder`, with their licences.
# Those of the C library come with every system, and must match its loader.
file(GET_RUNTIME_DEPENDENCIES EXECUTABLES "${program}" LIBRARIES ${on_demand}
  RESOLVED_DEPENDENCIES_VAR libraries
  PRE_EXCLUDE_REGEXES "^ld-linux" "^lib(c|dl|m|pthread|resolv|rt)[.]so"
  POST_EXCLUDE_REGEXES "/libleasehold_")
file(MAKE_DIRECTORY "${folder}/licenses")
foreach(library IN LISTS libraries on_demand)
  cmake_path(GET library FILENAME name)
  file(COPY_FILE "${library}" "${folder}/${name}")
  execute_process(COMMAND dpkg-query --search "*/${name}"
    OUTPUT_VARIABLE owner ERROR_QUIET)
  string(REGEX MATCH "^[^:]+" owner "${owner}")
  if(owner AND EXISTS "/usr/share/doc/${owner}/copyright")
    file(COPY_FILE "/usr/share/doc/${owner}/copyright"
      "${folder}/licenses/${owner}")
  endif()
endforeach()
