# The contents and the name of the tarball.
set(components program c_library c_development python)
if(CPACK_LEASEHOLD_SHARED)
  list(APPEND components library)
endif()
set(CPACK_INSTALL_CMAKE_PROJECTS)
foreach(component IN LISTS components)
  list(APPEND CPACK_INSTALL_CMAKE_PROJECTS
    "${CPACK_LEASEHOLD_BUILD}" leasehold ${component} /)
endforeach()
set(CPACK_PRE_BUILD_SCRIPTS "${CMAKE_CURRENT_LIST_DIR}/finish.cmake")

# patchelf and the C++ runtime come from conda-forge. Debian 12's patchelf
# cannot rename symbols, and the C++ runtime of the compiler may need more than
# glibc 2.34.
set(tools "${CPACK_LEASEHOLD_BUILD}/tarball-tools")
execute_process(COMMAND "${CMAKE_CURRENT_LIST_DIR}/../fetch-conda" "${tools}"
  patchelf=0.19 libstdcxx=16 RESULT_VARIABLE lacks_tools)
set(system "linux-${CPACK_LEASEHOLD_PROCESSOR}")
set(CPACK_LEASEHOLD_BUNDLING "--compiler=${CPACK_LEASEHOLD_COMPILER}")
if(NOT lacks_tools)
  list(APPEND CPACK_LEASEHOLD_BUNDLING "--patchelf=${tools}/bin/patchelf")
  set(CPACK_LEASEHOLD_WHEEL "linux_${CPACK_LEASEHOLD_PROCESSOR}")
endif()
if(NOT lacks_tools AND CPACK_LEASEHOLD_SYSTEM STREQUAL "debian12")
  list(APPEND CPACK_LEASEHOLD_BUNDLING "--runtime=${tools}")
  set(CPACK_LEASEHOLD_WHEEL "manylinux_2_34_${CPACK_LEASEHOLD_PROCESSOR}")
elseif(CPACK_LEASEHOLD_PORTABLE)
  message(FATAL_ERROR "The tarball needs the tools above; try again")
else()
  string(PREPEND system "${CPACK_LEASEHOLD_SYSTEM}-")
  message(NOTICE "This tarball is only for ${CPACK_LEASEHOLD_SYSTEM}; "
    "packaging/make-tarball makes one for any Linux with glibc 2.34.")
endif()
set(CPACK_PACKAGE_FILE_NAME "leasehold-${CPACK_PACKAGE_VERSION}-${system}")
