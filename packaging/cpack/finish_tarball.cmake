# Run by cpack on the files of the tarball.
set(root "${CPACK_TEMPORARY_DIRECTORY}")
# The units name the place of the program, which a tarball cannot know.
file(REMOVE_RECURSE "${root}/lib/systemd")
file(COPY "${CPACK_LEASEHOLD_SOURCE}/LICENSE"
  "${CPACK_LEASEHOLD_SOURCE}/README.md" "${CPACK_LEASEHOLD_SOURCE}/docs"
  DESTINATION "${root}")
execute_process(COMMAND chmod -R u+w,go-w,a+rX "${root}"
  COMMAND_ERROR_IS_FATAL ANY)
