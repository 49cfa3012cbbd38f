# Run by cpack on the files of the tarball.
set(root "${CPACK_TEMPORARY_DIRECTORY}")
# The systemd units need the program's absolute path, which a tarball lacks.
file(REMOVE_RECURSE "${root}/lib/systemd")
# Remove the CMake package. find_package searches next to the folders in PATH,
# where this package for C alone would hide an installed C++ library.
file(REMOVE_RECURSE "${root}/${CPACK_LEASEHOLD_LIBDIR}/cmake")
file(COPY "${CPACK_LEASEHOLD_SOURCE}/LICENSE" DESTINATION "${root}")
execute_process(
  COMMAND python3 -B "${CMAKE_CURRENT_LIST_DIR}/../copy_manual.py"
          "${CPACK_LEASEHOLD_SOURCE}" "${root}"
  COMMAND_ERROR_IS_FATAL ANY)
execute_process(
  COMMAND python3 -B "${CMAKE_CURRENT_LIST_DIR}/bundle.py" "${root}"
          "${root}/${CPACK_LEASEHOLD_LIBDIR}"
          "${CPACK_LEASEHOLD_BUILD}/apps/leasehold" ${CPACK_LEASEHOLD_BUNDLING}
          --on-demand ${CPACK_LEASEHOLD_ON_DEMAND}
          --compiled-in ${CPACK_LEASEHOLD_COMPILED_IN}
  COMMAND_ERROR_IS_FATAL ANY)
execute_process(COMMAND chmod -R u+w,go-w,a+rX "${root}"
  COMMAND_ERROR_IS_FATAL ANY)
# Make the libraries read-only, because overwriting one with `cp` would crash
# the processes that use it.
file(GLOB_RECURSE libraries "${root}/*.so" "${root}/*.so.*")
execute_process(COMMAND chmod a-w ${libraries} COMMAND_ERROR_IS_FATAL ANY)
# No wheel is made without patchelf, since its libraries would then conflict
# with those of other Python modules.
if(CPACK_LEASEHOLD_WHEEL)
  execute_process(
    COMMAND python3 -B "${CMAKE_CURRENT_LIST_DIR}/../python/binary_wheel.py"
            "${root}" "${CPACK_LEASEHOLD_LIBDIR}"
            "${CPACK_LEASEHOLD_BUILD}/packaging/wheel-launcher"
            ${CPACK_LEASEHOLD_WHEEL} ${CPACK_PACKAGE_VERSION}
            "${CPACK_PACKAGE_DIRECTORY}"
    COMMAND_ERROR_IS_FATAL ANY)
endif()
