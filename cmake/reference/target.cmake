# The target `reference` writes the C++ reference to reference/index.html in the
# build folder, from the header sets of the components.

set(headers)
set(include_folders)
get_property(components GLOBAL PROPERTY leasehold_components)
# The component `conformance` is left out, because its headers are test cases.
list(REMOVE_ITEM components conformance)
foreach(name IN LISTS components)
  get_property(files TARGET leasehold_${name} PROPERTY HEADER_SET)
  get_property(folders TARGET leasehold_${name} PROPERTY HEADER_DIRS)
  list(APPEND headers ${files})
  list(APPEND include_folders ${folders})
endforeach()
list(REMOVE_DUPLICATES include_folders)
foreach(list headers include_folders)
  list(TRANSFORM ${list} REPLACE "(.+)" "\"\\1\"")
  list(JOIN ${list} " \\\n  " ${list})
endforeach()
configure_file("${CMAKE_CURRENT_LIST_DIR}/Doxyfile.in" Doxyfile @ONLY)

find_program(LEASEHOLD_DOXYGEN doxygen)
if(LEASEHOLD_DOXYGEN)
  add_custom_target(reference
    COMMAND "${CMAKE_COMMAND}" -E rm -rf reference
    COMMAND "${LEASEHOLD_DOXYGEN}" Doxyfile
    COMMENT "Writing ${PROJECT_BINARY_DIR}/reference/index.html" VERBATIM)
else()
  leasehold_debian_packages(package Doxygen::doxygen)
  add_custom_target(reference
    COMMAND "${CMAKE_COMMAND}" -E echo "error: the reference needs Doxygen: install"
            "the Debian package ${package}, and run cmake again"
    COMMAND "${CMAKE_COMMAND}" -E false VERBATIM)
endif()
