# The Debian packages: one for each install component.
set(CPACK_COMPONENTS_ALL program library development c_library c_development
  python)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_PRE_BUILD_SCRIPTS "${CMAKE_CURRENT_LIST_DIR}/finish.cmake")
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SOURCE leasehold)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_GENERATE_SHLIBS ON)
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "")

set(CPACK_DEBIAN_PACKAGE_MAINTAINER
  "The leasehold authors <maintainers@leasehold.invalid>")
if(DEFINED ENV{DEBFULLNAME} AND DEFINED ENV{DEBEMAIL})
  set(CPACK_DEBIAN_PACKAGE_MAINTAINER "$ENV{DEBFULLNAME} <$ENV{DEBEMAIL}>")
endif()

include("${CPACK_LEASEHOLD_SOURCE}/cmake/LeaseholdDebian.cmake")
foreach(tag runtime public suggested)
  leasehold_debian_packages(packages ${tag})
  list(JOIN packages ", " ${tag}_packages)
endforeach()
# Debian 13 has moved zones such as US/Eastern to a package of their own.
execute_process(COMMAND dpkg-query --search /usr/share/zoneinfo/US/Eastern
  OUTPUT_VARIABLE owner ERROR_QUIET)
if(owner MATCHES "^(tzdata-[a-z]+):")
  string(APPEND runtime_packages ", ${CMAKE_MATCH_1}")
endif()

set(about "
A worker holds a time-limited lease on a unit of work and stores its progress
with it. The next holder resumes from there, and late writes are refused.
Leases are kept in PostgreSQL, MySQL, MariaDB, Redis, etcd, Kubernetes or
SQLite.
.")
set(library libleasehold${CPACK_LEASEHOLD_SOVERSION})
set(same_library "${library} (= ${CPACK_PACKAGE_VERSION})")
set(needs "${runtime_packages}")
if(CPACK_LEASEHOLD_SHARED)
  string(APPEND needs ", ${same_library}")
endif()

set(CPACK_DEBIAN_PROGRAM_PACKAGE_NAME leasehold)
set(CPACK_DEBIAN_PROGRAM_PACKAGE_SECTION admin)
set(CPACK_DEBIAN_PROGRAM_PACKAGE_DEPENDS "${needs}")
# dpkg-shlibdeps does not see libraries that are loaded on demand.
foreach(file IN LISTS CPACK_LEASEHOLD_ON_DEMAND)
  cmake_path(GET file FILENAME name)
  execute_process(COMMAND dpkg-query --search "*/${name}"
    OUTPUT_VARIABLE owner COMMAND_ERROR_IS_FATAL ANY)
  string(REGEX MATCH "^[^:]+(:[^ :]+)?" owner "${owner}")
  execute_process(COMMAND dpkg-query --show
    [[--showformat=${Package} (>= ${source:Upstream-Version})]] ${owner}
    OUTPUT_VARIABLE needed COMMAND_ERROR_IS_FATAL ANY)
  # Drop the patch level from the required version.
  string(REGEX REPLACE "[.][^. ]*[)]$" ")" needed "${needed}")
  string(APPEND CPACK_DEBIAN_PROGRAM_PACKAGE_DEPENDS ", ${needed}")
endforeach()
set(CPACK_DEBIAN_PROGRAM_PACKAGE_CONTROL_EXTRA postinst prerm postrm)
list(TRANSFORM CPACK_DEBIAN_PROGRAM_PACKAGE_CONTROL_EXTRA
  PREPEND "${CMAKE_CURRENT_LIST_DIR}/")
set(CPACK_DEBIAN_PROGRAM_DESCRIPTION
  "run work under leases that hand its progress over${about}
This package has the program and its systemd units.")

set(CPACK_DEBIAN_LIBRARY_PACKAGE_NAME ${library})
set(CPACK_DEBIAN_LIBRARY_PACKAGE_SECTION libs)
set(CPACK_DEBIAN_LIBRARY_PACKAGE_DEPENDS "${runtime_packages}")
set(CPACK_DEBIAN_LIBRARY_DESCRIPTION
  "leases that hand progress over - shared libraries${about}
This package has the shared C++ libraries.")

set(CPACK_DEBIAN_DEVELOPMENT_PACKAGE_NAME libleasehold-dev)
set(CPACK_DEBIAN_DEVELOPMENT_PACKAGE_SECTION libdevel)
set(CPACK_DEBIAN_DEVELOPMENT_PACKAGE_DEPENDS
  "${same_library}, ${public_packages}")
set(CPACK_DEBIAN_DEVELOPMENT_PACKAGE_SUGGESTS "${suggested_packages}")
set(CPACK_DEBIAN_DEVELOPMENT_DESCRIPTION
  "leases that hand progress over - development files${about}
This package has the headers, static libraries and examples.")

set(c_library libleasehold-c${CPACK_LEASEHOLD_C_SOVERSION})
set(CPACK_DEBIAN_C_LIBRARY_PACKAGE_NAME ${c_library})
set(CPACK_DEBIAN_C_LIBRARY_PACKAGE_SECTION libs)
set(CPACK_DEBIAN_C_LIBRARY_PACKAGE_DEPENDS "${needs}")
set(CPACK_DEBIAN_C_LIBRARY_DESCRIPTION
  "leases that hand progress over - C library${about}
This package has the shared library for C and other languages.")

set(CPACK_DEBIAN_C_DEVELOPMENT_PACKAGE_NAME libleasehold-c-dev)
set(CPACK_DEBIAN_C_DEVELOPMENT_PACKAGE_SECTION libdevel)
set(CPACK_DEBIAN_C_DEVELOPMENT_PACKAGE_DEPENDS
  "${c_library} (= ${CPACK_PACKAGE_VERSION})")
set(CPACK_DEBIAN_C_DEVELOPMENT_DESCRIPTION
  "leases that hand progress over - C development files${about}
This package has the C header and an example.")

set(CPACK_DEBIAN_PYTHON_PACKAGE_NAME python3-leasehold)
set(CPACK_DEBIAN_PYTHON_PACKAGE_SECTION python)
set(CPACK_DEBIAN_PYTHON_PACKAGE_ARCHITECTURE all)
set(CPACK_DEBIAN_PYTHON_PACKAGE_DEPENDS
  "python3 (>= 3.11), ${c_library} (>= ${CPACK_PACKAGE_VERSION})")
file(GLOB CPACK_DEBIAN_PYTHON_PACKAGE_CONTROL_EXTRA
  "${CMAKE_CURRENT_LIST_DIR}/python/*")
set(CPACK_DEBIAN_PYTHON_DESCRIPTION
  "leases that hand progress over - Python 3 package${about}
This package has the module for Python 3.")
