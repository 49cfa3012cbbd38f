# Run by cpack on the files of the tarball.
set(root "${CPACK_TEMPORARY_DIRECTORY}")
# The systemd units need the program's absolute path, which a tarball lacks.
file(REMOVE_RECURSE "${root}/lib/systemd")
file(COPY "${CPACK_LEASEHOLD_SOURCE}/LICENSE"
  "${CPACK_LEASEHOLD_SOURCE}/README.md" "${CPACK_LEASEHOLD_SOURCE}/docs"
  DESTINATION "${root}")
execute_process(COMMAND chmod -R u+w,go-w,a+rX "${root}"
  COMMAND_ERROR_IS_FATAL ANY)
