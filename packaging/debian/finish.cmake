# Run by cpack on the installed files: adapts them to Debian's policy.

function(compress)
  execute_process(COMMAND gzip -9n ${ARGN} COMMAND_ERROR_IS_FATAL ANY)
endfunction()

function(replace_in file pattern replacement)
  file(READ "${file}" text)
  string(REGEX REPLACE "${pattern}" "${replacement}" text "${text}")
  file(WRITE "${file}" "${text}")
endfunction()

# Replaces the .pc files below `root` with those in the build's folder
# pkgconfig/`kind`.
function(place_pkg_config root kind)
  file(REMOVE_RECURSE "${root}/usr/${CPACK_LEASEHOLD_LIBDIR}/pkgconfig")
  set(folder "${root}/usr/lib/${CPACK_LEASEHOLD_ARCHITECTURE}/pkgconfig")
  file(COPY "${CPACK_LEASEHOLD_BUILD}/pkgconfig/${kind}/" DESTINATION "${folder}")
  file(GLOB files "${folder}/*")
  foreach(file IN LISTS files)
    replace_in("${file}" "^prefix=[^\n]*" "prefix=/usr")
    replace_in("${file}" " -Wl,-rpath,[$]{libdir}" "")
  endforeach()
endfunction()

set(stage "${CPACK_TEMPORARY_DIRECTORY}")
set(libraries "usr/${CPACK_LEASEHOLD_LIBDIR}")
file(GLOB shared "${stage}/library/${libraries}/*.so.*")
if(NOT shared OR NOT EXISTS "${stage}/program/usr/bin/leasehold"
   OR NOT EXISTS "${stage}/c_library/${libraries}")
  message(FATAL_ERROR "The packages need the program and the shared libraries: "
    "configure with -D LEASEHOLD_SHARED_TOO=ON, and build everything")
endif()

string(TIMESTAMP date "%a, %d %b %Y %H:%M:%S +0000" UTC)
foreach(component IN LISTS CPACK_COMPONENTS_ALL)
  string(TOUPPER "CPACK_DEBIAN_${component}_PACKAGE_NAME" name)
  set(doc "${stage}/${component}/usr/share/doc/${${name}}")
  file(COPY "${CMAKE_CURRENT_LIST_DIR}/copyright" DESTINATION "${doc}"
    NO_SOURCE_PERMISSIONS)
  file(WRITE "${doc}/changelog"
    "leasehold (${CPACK_PACKAGE_VERSION}) unstable; urgency=medium\n\n"
    "  * See CHANGELOG.md in the documentation of package leasehold.\n\n"
    " -- ${CPACK_DEBIAN_PACKAGE_MAINTAINER}  ${date}\n")
  compress("${doc}/changelog")
  if(EXISTS "${CMAKE_CURRENT_LIST_DIR}/${component}.lintian")
    configure_file("${CMAKE_CURRENT_LIST_DIR}/${component}.lintian"
      "${stage}/${component}/usr/share/lintian/overrides/${${name}}" COPYONLY)
  endif()
endforeach()

set(root "${stage}/program")
execute_process(
  COMMAND python3 -B "${CMAKE_CURRENT_LIST_DIR}/../copy_manual.py"
          "${CPACK_LEASEHOLD_SOURCE}" "${root}/usr/share/doc/leasehold"
  COMMAND_ERROR_IS_FATAL ANY)
file(GLOB pages "${root}/usr/share/man/*/*")
compress(${pages})
file(MAKE_DIRECTORY "${root}/etc/leasehold")
# Debian 12 keeps systemd units in /lib.
if(CPACK_LEASEHOLD_SYSTEM STREQUAL "debian12")
  file(MAKE_DIRECTORY "${root}/lib")
  file(RENAME "${root}/usr/lib/systemd" "${root}/lib/systemd")
  execute_process(COMMAND rmdir --ignore-fail-on-non-empty "${root}/usr/lib")
endif()

set(root "${stage}/development")
file(GLOB archives "${root}/${libraries}/*.a")
if(archives)
  execute_process(COMMAND strip --strip-debug --enable-deterministic-archives
    --remove-section=.comment ${archives} COMMAND_ERROR_IS_FATAL ANY)
endif()
# In this package the shared libraries are the default, since they need no
# further -dev packages.
foreach(file IN LISTS shared)
  cmake_path(GET file FILENAME name)
  string(REGEX REPLACE "[.][.0-9]+$" "" link "${name}")
  file(CREATE_LINK "${link}.${CPACK_LEASEHOLD_SOVERSION}"
    "${root}/${libraries}/${link}" SYMBOLIC)
endforeach()
replace_in("${root}/${libraries}/cmake/leasehold/leaseholdConfig.cmake"
  "\nset[(]_leasehold_kind static" "\nset(_leasehold_kind shared")
place_pkg_config("${root}" shared)

set(root "${stage}/c_development")
place_pkg_config("${root}" c)
# CMake searches this folder after that of libleasehold-dev, so the package
# for C++ wins if both are installed.
set(folder "${root}/usr/share/cmake/leasehold")
configure_file("${CMAKE_CURRENT_LIST_DIR}/c_config.cmake.in"
  "${folder}/leaseholdConfig.cmake" @ONLY)
file(COPY "${CPACK_LEASEHOLD_BUILD}/leaseholdConfigVersion.cmake"
  DESTINATION "${folder}")

# This metadata tells pip that leasehold is installed.
string(REGEX MATCH "^[0-9.]+" VERSION "${CPACK_PACKAGE_VERSION}")
set(folder "${stage}/python/usr/lib/python3/dist-packages")
configure_file("${CMAKE_CURRENT_LIST_DIR}/../python/METADATA.in"
  "${folder}/leasehold-${VERSION}.dist-info/METADATA" @ONLY)

# Permissions must not depend on the umask or the checkout.
execute_process(COMMAND chmod -R u+w,go-w,a+rX "${stage}"
  COMMAND_ERROR_IS_FATAL ANY)
