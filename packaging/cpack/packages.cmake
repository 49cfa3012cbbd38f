# `cpack` in a build folder makes the Debian packages, and a tarball with the
# program, the C interface, the Python package and the libraries that they need.

get_property(CPACK_LEASEHOLD_ON_DEMAND TARGET leasehold
  PROPERTY leasehold_on_demand)

# Only for the tarball.
set(program leasehold)
if(TARGET leasehold_program)
  set(program leasehold_program)
endif()
install(CODE "
  set(on_demand [[${CPACK_LEASEHOLD_ON_DEMAND}]])
  set(program [[$<TARGET_FILE:${program}>]])
  set(folder \"\${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_LIBDIR}/leasehold\")
  include([[${CMAKE_CURRENT_LIST_DIR}/bundle.cmake]])"
  COMPONENT bundle EXCLUDE_FROM_ALL)

set(CPACK_GENERATOR DEB TGZ)
set(CPACK_SOURCE_GENERATOR "")
set(CPACK_PROJECT_CONFIG_FILE "${CMAKE_CURRENT_LIST_DIR}/per_generator.cmake")
set(CPACK_PACKAGE_DIRECTORY "${PROJECT_BINARY_DIR}/packages")
set(CPACK_STRIP_FILES ON)
set(CPACK_THREADS 0)
set(CPACK_VERBATIM_VARIABLES ON)

set(CPACK_LEASEHOLD_SOURCE "${PROJECT_SOURCE_DIR}")
set(CPACK_LEASEHOLD_BUILD "${PROJECT_BINARY_DIR}")
set(CPACK_LEASEHOLD_LIBDIR "${CMAKE_INSTALL_LIBDIR}")
set(CPACK_LEASEHOLD_ARCHITECTURE "${CMAKE_LIBRARY_ARCHITECTURE}")
set(CPACK_LEASEHOLD_SHARED "${BUILD_SHARED_LIBS}")
set(CPACK_LEASEHOLD_SOVERSION ${PROJECT_VERSION_MAJOR}.${PROJECT_VERSION_MINOR})
get_target_property(CPACK_LEASEHOLD_C_SOVERSION leasehold_c SOVERSION)
set(CPACK_LEASEHOLD_SYSTEM "linux-${CMAKE_SYSTEM_PROCESSOR}")
include(CPack)
